"""Replicated local disks: a failover restarts from the newest copy, and loses the later writes."""

import pytest

from fusion.units import parse_duration
from tests.support.availability.cold_starts import account_of, simulate
from tests.support.plugins.seeded_tests import rest_at_night
from tests.support.storage.small_estates import crash, replicated, vm

CUT = {"kind": "site_loss", "at": 10, "lasts": 60}
CUT_OFF = {"kind": "partition", "targets": "h1", "at": 10}
#: The launch takes this long, and copies are due at multiples of their interval since then.
LAUNCH_S = 9


def restarts_from_copies(run):
    return [event.message for event in run.events if event.kind == "vm.failover.from-copy"]


#: The datacenter, its fault, the downtime, and the time whose writes are lost.
SITUATIONS = {
    "two hosts": (replicated("1m", 2), crash("h1", 85 - LAUNCH_S), 140, 25),
    "ten minutes": (replicated("15m"), crash("h1", 1500 - LAUNCH_S), 142, 600),
    "all return": (replicated("1m"), CUT, 203, 0),
    "cut off": (replicated("1m"), CUT_OFF, 140, None),
    "after a day": (replicated("15m"), crash("h1", 86_400 + 426 - LAUNCH_S), 142, 426),
}


@pytest.mark.parametrize("name", rest_at_night(SITUATIONS))
def test_downtime_and_lost_writes(tmp_path, name):
    datacenter, fault, lost_s, rpo_s = SITUATIONS[name]
    evidence = simulate(tmp_path, datacenter, [fault], fault["at"] + 260)
    run = evidence.run
    assert not run.violations
    assert account_of(run).lost_s == pytest.approx(lost_s, abs=5)
    assert account_of(run).unexplained_s < 3
    assert len(restarts_from_copies(run)) == (rpo_s != 0)
    if rpo_s is not None:
        assert run.outcomes["rpo_s"] == pytest.approx(rpo_s, abs=4)
        assert run.outcomes["lost_durable_entries"] == pytest.approx(rpo_s, abs=4)


@pytest.mark.parametrize(("limit", "is_told"), [("59s", True), ("1m", False)])
def test_a_pass_by_the_quick_boot_of_a_host_says_so(tmp_path, limit, is_told):
    datacenter = replicated("1m")
    del datacenter["hosts"][0]["boot"]
    blip = crash("h1", 28, lasts=1)
    evidence = simulate(tmp_path, datacenter, [blip], 200, expectations=[f"rpo_s <= {limit}"])
    assert evidence.verdict.judgement == "pass"
    assert any("would restart from its copy" in it.text for it in evidence.caveats) == is_told


def test_the_direction_switches_by_itself(tmp_path):
    faults = [crash("h1", 10, lasts=150), crash("h2", 320)]
    run = simulate(tmp_path, replicated("1m", 2), faults, 500).run
    assert not run.violations
    assert [each.to_host for each in run.recoveries] == ["h2", "h1"]
    assert account_of(run).lost_s == pytest.approx(140 + 143, abs=8)
    assert run.outcomes["rpo_s"] < 60


def test_a_vm_without_ha_needs_no_quorum(tmp_path):
    datacenter = replicated(hosts=2, vms=[vm(ha=False)], clusters=[{"name": "main"}])
    run = simulate(tmp_path, datacenter, [crash("h2", 10)], 200).run
    assert run.outcomes["service_lost_s"] == 0


def test_lost_disks_cost_only_the_writes_since_the_copy(tmp_path):
    fault = {"kind": "disk_loss", "targets": "h1", "at": 70}
    run = simulate(tmp_path, replicated(), [fault], 260).run
    assert not (run.violations or account_of(run).is_open)
    assert 0 < run.outcomes["rpo_s"] < 60


def test_the_newest_copy_is_taken(tmp_path):
    faults = [crash("h2", 10, lasts=50), crash("h1", 130)]
    run = simulate(tmp_path, replicated("2m"), faults, 300).run
    assert [each.to_host for each in run.recoveries] == ["h3"]


def test_an_older_copy_is_taken_if_only_its_host_has_room(tmp_path):
    faults = [crash("h2", 10, lasts=50), crash("h1", 130)]
    vms = [vm(memory="20GiB"), vm("big", "h3", memory="20GiB")]
    run = simulate(tmp_path, replicated("2m", vms=vms), faults, 320).run
    assert [each.to_host for each in run.recoveries] == ["h2"]
    assert run.outcomes["rpo_s"] > 120


def test_the_new_host_dies_during_the_boot(tmp_path):
    faults = [crash("h1", 10), crash("h2", 140)]
    datacenter = replicated(hosts=5)
    run = simulate(tmp_path, datacenter, faults, 340).run
    assert not (run.violations or account_of(run).is_open)
    assert len(restarts_from_copies(run)) == 2


@pytest.mark.parametrize(("late_s", "is_lost"), rest_at_night([(60, False), (200, True)]))
def test_after_a_power_cut_the_others_wait_a_lease_for_the_own_host(tmp_path, late_s, is_lost):
    faults = [CUT | {"lasts": 200}, crash("h1", 9, lasts=200 + late_s)]
    run = simulate(tmp_path, replicated(), faults, 500).run
    assert not (run.violations or account_of(run).is_open)
    assert bool(restarts_from_copies(run)) == is_lost


@pytest.mark.parametrize("keys", rest_at_night([{"ha": False}, {"pinned_to": "h1"}]))
def test_only_ha_restarts_from_a_copy(tmp_path, keys):
    run = simulate(tmp_path, replicated(vms=[vm(**keys)]), [crash("h1", 10)], 300).run
    assert account_of(run).is_open
    assert not restarts_from_copies(run)


def with_two_copied_hosts():
    datacenter = replicated(hosts=4)
    datacenter["storage"]["local"][0]["hosts"] = ["h1", "h2"]
    return datacenter


#: The datacenter, its faults, and a time of writes that is lost at least.
LATE_AND_EARLY_WRITES = {
    "cut off": (replicated("2m"), [CUT_OFF | {"planes": ["management"], "at": 125 - LAUNCH_S}], 55),
    "old copy": (with_two_copied_hosts(), [crash("h2", 10, lasts=560), crash("h1", 560)], 500),
}


@pytest.mark.parametrize("name", rest_at_night(LATE_AND_EARLY_WRITES))
def test_shortcuts_hide_no_lost_write(tmp_path, name):
    datacenter, faults, least_s = LATE_AND_EARLY_WRITES[name]
    duration = faults[-1]["at"] + 220
    short = simulate(tmp_path, datacenter, faults, duration)
    exact = simulate(tmp_path, datacenter, faults, duration, exact=True)
    assert short.run.outcomes["rpo_s"] > least_s
    for figure in ("rpo_s", "lost_durable_entries"):
        assert short.run.outcomes[figure] == pytest.approx(exact.run.outcomes[figure], abs=1)


def test_a_host_that_is_back_before_the_fencing_ends_waits_for_the_own_host(tmp_path):
    faults = [CUT | {"lasts": 200}, crash("h1", 9, lasts=275)]
    run = simulate(tmp_path, replicated(), faults, 400).run
    assert not (run.violations or account_of(run).is_open)
    assert not restarts_from_copies(run)


def test_a_restart_of_the_vrm_is_no_return_of_hosts(tmp_path):
    faults = [crash("h1", 10), {"kind": "vrm_crash", "at": 40, "lasts": 2}]
    datacenter = replicated(platform="none", clusters=[{"name": "main"}])
    datacenter["storage"]["lease"] = "60s"
    run = simulate(tmp_path, datacenter, faults, 140).run
    assert len(restarts_from_copies(run)) == 1
    assert not [wait for wait in run.waits if "waits one lease" in wait.detail]


@pytest.mark.parametrize("condition", rest_at_night(["downtime_s <= 5m", "violations == 0"]))
def test_every_experiment_tells_the_age_of_the_copy(tmp_path, condition):
    datacenter = replicated("15m", clients=[], services=[])
    evidence = simulate(tmp_path, datacenter, [crash("h1", 10)], 200, expectations=[condition])
    assert evidence.verdict.judgement == "pass"
    assert any("s old; the worst case is 15m" in remark.text for remark in evidence.caveats)


@pytest.mark.parametrize(("host", "is_empty"), [("h2", False), ("h3", True)])
def test_disks_with_a_copy_are_no_empty_target(tmp_path, host, is_empty):
    datacenter = with_two_copied_hosts()
    datacenter["storage"]["local"].append({"name": "ssd", "hosts": "h3", "capacity": "1TiB"})
    datacenter["vms"] = [vm(volumes=[{"size": "1GiB", "datastore": "zfs"}])]
    run = simulate(tmp_path, datacenter, [{"kind": "disk_loss", "targets": host, "at": 2}], 5).run
    assert bool(run.faults[0].why_empty) == is_empty


@pytest.mark.parametrize("fault", [CUT_OFF | {"planes": ["management"]}, crash("h1", 10)])
def test_the_event_has_the_time_until_the_last_write(tmp_path, fault):
    datacenter = replicated("2m", platform="vsphere", clusters=[{"name": "main"}])
    run = simulate(tmp_path, datacenter, [fault | {"at": 110}], 220).run
    (event,) = (each for each in run.events if each.kind == "vm.failover.from-copy")
    told_s = parse_duration(event.message.removesuffix(" of writes").split()[-1])
    assert told_s == round(run.copy_restarts[0].age_s)
    assert told_s == pytest.approx(run.outcomes["rpo_s"], abs=4)
