"""Hosts of a pool die, return and lose their disks."""

import pytest

from cluster import Datacenter, Refused
from tests.support.storage.pools import crash, gaps, losses, pool_file, pooled


def condition(dc):
    return dc.datastores["tank"].condition


def alarms(dc):
    return {alarm.name for alarm in dc.alarms if alarm.name.startswith("datastore.")}


def kinds(dc):
    return [event.kind for event in dc.events]


def test_a_death_stalls_the_disks_of_all_others_and_freezes_nobody():
    clients = [{"vms": ["on-h2", "on-h3"]}, {"name": "ram", "vms": "on-h1", "durability": "ram"}]
    with pooled(top={"clients": clients}) as dc:
        assert not [kind for kind in kinds(dc) if kind.startswith("datastore.")]
        crash(dc, "h3")
        dc.run("20m", skip_quiet=True)
        waited = gaps(dc)
        assert waited["on-h1"] < 2
        assert 25 <= waited["on-h2"] <= 27
        assert 35 <= waited["on-h3"] <= 45
        assert "vm.held" not in kinds(dc)
        tank = dc.datastores["tank"]
        assert (tank.kind, tank.missing_hosts, tank.rebuild) == ("ceph", ["h3"], "no spare domain")
        assert alarms(dc) == {"datastore.degraded"}
        dc.hosts["h3"].on()
        dc.run(3)
        assert (condition(dc), alarms(dc)) == ("healthy", set())


def test_a_guest_repeats_a_failed_write_as_soon_as_its_storage_is_back():
    storage = pool_file()["storage"] | {"renewal": "20s", "lease": "60s"}
    cut_s = 17.5  # ends in the pause after a write has failed
    with pooled(top={"storage": storage}) as dc:
        dc.fault("partition", "h3", planes="storage", duration=cut_s)
        dc.run(25)
        assert cut_s < gaps(dc)["on-h3"] <= cut_s + 2  # one client interval at each end


def test_no_alarm_promises_a_rebuild_that_a_second_death_prevents():
    with pooled(5) as dc:
        for host in ("h1", "h2"):
            crash(dc, host)
            dc.run(40)
        assert alarms(dc) == {"datastore.degraded", "datastore.blocked"}
        assert not [alarm for alarm in dc.alarms if "rebuil" in alarm.message]
        promise, withdrawal = (it.message for it in dc.events if it.kind == "datastore.rebuild")
        assert "a rebuild starts once a host has been missing for 10m" in promise
        assert "no quorum" in withdrawal
        assert not [event for event in dc.events if "array tank" in event.message]


def test_nothing_boots_before_the_quorum_is_back():
    with pooled() as dc:
        crash(dc, "h1", "h2", "h3")
        dc.run(20)
        dc.hosts["h1"].on()
        dc.run(40)
        assert not any(vm.host for vm in dc.vms)
        assert any("tank" in it.message for it in dc.events if it.kind == "vm.failover.waits")
        dc.hosts["h2"].on()
        dc.run(40)
        assert set(losses(dc).values()) == {0}


def test_starts_and_boots_wait_for_a_blocked_pool():
    with pooled() as dc:
        crash(dc, "h2", "h3")
        reboot = dc.vms["on-h1"].reboot("force", wait=False)
        dc.run(6)
        start = dc.vms.create("new", vcpus=1, memory="1GiB", start=True, wait=False)
        dc.run(30)
        assert (reboot.status, start.status) == ("running", "running")
        assert "tank" in start.reason
        dc.hosts["h2"].on()
        dc.run(42)
        assert (reboot.status, start.status) == ("succeeded", "succeeded")


@pytest.mark.parametrize("skips", [True, pytest.param(False, marks=pytest.mark.nightly)])
def test_a_rebuild_ends_the_block_of_two_deaths(skips):
    with pooled(5) as dc:
        crash(dc, "h4", "h5")
        dc.run(706, skip_quiet=skips)
        assert dc.datastores["tank"].rebuild_progress == pytest.approx(0.5, abs=0.02)
        dc.run(400, skip_quiet=skips)
        assert gaps(dc)["on-h1"] == pytest.approx(805, abs=2)
        assert (condition(dc), alarms(dc)) == ("healthy", set())


def test_two_monitors_block_until_one_returns_also_with_cleared_alarms():
    with pooled(5) as dc:
        crash(dc, "h1", "h2")
        dc.run("1h", skip_quiet=True)
        dc.alarms.clear(all=True)
        assert "Datastore tank is blocked" in [it.text for it in dc.status().health.problems]
        dc.hosts["h1"].on()
        dc.run(30)
        assert condition(dc) == "degraded"


@pytest.mark.parametrize(
    ("used", "raised"), [("751GiB", set()), ("1024GiB", {"datastore.degraded", "datastore.space"})]
)
def test_a_rebuild_needs_space(used, raised):
    with pooled(4, used=used) as dc:
        crash(dc, "h4")
        dc.run("1h", skip_quiet=True)
        assert alarms(dc) == raised
        assert gaps(dc)["on-h1"] < 30


def test_a_stale_host_ends_no_block_also_after_a_restart_of_the_role():
    with pooled(5, copies=2, minimum=1, stall="5s") as dc:
        crash(dc, "h4")
        dc.run(15)
        crash(dc, "h5")
        dc.run(6)
        with dc.fault("array_crash", "tank"):
            dc.run(1)
        dc.hosts["h4"].on()
        dc.run(20)
        assert condition(dc) == "blocked"
        dc.hosts["h5"].on()
        dc.run(25)
        assert (condition(dc), set(losses(dc).values())) == ("healthy", {0})


def test_lost_entries_are_counted_also_after_a_resume(tmp_path):
    with pooled(5, copies=2, minimum=1, stall="5s") as dc:
        crash(dc, "h4")
        dc.run(30)
        dc.fault("disk_loss", "h5")
        dc.run(15)
        lost = losses(dc)
        assert lost == {client.vm: client.answered for client in dc.clients}
        dc.save_state(tmp_path / "saved")
    with Datacenter.simulate(tmp_path / "saved") as dc:
        dc.run(15)
        assert (condition(dc), losses(dc), alarms(dc)) == ("lost", lost, {"datastore.lost"})
        assert {vm.state for vm in dc.vms} == {"stopped"}
        with pytest.raises(Refused, match="tank is lost"):
            dc.vms["on-h1"].start()
        for vm in list(dc.vms):
            vm.delete()
        dc.vms.create("new", vcpus=1, memory="1GiB", start=True)
        assert (condition(dc), alarms(dc)) == ("healthy", set())


def test_a_vsan_stalls_about_half_of_the_vms():
    vms = [{"name": "vm-{}", "count": 200, "vcpus": 1, "memory": "512MiB", "boot": "1s"}]
    with pooled(6, like="vsan", top={"vms": vms}) as dc:
        others = [vm["name"] for vm in dc.vms.to_dicts() if vm["host"] != "h6"]
        crash(dc, "h6")
        dc.run(13)
        stalled = [gap_s for vm, gap_s in gaps(dc).items() if vm in others and gap_s > 2]
        assert 0.38 <= len(stalled) / len(others) <= 0.62
        assert 5 <= min(stalled) <= max(stalled) <= 8


def test_a_role_that_hangs_blames_no_host():
    with pooled() as dc:
        with dc.fault("array_hang", "tank"):
            dc.run(5)
        dc.run(15)
        assert "datastore.stalled" not in kinds(dc)
        assert max(gaps(dc).values()) < 8


def test_a_host_without_quorum_serves_its_disks_until_its_reset():
    with (
        pooled(top={"platform": "proxmox"}) as dc,
        dc.fault("partition", "h3", planes=["management"]),
    ):
        dc.run(50)
        assert "host.no-quorum" in kinds(dc)
        assert max(gaps(dc).values()) < 2
        dc.run(30)
        assert condition(dc) == "stalled"


def test_disk_loads_get_nothing_during_a_stall():
    file = pool_file()
    file["vms"][0]["disk"] = {"iops": 100}
    with Datacenter.simulate(file) as dc:
        agent, served = dc._simulation.world.agent("h1"), []
        crash(dc, "h3")
        for _ in range(2):
            dc.run(18)
            served += agent._host_group.disk_use.served.tolist()
        assert served == [0, 100]


def test_management_is_down_while_the_vm_of_the_vrm_is_blocked():
    with pooled(top={"vrm": {"vms": ["on-h1"]}}) as dc:
        crash(dc, "h2", "h3")
        dc.run(10)
        assert dc.status().management_down
        dc.hosts["h2"].on()
        dc.run(45)
        assert not dc.status().management_down
        assert {vm.state for vm in dc.vms} == {"running"}
