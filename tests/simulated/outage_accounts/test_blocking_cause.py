"""The stated cause is the one that blocks a return, and no blocked VM is promised one."""

import pytest

from cluster import Datacenter
from tests.simulated.outage_accounts.labs import SHOP
from tests.support.availability.cold_starts import HOSTS, estate, lasting_causes, vm
from tests.support.experiments.lab_experiments import WITH_PORT

LOCAL = {"storage": {"local": [{"name": "ssd", "hosts": "h*", "capacity": "1TiB"}]}}


def account(dc):
    return dc.services["shop"].account()


@pytest.mark.parametrize("platform", ["none", "vsphere"])
@pytest.mark.parametrize("of_vm", [{}, {"ha": False}, {"ha": False, "autostart": True}])
def test_a_local_vm_waits_for_its_dead_host(platform, of_vm):
    with Datacenter.simulate(estate(platform, vm("app", **of_vm), **LOCAL)) as dc:
        dc.fault("host_crash", "h1", duration=100)
        dc.run(90)
        assert lasting_causes(dc)[0] == "host-down"
        dc.run(150)
        assert lasting_causes(dc) == (["ha-off"] if of_vm == {"ha": False} else [])


@pytest.mark.parametrize("host_later_s", [-2, 0, 1, 2, 8])
@pytest.mark.parametrize("has_witness", [False, True])
def test_an_array_pair_names_its_missing_witness(host_later_s, has_witness):
    file = estate("vsphere", vm("app"))
    file["storage"]["arrays"][0]["standby"] = True
    with Datacenter.simulate(file) as dc:
        if not has_witness:
            dc.fault("partition", "arbiter")
        dc.run(25)
        faults = [("array_node_crash", "nas-a"), ("host_crash", "h1")]
        first, second = faults if host_later_s >= 0 else reversed(faults)
        dc.fault(*first)
        dc.run(abs(host_later_s))
        dc.fault(*second)
        dc.run(120)
        if has_witness:
            assert account(dc) is None or not account(dc).is_open
        else:
            assert account(dc).awaited[0].cause == "no-storage"
            assert "witness" in account(dc).awaited[0].text


@pytest.mark.parametrize(("others_gib", "returns"), [(4, True), (20, False)])
def test_a_vm_without_room_is_promised_no_return_during_its_fencing(others_gib, returns):
    other = vm("other", host="h2", memory=f"{others_gib}GiB")
    file = estate("none", vm("app", memory="20GiB"), other, hosts=[HOSTS | {"count": 2}])
    with Datacenter.simulate(file) as dc:
        dc.fault("host_crash", "h1")
        dc.run(6)
        [wait] = account(dc).awaited
        assert wait.cause == "fencing"
        assert ("no-room" not in [step.cause for step in wait.then]) == returns
        assert (account(dc).returns_s is not None) == returns


@pytest.mark.parametrize(("host", "returns"), [("h2", True), ("h1", False)])
def test_a_vm_is_promised_no_return_if_the_vrm_died_with_it(host, returns):
    file = estate("fusioncompute", vm("app"), vm("manager", host=host), vrm={"vms": ["manager"]})
    with Datacenter.simulate(file) as dc:
        dc.fault("host_crash", "h1")
        dc.run(6)
        assert (account(dc).returns_s is not None) == returns
        dc.run(90)
        assert (dc.vms["app"].state == "running") == returns


def promises_and_return(dc, name, from_s=0):
    """Return the times that status promises for a VM until it is back, and that instant."""
    dc.run(from_s)
    promised_s = []
    while found := [it for it in dc.outages() if it.name == name and it.is_open]:
        promised_s.append(found[0].returns_s)
        dc.run(5)
    [outage] = [it for it in dc.outages() if it.name == name]
    return promised_s, outage.phases[-1].to_s


@pytest.mark.parametrize("in_steps", [False, True])
def test_a_queued_vm_keeps_its_promise(in_steps):
    vms = vm("first", 60, restart_priority="high"), vm("db-{}", 30, count=3), vm("app", 30)
    cluster = {"restarts_per_host": 1, "restart_in_steps": in_steps}
    with Datacenter.simulate(estate("vsphere", *vms, cluster=cluster)) as dc:
        dc.fault("host_crash", "h1")
        promised_s, real_s = promises_and_return(dc, "app", from_s=6)
        assert promised_s == [pytest.approx(real_s, abs=4)] * len(promised_s)
        assert len(promised_s) > 15


def test_a_promise_includes_the_boot_of_a_host_on_standby():
    vms = vm("app", memory="20GiB"), vm("other", host="h2", memory="20GiB")
    cluster = {"drs": {"interval": "1m"}, "power_management": True}
    with Datacenter.simulate(estate("vsphere", *vms, cluster=cluster)) as dc:
        dc.run("40m", skip_quiet=True)
        assert dc.hosts["h3"].state == "powered-off"
        dc.fault("host_crash", "h1")
        [promised_s, *_], real_s = promises_and_return(dc, "app", from_s=15)
        assert promised_s == pytest.approx(real_s, abs=8)


@pytest.mark.filterwarnings("ignore::RuntimeWarning")  # of the lost quorum
@pytest.mark.parametrize("operation", ["reboot", "off"])
def test_a_promise_includes_the_reset_of_the_other_of_two_nodes(operation):
    file = estate("proxmox", vm("app"), vm("other", host="h2"))
    with Datacenter.simulate(file | {"hosts": [HOSTS | {"count": 2, "boot": "100s"}]}) as dc:
        getattr(dc.hosts["h1"], operation)(shut_down=True, wait=False)
        dc.run(25 if operation == "reboot" else 140)
        promised_s = account(dc).returns_s
        dc.run(250)
        if operation == "off":
            assert (promised_s, lasting_causes(dc)) == (None, ["no-quorum"])
        else:
            assert promised_s == pytest.approx(account(dc).phases[-1].to_s, abs=8)


def test_a_vm_with_local_copies_is_promised_nothing_while_no_array_gives_a_verdict():
    app = vm("app", volumes=[{"size": "10GiB", "datastore": "zfs.h1"}])
    file = estate("none", app)
    local = {"name": "zfs", "hosts": "h*", "capacity": "1TiB", "replication": "1m"}
    file["storage"]["local"] = [local]
    with Datacenter.simulate(file) as dc:
        dc.fault("array_crash", "nas", duration=60)
        dc.run(10)
        dc.fault("host_crash", "h1")
        dc.run(5)
        assert account(dc).returns_s is None
        [promised_s, *_], real_s = promises_and_return(dc, "app", from_s=50)
        assert promised_s == pytest.approx(real_s, abs=4)


def test_late_ports_explain_the_silence_after_a_migration():
    with Datacenter.simulate(SHOP | WITH_PORT) as dc:
        dc.fault("late_ports", "h2", delay="20s")
        dc.run(10)
        dc.vms["db"].migrate("h2")
        dc.run(10)
        assert account(dc).awaited[0].cause == "no-network"
        dc.run(30)
        assert account(dc).lost_s == pytest.approx(20, abs=2)
        assert account(dc).unexplained_s == 0
