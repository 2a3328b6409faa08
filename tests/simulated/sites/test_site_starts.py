"""Starts of a group at the second site that wait for other VMs, or for hosts on standby."""

import pytest

from cluster import Datacenter, InvalidInput, TaskFailed
from tests.support.experiments.lab_experiments import DB, HOSTS, LAB

APP = DB | {"name": "app"}
GROUP = {"name": "g", "vms": ["db", "app"], "every": "1m", "order": ["db", "app"]}
SITES = LAB | {"second_site": {"name": "far"}, "site_groups": [GROUP]}


def protected_group(dc):
    dc.wait_until(lambda: dc.sites.groups["g"].state == "protected", every="1s")
    return dc.sites.groups["g"]


@pytest.mark.parametrize("order", ["test", "fail_over"])
@pytest.mark.parametrize("need", ["db", "d?"])
def test_a_need_within_the_group_is_met(order, need):
    with Datacenter.simulate(SITES | {"vms": [DB, APP | {"boot_needs": [need]}]}) as dc:
        recovery = getattr(protected_group(dc), order)()
        assert recovery.took_s <= recovery.bound_s


@pytest.mark.parametrize("order", ["test", "fail_over"])
def test_a_need_that_stays_at_the_first_site_is_named(order):
    vms = [DB, DB | {"name": "dns"}, APP | {"boot_needs": ["db", "dns"]}]
    with Datacenter.simulate(SITES | {"vms": vms}) as dc:
        group = protected_group(dc)
        with pytest.raises(TaskFailed, match=r"app \(unmet boot_needs\)"):
            getattr(group, order)()


@pytest.mark.parametrize(("memory", "boots"), [("2GiB", 0), ("20GiB", 1)])
def test_the_expected_time_includes_hosts_on_standby(memory, boots):
    file = SITES | {
        "clusters": [{"name": "c", "drs": {"interval": "1m"}, "power_management": True}],
        "hosts": [HOSTS | {"boot": "40s"}],
        "vms": [{"name": name, "vcpus": 1, "memory": memory, "boot": 5} for name in ("db", "app")],
    }
    with Datacenter.simulate(file) as dc:
        group, far = protected_group(dc), dc.sites["far"]
        dc.wait_until(lambda: sum(host.standby for host in far.hosts) == 2, timeout=900, every=10)
        recovery = group.fail_over()
        assert 40 * boots < recovery.took_s <= recovery.bound_s < 40 * (boots + 1)


def test_a_file_with_a_protected_vm_in_a_group_is_refused():
    with pytest.raises(InvalidInput, match=r"site_groups\[0\].vms: db has fault_tolerance"):
        Datacenter.simulate(SITES | {"vms": [DB | {"fault_tolerance": True}, APP]})
