"""Rolling maintenance without faults: its order, its figures, and all that it respects."""

import pytest

from cluster import InvalidInput, NotFound, Refused
from tests.support.migration.patching import down, host_states, running
from tests.support.plugins.seeded_tests import at_night

HOSTS = ["h1", "h2", "h3", "h4"]


def rolled(dc, hosts="*", **options):
    """Return the report of a roll that went as its dry run."""
    plan = dc.hosts.roll_maintenance(hosts, dry_run=True, **options)
    task = dc.hosts.roll_maintenance(hosts, **options)
    roll = dc.hosts.rolls()[-1]
    assert (roll.status, roll.remaining, roll.migrations) == ("succeeded", [], plan.migrations)
    assert roll.duration_s == pytest.approx(task.ended_s - task.started_s)
    # The end of a boot, and a new standby, each show at the next heartbeat.
    for figure in ("duration_s", "without_reserve_s", "unprotected_s"):
        expected_s = pytest.approx(getattr(plan, figure), abs=2.5 * len(plan.hosts))
        assert getattr(roll, figure) == expected_s, figure
    dc.check()
    return roll


def obstacles(dc, hosts="*", **options):
    """Return the obstacles of a roll that is refused, and changes nothing."""
    plan, tasks = dc.hosts.roll_maintenance(hosts, dry_run=True, **options), len(dc.tasks)
    with pytest.raises(Refused):
        dc.hosts.roll_maintenance(hosts, **options)
    assert (plan.passed, len(dc.tasks)) == (False, tasks)
    return plan.obstacles


def rebooted(dc):
    return [task.entity for task in dc.tasks if task.kind == "host.reboot"]


@pytest.mark.parametrize(
    ("boot", "bring_back", "duration_s", "migrations"),
    [("10s", False, 733, 25), *at_night(("5m", False, 1893, 25), ("5m", True, 2294, 40))],
)
def test_twenty_databases_take_as_long_as_with_single_orders(
    boot, bring_back, duration_s, migrations
):
    hosts, vms = {"memory": "256GiB", "boot": boot}, {"count": 20, "memory": "32GiB", "vcpus": 4}
    with running(hosts=hosts, vms=vms) as dc:
        roll = rolled(dc, bring_back=bring_back)
        assert (roll.duration_s, roll.migrations) == (pytest.approx(duration_s, 0.01), migrations)


def test_hosts_are_taken_once_and_in_the_given_order_and_get_their_vms_back():
    with running() as dc:
        before = [vm.host for vm in dc.vms]
        roll = rolled(dc, ["h3", dc.hosts["h2"], "h*"], work="7s", bring_back=True)
        assert rebooted(dc) == [it.host for it in roll.hosts] == ["h3", "h2", "h1", "h4"]
        assert [it.work_s for it in roll.hosts] == pytest.approx([7] * 4)
        assert roll.longest_pause_s == max(it.progress.downtime_s for it in dc.migrations)
        assert ([vm.host for vm in dc.vms], host_states(dc)) == (before, {"normal"})


def test_forty_hosts():
    with running(hosts={"count": 40, "boot": "0s"}, vms={"count": 120, "memory": "256MiB"}) as dc:
        rolled(dc)
        assert len(rebooted(dc)) == 40


@pytest.mark.parametrize("boot_s", [0, 1])
def test_a_dry_run_takes_no_time_and_names_instant_boots(boot_s):
    with running(hosts={"boot": boot_s}) as dc:
        before_s, plan = dc.now, dc.hosts.roll_maintenance(dry_run=True)
        assert (dc.now, dc.hosts.rolls()) == (before_s, [])
        assert any("boot in 0 s" in note for note in plan.notes) == (boot_s == 0)


@pytest.mark.parametrize(
    ("hosts", "work", "error"),
    [([], 0, InvalidInput), ("x*", 0, NotFound), ("h9", 0, NotFound), ("*", "8d", InvalidInput)],
)
def test_wrong_orders(hosts, work, error):
    with running(vms={"count": 1}) as dc, pytest.raises(error):
        dc.hosts.roll_maintenance(hosts, work=work)


APART = {"rules": [{"name": "apart", "kind": "keep-apart", "vms": "v*"}]}


@pytest.mark.parametrize(
    ("vms", "cluster", "protected", "is_short"),
    [
        ({"count": 8}, {}, 0, False),
        ({"count": 9}, {}, 0, True),
        ({"count": 8}, {}, 3, True),
        ({"count": 3, "memory": "4GiB"}, {}, 0, False),
        ({"count": 3, "memory": "5GiB"}, {}, 0, True),
        ({"count": 2}, APART, 0, False),
        ({"count": 3}, APART, 0, True),
    ],
)
def test_the_reserve_is_room_for_one_more_failure(vms, cluster, protected, is_short):
    def ready():
        dc = running(hosts={"boot": "40s"}, vms=vms, cluster=cluster)
        for vm in list(dc.vms)[:protected]:
            vm.protect()
        return dc

    def leaves_vms_down(victim):
        with ready() as dc:
            dc.hosts.roll_maintenance("h1", work="10s", wait=False)
            dc.wait_until(lambda: dc.hosts["h1"].state == "booting", every="1s")
            dc.hosts[victim].crash()
            dc.run("20s")
            return bool(down(dc))

    with ready() as dc:
        roll = rolled(dc, "h1")
    assert roll.without_reserve_s >= roll.boot_s if is_short else roll.without_reserve_s == 0
    assert any(map(leaves_vms_down, HOSTS[1:])) == is_short


@pytest.mark.parametrize("vms", [8, 9])
def test_the_reserve_of_admission_control_is_used_only_on_request(vms):
    with running(vms={"count": vms}, cluster={"admission": {"policy": "slots"}}) as dc:
        if vms == 9:
            assert "--use-reserve" in obstacles(dc)[0].reason
        assert bool(rolled(dc, "h1", use_reserve=vms == 9).without_reserve_s) == (vms == 9)


def test_a_spare_host_gets_no_vms():
    admission = {"policy": "spare-hosts", "hosts": ["h4"]}
    with running(vms={"count": 6}, cluster={"admission": admission}) as dc:
        rolled(dc)
        assert "h4" not in {each.destination for each in dc.migrations}


@pytest.mark.filterwarnings("ignore:.*quorum")
@pytest.mark.parametrize("hosts", [2, 3, 5])
def test_the_quorum_survives_each_reboot(hosts):
    with running(hosts={"count": hosts}, vms={"count": 2}, platform="proxmox") as dc:
        if hosts == 2:
            assert "quorum" in obstacles(dc)[0].reason
            return
        roll = rolled(dc)
        assert any("quorum" in note for note in roll.plan.notes) == (hosts == 3)
        assert bool(roll.without_reserve_s) == (hosts == 3)
        assert not [each for each in dc.events if each.kind == "host.no-quorum"]


@pytest.mark.parametrize("vms", [3, 4])
def test_vms_that_must_be_apart_need_a_free_host(vms):
    with running(vms={"count": vms}, cluster=APART) as dc:
        if vms == 4:
            assert {(it.vm, it.host) for it in obstacles(dc)} == {(v.name, v.host) for v in dc.vms}
        else:
            rolled(dc)
            assert len({vm.host for vm in dc.vms}) == 3


@pytest.mark.parametrize("keys", [{"pinned_to": "h4"}, {"memory_profile": "memory-hog"}])
def test_a_vm_that_blocks_the_last_host_is_known_before_the_first(keys):
    vm = {"name": "odd", "vcpus": 1, "memory": "2GiB", "initial_host": "h4"} | keys
    with running(vms={"count": 4}, more_vms=[vm], migration={"no_convergence": "give-up"}) as dc:
        assert [(it.host, it.vm) for it in obstacles(dc)] == [("h4", "odd")]


@pytest.mark.parametrize("hosts", [2, 3])
def test_a_protected_vm_has_a_standby_before_each_turn(hosts):
    with running(hosts={"count": hosts}, vms={"count": 1}) as dc:
        dc.vms["v1"].protect()
        roll = rolled(dc, work="10s")
        assert (roll.migrations, len(dc.failovers)) == (0, 0)
        assert roll.longest_pause_s > 0
        assert roll.unprotected_s > 0 and (roll.unprotected_s > roll.work_s) == (hosts == 2)


@pytest.mark.parametrize("hosts", [2, 3])
def test_a_protected_vm_returns_without_its_standby(hosts):
    with running(hosts={"count": hosts}, vms={"count": 1}, migration={"overhead": "20s"}) as dc:
        dc.vms["v1"].protect()
        roll = rolled(dc, "h1", bring_back=True)
        assert (roll.migrations, dc.vms["v1"].host) == (1, "h1")
        assert roll.unprotected_s > 20


def test_new_standbys_leave_the_room_that_an_evacuation_needs():
    with running(vms={"count": 10}) as dc:
        for name in ("v1", "v2", "v3"):
            dc.vms[name].protect()
        assert dc.hosts.roll_maintenance().status == "succeeded"


def test_returns_that_give_up_together_are_repeated_singly():
    profiles = {"busy": {"writes": [{"set": "40%", "rate": "600MB/s"}]}}
    settings = {"no_convergence": "give-up", "rounds": 4}
    with running(
        vms={"memory_profile": "busy"}, migration=settings, memory_profiles=profiles
    ) as dc:
        roll = rolled(dc, "h1", bring_back=True)
        assert (roll.migrations, roll.warnings) == (6, [])
        assert any("6 migrations will give up" in note for note in roll.plan.notes)


@pytest.mark.parametrize("bring_back", [False, True])
def test_the_plan_names_a_should_rule_that_stays_broken(bring_back):
    rules = [APART["rules"][0] | {"strength": "should"}]
    with running(hosts={"count": 2}, vms={"count": 2}, cluster={"rules": rules}) as dc:
        notes = rolled(dc, bring_back=bring_back).plan.notes
        is_broken = dc.vms["v1"].host == dc.vms["v2"].host
        assert any("apart" in note for note in notes) == is_broken != bring_back


def test_hosts_on_standby_are_switched_on_for_their_turns():
    power = {"automation": "automatic", "aggressiveness": 9, "least_hosts": 1}
    with running(
        vms={"count": 2}, cluster={"drs": {"interval": "15s"}, "power_management": power}
    ) as dc:
        dc.wait_until(lambda: sum(host.standby for host in dc.hosts) == 3, timeout="2h", every=10)
        rolled(dc)
        assert (rebooted(dc), host_states(dc)) == (HOSTS, {"normal"})


def test_an_added_host_has_its_turn():
    with running(vms={"count": 4}) as dc:
        dc.hosts.add("h5")
        rolled(dc)
        assert rebooted(dc) == [*HOSTS, "h5"]


@pytest.mark.parametrize(
    ("prepare", "word"),
    [
        (lambda dc: dc.hosts["h4"].crash(), "h4 is faulty"),
        (lambda dc: dc.hosts["h1"].enter_maintenance(), "h1 is in maintenance"),
        (lambda dc: dc.hosts["h1"].off(migrate=True), "h1 is powered off"),
        (lambda dc: dc.hosts.roll_maintenance("h4", work="1h", wait=False), "in progress"),
    ],
)
def test_states_that_refuse_a_roll(prepare, word):
    with running(vms={"count": 4}) as dc:
        prepare(dc)
        dc.run("15s")
        assert word in obstacles(dc, "h1")[0].reason
