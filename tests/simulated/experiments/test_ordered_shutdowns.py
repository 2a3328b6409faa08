"""Guests get their own time to shut down, force is reported, and accounts name the order."""

from dataclasses import replace

import pytest

from cluster.cli.chaos.summary import lines_of
from cluster.tools.chaos.simulated.simulated_experiment import carry_out
from cluster.tools.remedies.candidates import advice_for
from fusion.chaos.experiment.evidence import NO_CONTROL
from fusion.health.vm_fates.words import format_fates
from tests.support.experiments.every_order import experiment_in

VM = {"name": "db", "vcpus": 1, "memory": "1GiB", "boot": "4s", "shutdown": "6s"}
ON_H1 = {"initial_host": "h1"}
OWN = {"pinned_to": "h1", "belongs_to_host": True}
LIMITED_BOOT = {
    "disk": {"boot_iops": 400},
    "volumes": [{"size": "8GiB", "qos": {"total_iops": 20}}],
}
HOSTS = {"name": "h{}", "count": 3, "cores": 8, "memory": "64GiB"}
CEPH = {"storage": {"pools": [{"name": "ceph", "like": "ceph", "hosts": "h*", "disks": "4TiB"}]}}
QUORUM = {"clusters": [{"name": "c", "quorum": {"watchdog": "5s"}}]}
SITES = {"second_site": {"name": "b"}, "site_groups": [{"name": "g", "vms": "db", "every": "1m"}]}
ALL_OFF = "host off 'h*' --shut-down"
ROLL = "host maintenance roll h1"
HANG = {"kind": "guest_hang", "targets": "db", "at": 1}


def nightly(*values):
    return pytest.param(*values, marks=pytest.mark.nightly)


def loaded(folder, commands, vm=ON_H1, keys=None, **more):
    file = {"datacenter": "lab", "hosts": [HOSTS], "vms": [VM | vm], **(keys or {})}
    orders = [{"at": 2 + 2 * n, "do": do} for n, do in enumerate(commands.split("; "))]
    usual = {"settle": 3, "duration": 30, "expectations": ["orders_s <= 1h"]}
    return experiment_in(folder, file, orders=orders, **usual | more)


def run_of(*arguments, **options):
    return carry_out(loaded(*arguments, **options), control=NO_CONTROL).run


@pytest.mark.parametrize(
    ("command", "vm", "keys"),
    [
        (ALL_OFF, ON_H1, CEPH),
        (ALL_OFF, ON_H1, QUORUM),
        (ROLL, OWN, {}),
        nightly(ALL_OFF, ON_H1, {}),
        nightly(ALL_OFF, {"name": "db-{}", "count": 60}, {"hosts": [HOSTS | {"count": 30}]} | CEPH),
        nightly("host maintenance enter h1 --shut-down", ON_H1, {}),
        nightly("site fail-over g", ON_H1, SITES),
    ],
)
def test_a_guest_gets_its_own_time(tmp_path, command, vm, keys):
    run = run_of(tmp_path, command, vm | {"shutdown": "90s"}, keys, duration=120)
    assert [order.problem for order in run.orders if order.problem] == []
    assert 90 <= run.outcomes["orders_s"] < 110
    assert not any("force-stopped" in order.warning for order in run.orders)
    assert not run.guest_outages


@pytest.mark.parametrize(
    ("command", "vm", "keys"),
    [
        ("vm stop db", ON_H1, {}),
        ("vm reboot db", ON_H1, {}),
        ("host off h1 --shut-down", ON_H1, {}),
        (ROLL, OWN, {}),
        ("site fail-over g", ON_H1, SITES),
    ],
)
def test_force_against_a_hung_guest_is_reported(tmp_path, command, vm, keys):
    run = run_of(tmp_path, command, vm, keys, faults=[HANG])
    assert run.orders[0].warning == "force-stopped: db (its guest wasn't working)"
    assert [event.kind for event in run.events].count("vm.stop.forced") == 1


def test_a_guest_without_its_storage_is_called_frozen(tmp_path):
    hang = {"kind": "array_hang", "targets": {"role": "array"}, "at": 3, "lasts": 20}
    run = run_of(tmp_path, "host off h1 --shut-down", ON_H1 | {"shutdown": "30s"}, faults=[hang])
    assert run.orders[0].warning == "force-stopped: db (it was frozen)"


def test_a_boot_that_a_limit_prolongs_is_not_ended_by_force(tmp_path):
    commands = "vm reboot db; host off h1 --shut-down"
    run = run_of(tmp_path, commands, ON_H1 | LIMITED_BOOT, duration=105)
    assert [order.remarks for order in run.orders] == ["", ""]


def test_force_that_was_ordered_is_no_warning(tmp_path):
    assert not run_of(tmp_path, "vm stop db --mode force", faults=[HANG]).orders[0].remarks


def test_the_report_of_force_outlives_the_vrm(tmp_path):
    vms = [VM | ON_H1, VM | ON_H1 | {"name": "slow", "shutdown": "15s"}]
    crash = {"kind": "vrm_crash", "at": 4.5, "lasts": 2}
    commands = "vm pause db; host off h1 --shut-down"
    run = run_of(tmp_path, commands, keys={"vms": vms}, faults=[crash])
    assert run.orders[1].remarks == "with a warning: force-stopped: db (it was paused)"


def test_a_restart_of_the_vrm_does_not_cut_the_shutdown_of_a_hosts_own_vm(tmp_path):
    crash = {"kind": "vrm_crash", "at": 5, "lasts": 2}
    run = run_of(tmp_path, "host off h1", OWN | {"shutdown": "20s"}, faults=[crash])
    assert not run.orders[0].remarks
    assert run.outcomes["orders_s"] >= 20


@pytest.mark.parametrize("is_exact", [False, True])
@pytest.mark.parametrize(("crash_s", "outcome"), [(5, "unknown"), (15, "done")])
def test_an_order_that_ended_before_the_vrm_keeps_its_outcome(tmp_path, crash_s, outcome, is_exact):
    experiment = loaded(tmp_path, "vm stop db", faults=[{"kind": "vrm_crash", "at": crash_s}])
    run = carry_out(replace(experiment, is_exact=is_exact), control=NO_CONTROL).run
    assert run.orders[0].outcome == outcome


@pytest.mark.parametrize(
    ("command", "vm", "keys"),
    [
        ("vm reboot db", ON_H1, {}),
        ("vm stop db", ON_H1, {}),
        ("host off h1 --shut-down", ON_H1, {}),
        (ROLL, OWN, {}),
        ("site fail-over g", ON_H1, SITES),
    ],
)
def test_the_account_names_the_order(tmp_path, command, vm, keys):
    services = {"services": [{"name": "app", "needs": [{"all": "db"}]}]}
    account = run_of(tmp_path, command, vm, keys | services).accounts[0]
    assert account.phases[0].order == f"{command} at 2s"
    assert account.unexplained_s == 0


def test_reboots_at_one_time_are_named_with_the_advice_to_take_turns(tmp_path):
    services = {"services": [{"name": "app", "needs": [{"any": "db-*"}]}]}
    pair = {"name": "db-{}", "count": 2}
    limit = ["service_lost_s <= 1s"]
    experiment = loaded(tmp_path, "vm reboot db-*", pair, services, expectations=limit)
    evidence = carry_out(experiment)
    text = " ".join(lines_of(evidence, experiment.datacenter))
    assert "requested shutdown of db-1 (vms.shutdown; vm reboot db-1 at 2s)" in text
    assert "one at a time" in advice_for(evidence, experiment.datacenter)[1]


@pytest.mark.parametrize(("vm", "boot_s"), [({}, 4), (LIMITED_BOOT, 80)])
def test_a_reboot_under_way_has_an_expected_end(tmp_path, vm, boot_s):
    services = {"services": [{"name": "app", "needs": [{"all": "db"}]}]}
    run = run_of(tmp_path, "vm reboot db", ON_H1 | vm | {"shutdown": "40s"}, services)
    assert run.accounts[0].returns_s == pytest.approx(2 + 40 + boot_s, abs=1)


@pytest.mark.parametrize(
    ("before", "vm", "returns"),
    [
        ("", {"autostart": True}, True),
        ("", {"autostart": True, "ha": False, "autostart_delay": "5s"}, True),
        ("", {}, False),
        ("vm stop db; ", {"autostart": True}, False),
    ],
)
def test_a_vm_with_autostart_returns_with_its_host(tmp_path, before, vm, returns):
    quick_hosts = {"hosts": [HOSTS | {"boot": "3s"}]}
    run = run_of(tmp_path, f"{before}host reboot h1 --shut-down", ON_H1 | vm, quick_hosts)
    assert run.samples[-1].values["vms_running"] == returns
    assert bool(run.downtimes) == returns
    assert not run.violations


def test_a_hung_guest_that_is_stopped_has_not_returned(tmp_path):
    run = run_of(tmp_path, "host off h1 --shut-down", faults=[HANG], duration=10)
    effect = format_fates(run.fates, run.switched_off)
    assert effect.startswith("1 VM had been down for up to")


def test_a_full_datastore_names_the_snapshot_that_grew(tmp_path):
    array = {"name": "san", "datastores": [{"name": "ds", "capacity": "9GiB"}]}
    writer = {
        "disk": {"iops": 100, "rate": "100MiB/s", "reads": "0%"},
        "volumes": [{"size": "8GiB", "thin": False}],
    }
    run = run_of(tmp_path, "vm snapshot create db s", writer, {"storage": {"arrays": [array]}})
    assert run.accounts[0].phases[-1].wait.detail == "growing snapshot of db"
