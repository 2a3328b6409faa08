"""Exports and forecasts of datacenters with disks on their hosts."""

import pytest

from cluster import Datacenter
from cluster.rpc.v1.pools_pb2 import ReadPoolStatesQuery
from cluster.rpc.v1.pools_pb2_grpc import PoolsStub
from cluster.simulated.network.direct import at_once
from cluster.simulated.runs.present_vrm import PresentVrm
from cluster.tools.fault_forecast.attempt import Attempt
from cluster.tools.fault_forecast.pools import unseen_losses
from cluster.tools.fault_forecast.survey_start import survey_start
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.reach import RunningVm, reach
from fusion.chaos.faults.schedule import Fault
from fusion.errors import Refused
from fusion.policy.planned_pools import pools_at_launch
from fusion.units import GIB
from tests.support.commands.exports import export, present_of
from tests.support.storage.pools import crash, gaps, pooled

NIGHTLY = pytest.mark.nightly
ONE_COPY = {"copies": 1, "minimum": 1, "stall": "2s"}


def tank_of(dc):
    return pools_at_launch(present_of(dc).before)["tank"]


def effects_of(now, kind, *targets, lasts_s=0.0):
    fault = Fault(FaultKind(kind), 0.0, lasts_s, targets)
    found = Attempt(now.before, now.faults, fault, now.orders)(0.5)
    assert not found.problem
    return {each.vm: each for each in found.vms}


def test_an_export_goes_on_with_the_rebuild_and_the_data(tmp_path):
    with pooled(4, rebuild_after="5s", stall="2s") as dc:
        dc.volumes.create("spare", size="20GiB", thick=True)
        crash(dc, "h4")
        dc.run(40)
        progress = tank_of(dc).rebuild.progress
        file = export(dc, tmp_path / "now.json")
        surveyed, notes = survey_start(present_of(dc))
    assert surveyed.pools["tank"].state.absences[0].rebuild_from_s == 15  # after its launch
    assert any("tank is degraded" in each for each in notes)
    with Datacenter.simulate(file) as dc:
        tank = tank_of(dc)
    assert tank.used_bytes == pytest.approx(120 * GIB, rel=0.001)
    assert 0.05 < progress < tank.rebuild.progress < progress + 0.1
    assert tank.state().copies[0].stale == tank.missing == ("h4",)


@pytest.mark.parametrize("condition", ["blocked", "lost"])
def test_a_launch_does_not_wait_for_volumes_that_are_not_served(tmp_path, condition):
    with pooled(3, **ONE_COPY) as dc:
        dc.fault("disk_loss" if condition == "lost" else "host_crash", "h3")
        dc.run(15)
        assert any(f"because of {condition} volumes" in it for it in present_of(dc).settled_notes)
        file = export(dc, tmp_path / "now.json")
    with Datacenter.simulate(file) as dc:
        dc.run(5)
        assert tank_of(dc).condition == condition
        assert {vm.state for vm in dc.vms} == {"stopped"}
        if condition == "lost":
            with pytest.raises(Refused, match="lost"):
                dc.vms["on-h1"].start()
        else:
            dc.hosts["h3"].on()
            dc.vms["on-h1"].start()


@pytest.mark.parametrize("like", ["ceph", pytest.param("vsan", marks=NIGHTLY)])
def test_hosts_that_are_out_of_use_or_added_again_bring_no_disks(tmp_path, like):
    with pooled(6, like=like, used="1GiB") as dc:
        for host in ("h5", "h6"):
            dc.hosts[host].enter_maintenance()
            dc.hosts[host].remove()
        dc.hosts.add("h6", like="h1")
        dc.hosts["h4"].enter_maintenance()
        file = export(dc, tmp_path / "now.json")
    with Datacenter.simulate(file) as dc:
        dc.run(5)
        now = present_of(dc).before
        absences = {it.host: it.removed for it in now.pools["tank"].state.absences}
        assert absences == {"h4": False, "h5": True, "h6": True}
        assert now.hosts_with_disks == ("h1", "h2", "h3", "h4")
        dc.hosts["h4"].exit_maintenance()
        dc.run(5)
        assert tank_of(dc).condition == "healthy"


def test_a_forecast_ends_a_block_at_the_rebuild():
    with pooled(5) as dc:
        crash(dc, "h4")
        dc.run(45)
        now = present_of(dc)
    found = effects_of(now, "host_crash", "h5")
    assert found["on-h2"].silent_s == pytest.approx(805 - 45, abs=8)
    assert found["on-h5"].runs_after_s == pytest.approx(815 - 45, abs=8)


@pytest.mark.parametrize(
    ("keys", "earlier", "lasts_s"),
    [
        ({"stall": "6s"}, (), 0),
        pytest.param({"like": "vsan"}, ("h3",), 100, marks=NIGHTLY),
        pytest.param({"rebuild_after": "1m", "used": "50GiB"}, ("h4",), 400, marks=NIGHTLY),
        pytest.param({"top": {"platform": "proxmox"}}, (), 0, marks=NIGHTLY),
    ],
)
def test_a_forecast_equals_the_fault(keys, earlier, lasts_s):
    with pooled(5, **keys) as dc:
        for host in earlier:
            dc.hosts[host].enter_maintenance()
        now = present_of(dc)
        dc.fault("host_crash", "h5", duration=lasts_s or None)
        dc.run(30 if "stall" in keys else 220)
        real = {vm: gap_s for vm, gap_s in gaps(dc).items() if gap_s > 3}
    found = effects_of(now, "host_crash", "h5", lasts_s=lasts_s)
    within_s = now.before.renewal_s + 3
    assert {vm: it.silent_s for vm, it in found.items()} == pytest.approx(real, abs=within_s)


def test_a_forecast_begins_in_a_block_and_shows_a_loss():
    with pooled(3, **ONE_COPY, top={"clients": []}) as dc:
        crash(dc, "h3")
        dc.run(15)
        now = present_of(dc)
    blocked = effects_of(now, "vrm_crash", "vrm", lasts_s=3)["on-h1"]
    assert blocked.already
    assert blocked.why == "pool tank blocked (h3 is missing; no up-to-date copy is available)"
    assert [it.data_lost for it in effects_of(now, "disk_loss", "h1").values()] == [True] * 3


def test_the_reach_of_a_fault_has_the_vms_that_a_pool_stalls():
    with pooled(6, like="vsan") as dc:
        datacenter, tank = present_of(dc).before, tank_of(dc)
    vms = [RunningVm(it.spec.name, "h1", volumes=(("tank", 0),)) for it in datacenter.vms]
    held = tuple(vm.name for vm in vms if "h2" in tank.holders_of(f"{vm.name}/0"))
    assert 0 < len(held) < len(vms)
    for kind, parameters, expected in (
        ("host_crash", None, held),
        ("disk_loss", None, held),
        ("partition", LinkCut(peers=("tank",)), held),
        ("partition", LinkCut(peers=("vrm",)), ()),
    ):
        fault = Fault(FaultKind(kind), 0.0, 0.0, ("h2",), parameters)
        assert reach(fault, datacenter, vms).vms == expected


def test_one_process_gives_the_states_without_a_trace():
    with pooled(3) as dc:
        vrm = PresentVrm()
        vrm.follow(dc._driver.world)
        states = at_once(PoolsStub(vrm).ReadPoolStates(ReadPoolStatesQuery()))
        assert "on-h1/0" in states.state[0]
        dc.fault("array_crash", "tank")
        with pytest.raises(Refused, match="tank is not responding"):
            present_of(dc)


def test_a_block_lasts_until_empty_disks_are_filled():
    services = [{"name": "web", "needs": [{"any": "on-h*"}]}]
    with pooled(3, used="500GiB", top={"services": services}) as dc:
        now = present_of(dc)
    found = Attempt(now.before, (), Fault(FaultKind.DISK_LOSS, 0.0, 30.0, ("h2", "h3")))(0.5)
    times_s = [*(it.silent_s for it in found.vms), *(it.lost_s for it in found.services)]
    assert times_s == pytest.approx([30 + 500 * 1024 / 300] * 4, abs=5)


def test_a_loss_of_disks_says_which_volumes_are_left_out():
    with pooled(4, top={"clients": []}) as dc:
        now = present_of(dc).before
    [note] = unseen_losses(now, [Fault(FaultKind.DISK_LOSS, 0.0, 0.0, ("h1",))])
    assert "detached volumes and guest clusters' shared volumes on tank" in note
    assert not list(unseen_losses(now, [Fault(FaultKind.HOST_CRASH, 0.0, 0.0, ("h1",))]))


def test_a_dead_host_can_lose_its_disks():
    with pooled(2, **ONE_COPY) as dc:
        dc.fault("host_crash", "h2")
        dc.run(15)
        now = present_of(dc)
        dc.fault("disk_loss", "h2")
        dc.run(5)
        assert tank_of(dc).condition == "lost"
    assert [it.data_lost for it in effects_of(now, "disk_loss", "h2").values()] == [True, True]
