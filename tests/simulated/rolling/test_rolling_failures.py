"""Rolling maintenance is interrupted at any instant: VMs return, and no host is forgotten."""

import pytest

from cluster import Datacenter
from cluster.cli.terminal.alarm_rows import about
from tests.support.migration.patching import down, ended, host_states, running

#: Instants in all phases of the first three turns, which take about 40 s each.
INSTANTS_S = [round(0.3 + 5.7 * step, 1) for step in range(20)]

#: Time from a crash until its VMs run, without any maintenance.
USUAL_S = 12.0

CLIENTS = [{"vms": "all", "every": "2s"}]


def begun(dc, phase="", **options):
    task = dc.hosts.roll_maintenance(**{"work": "18s", "bring_back": True} | options, wait=False)
    if phase:
        dc.wait_until(lambda: dc.hosts.rolls()[0].hosts[0].phase == phase, every="500ms")
    return task


def check_end(dc, task):
    """Assert that the report has the right hosts, and that all are in use once they have power."""
    ended(dc, task)
    reboots = [it.entity for it in dc.tasks if (it.kind, it.status) == ("host.reboot", "succeeded")]
    (roll,) = dc.hosts.rolls()
    assert reboots + roll.remaining == ["h1", "h2", "h3", "h4"]
    assert all(name in task.reason for name in roll.remaining)
    dc.run("15s")
    for host in dc.hosts:
        if host.state in ("faulty", "powered-off"):
            host.on()
    dc.run("15s")
    assert (host_states(dc), down(dc)) == ({"normal"}, [])
    dc.check()
    return roll


@pytest.mark.parametrize("victim", ["h4", pytest.param("h2", marks=pytest.mark.nightly)])
@pytest.mark.parametrize("at_s", INSTANTS_S)
def test_a_host_dies(at_s, victim):
    with running(clients=CLIENTS) as dc:
        task = begun(dc)
        dc.run(at_s)
        crashed_s = dc.now
        dc.hosts[victim].crash()
        assert check_end(dc, task).status == "failed"
        # A host that boots has no room yet; none begins to after the crash.
        reboots = [it for it in dc.tasks if it.kind == "host.reboot"]
        assert all(it.started_s < crashed_s for it in reboots)
        latest_s = max([crashed_s + USUAL_S + 2, *(it.ended_s + 5 for it in reboots)])
        assert all(crashed_s < it.running_s <= latest_s for it in dc.failovers)
        assert victim != "h4" or len(dc.failovers) >= 3


@pytest.mark.parametrize("at_s", INSTANTS_S)
def test_the_vrm_dies(at_s):
    with running(clients=CLIENTS) as dc:
        task = begun(dc)
        dc.run(at_s)
        dc.fault("vrm_crash", duration="8s")
        dc.run("12s")
        roll = check_end(dc, task)
        assert (roll.status, roll.warnings, roll.migrations) == ("succeeded", [], 24)
        assert roll.duration_s == pytest.approx(task.ended_s - task.started_s)


PHASES = ["evacuating", "working", "booting", "returning"]


@pytest.mark.parametrize("victim", ["h1", "h2"])
@pytest.mark.parametrize("phase", PHASES)
def test_a_host_dies_while_the_vrm_is_down(phase, victim):
    with running() as dc:
        task = begun(dc, phase)
        dc.fault("vrm_crash", duration="8s")
        dc.fault("host_crash", victim, duration="200s")
        dc.run("220s")
        is_switched_on = (phase, victim) == ("booting", "h1")  # by the reboot that is resumed
        assert check_end(dc, task).status == ("succeeded" if is_switched_on else "failed")


@pytest.mark.parametrize("restart", [False, True])
@pytest.mark.parametrize("phase", PHASES)
def test_a_cancelled_roll_puts_its_host_in_use(phase, restart):
    with running() as dc:
        task = begun(dc, phase)
        task.cancel()
        if restart:
            dc.fault("vrm_crash", duration="3s")
            dc.run("6s")
        roll = check_end(dc, task)
        assert (roll.status, "h1" in roll.remaining) == ("cancelled", phase in PHASES[:2])


@pytest.mark.parametrize("phase", PHASES)
def test_a_saved_state_continues_the_roll(phase, tmp_path):
    with running() as dc:
        task = begun(dc, phase).id
        state = dc.save_state(tmp_path / "state")
    with Datacenter.simulate(state) as dc:
        assert check_end(dc, dc.tasks[task]).status == "succeeded"


@pytest.mark.parametrize("order", ["exit_maintenance", "off"])
def test_an_operator_takes_the_host_away(order):
    with running() as dc:
        task = begun(dc, "working")
        getattr(dc.hosts["h1"], order)()
        assert "an operator" in check_end(dc, task).reason


@pytest.mark.parametrize(("lasts_s", "status"), [(50, "succeeded"), (120, "failed")])
def test_no_host_reboots_while_storage_is_missing(lasts_s, status):
    with running() as dc:
        task = begun(dc, "working")
        dc.fault("array_crash", "san-1", duration=lasts_s)
        dc.run(lasts_s)
        assert not [each for each in dc.tasks if each.kind == "host.reboot"]
        roll = check_end(dc, task)
        assert (roll.status, roll.hosts[0].work_s) == (status, 18)
        assert roll.hosts[0].wait_s > 30


def test_the_pause_of_a_hand_over_that_fails_counts():
    settings = {"no_convergence": "stop-and-copy", "rounds": 1, "stream": "1Gbit/s"}
    with running(vms={"count": 1, "memory_profile": "memory-hog"}, migration=settings) as dc:
        task = begun(dc)
        dc.run("22s")
        dc.hosts[dc.migrations[0].destination].crash()
        assert check_end(dc, task).longest_pause_s == dc.migrations[0].progress.downtime_s > 5


def test_figures_that_no_host_has_reported_are_unknown():
    with running(migration={"overhead": "5s"}) as dc:
        task = begun(dc, "evacuating")
        dc.run("1s")
        dc.hosts["h1"].crash()
        dc.run("20s")
        roll = check_end(dc, task)
        assert (roll.longest_pause_s, roll.throttle_share) == (None, None)


@pytest.mark.parametrize("bring_back", [False, True])
def test_a_failure_in_the_last_boot_is_a_warning_that_no_cancelled_roll_clears(bring_back):
    def is_alarmed():
        return "host.roll-maintenance" in [alarm.name for alarm in dc.alarms]

    with running(hosts={"boot": "20s"}) as dc:
        task = begun(dc, "booting", hosts="h1", bring_back=bring_back)
        dc.hosts["h2"].crash()
        assert ended(dc, task).status == "succeeded" and "h2 is faulty" in task.reason
        dc.hosts["h2"].on()
        begun(dc).cancel()
        assert is_alarmed()
        (alarm,) = (it for it in dc.alarms.to_dicts() if it["name"] == "host.roll-maintenance")
        assert about(alarm) == dc.hosts["h1"].cluster
        dc.hosts.roll_maintenance("h2")
        assert not is_alarmed()
