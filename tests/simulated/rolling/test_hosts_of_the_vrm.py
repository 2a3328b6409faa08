"""Maintenance of the hosts to which the VRM's own VMs are bound."""

import pytest

from cluster import Datacenter, Refused
from tests.support.availability.cold_starts import HOSTS, estate, vm

BINDINGS = ["belongs_to_host", "pinned_to"]


def lab(binding="belongs_to_host", count=2, hosts=3, host_boot="20s"):
    names = {f"vrm-{number}": f"h{number}" for number in range(1, count + 1)}
    own = (
        vm(name, boot=40, host=host, **{binding: host if binding == "pinned_to" else True})
        for name, host in names.items()
    )
    file = estate("fusioncompute", vm("app", host="h3"), *own)
    file["hosts"] = [HOSTS | {"count": hosts, "boot": host_boot}]
    return Datacenter.simulate(file | {"vrm": {"vms": list(names), "takeover": "30s"}})


def running_vrms(dc):
    return [it.name for it in dc.vms if it.name.startswith("vrm") and it.state == "running"]


def follow(dc, task):
    """Wait for the end of ``task``; return the least number of running VRM VMs."""
    least = 2
    while task.status not in ("succeeded", "failed"):
        dc.run(1)
        least = min(least, len(running_vrms(dc)))
    return least


@pytest.mark.parametrize("binding", BINDINGS)
def test_a_roll_keeps_one_vrm_running_and_takes_its_planned_time(binding):
    with lab(binding) as dc:
        plan, began_s = dc.hosts.roll_maintenance(dry_run=True), dc.now
        assert any("management will be down for 30s" in note for note in plan.notes)
        task = dc.hosts.roll_maintenance(wait=False)
        assert follow(dc, task) == 1
        assert task.status == "succeeded"
        assert dc.now - began_s == pytest.approx(plan.duration_s, rel=0.15)
        assert [dc.vms[name].host for name in running_vrms(dc)] == ["h1", "h2"]
        assert dc.services["shop"].lost_s < 5


@pytest.mark.parametrize("binding", BINDINGS)
def test_the_host_of_the_only_vrm_needs_an_explicit_shutdown(binding):
    with lab(binding, count=1) as dc:
        for order in (dc.hosts.roll_maintenance, dc.hosts["h1"].enter_maintenance):
            with pytest.raises(Refused, match=r"only VRM|VRM runs only in vrm-1"):
                order()
        assert running_vrms(dc) == ["vrm-1"]
        dc.hosts["h1"].reboot(shut_down=True, wait=False)
        dc.run(15)
        assert running_vrms(dc) == []
        dc.run(120)
        assert running_vrms(dc) == ["vrm-1"]


def test_a_host_waits_until_the_other_vrm_can_take_over():
    with lab() as dc:
        dc.vms["vrm-2"].reboot(wait=False)
        dc.run(15)
        with pytest.raises(Refused, match="vrm-2 is not ready to take over"):
            dc.hosts["h1"].enter_maintenance()
        task = dc.hosts.roll_maintenance("h1", wait=False)
        assert follow(dc, task) == 1
        assert task.status == "succeeded"


def test_a_roll_ends_if_the_host_of_the_other_vrm_dies():
    with lab() as dc:
        task = dc.hosts.roll_maintenance(work="2m", wait=False)
        dc.wait_until(lambda: dc.hosts["h1"].state == "maintenance")
        dc.run(60)
        dc.fault("host_crash", "h2")
        follow(dc, task)
        assert task.status == "failed"
        dc.run(200)
        assert running_vrms(dc) == ["vrm-1"]


def test_a_roll_of_thirty_hosts():
    with lab(hosts=30, host_boot="1s") as dc:
        assert dc.hosts.roll_maintenance().status == "succeeded"
        assert running_vrms(dc) == ["vrm-1", "vrm-2"]
