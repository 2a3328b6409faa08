"""VMs, their snapshots, clones and exports, templates and tasks through the library."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from math import nan
from pathlib import Path

import pytest

from cluster import (
    Closed,
    Datacenter,
    FusionError,
    InvalidInput,
    NotFound,
    Refused,
    TaskFailed,
    Unreachable,
    Vm,
)
from fusion.units import GIB
from tests.support import library_tour
from tests.support.commands.cli_output import Fusion
from tests.support.commands.library_rows import Printed, assert_typed, printing
from tests.support.library_tour import HOST, STORAGE, VM
from tests.support.library_tour.vms import tour

GPUS = {"model": "a40", "passthrough": 1, "shared": 1}
FILE = {
    "datacenter": "small",
    "hosts": [{"name": "cna-{}", "count": 3, **HOST, "numa_nodes": 2, "gpus": GPUS}],
    "vms": [{"name": "web-{}", "count": 2, **VM}],
}


@pytest.fixture
def dc() -> Iterator[Datacenter]:
    with Datacenter.simulate(FILE, seed=1) as datacenter:
        yield datacenter


@pytest.fixture
def printed(dc: Datacenter, fusion: Fusion, monkeypatch: pytest.MonkeyPatch) -> Printed:
    return printing(dc, fusion, monkeypatch)


@pytest.fixture
def vm(dc: Datacenter) -> Vm:
    return dc.vms["web-1"]


def test_the_tour() -> None:
    with Datacenter.simulate(library_tour.FILE, seed=1) as dc:
        before = [vm.name for vm in dc.vms]
        found = tour(dc)
        assert [vm.name for vm in dc.vms] == before
    assert found[:7] == [
        "succeeded",
        True,
        "vm.start",
        "vm.pause",
        "paused",
        "vm.resume",
        "running",
    ]
    assert found[7:13] == [
        "vm.hibernate",
        "hibernated",
        "vm.wake",
        "running",
        "vm.reboot",
        "running",
    ]
    assert found[13:19] == [1000, 2, 1, "toured", 1, True]
    assert found[19:27] == [True, True, True, "moved", True, True, True, None]
    made = [(f"toured-{name}", "stopped") for name in ("clone", "desk-1", "desk-2", "import")]
    assert found[27:] == [True, ["before"], 2, made, 0, 0, False]


def test_a_new_vm_has_every_option(dc: Datacenter) -> None:
    vm = dc.vms.create(
        "db",
        cluster=dc.clusters["default"],
        vcpus=2,
        mhz="1GHz",
        memory=4 * GIB,
        percent="40%",
        boot=1,
        shutdown="2s",
        cpu_shares=7,
        cpu_limit=1500,
        cpu_reservation="0.5GHz",
        cpu_scheduling="realtime",
        memory_reservation="75%",
        numa=1,
        virtual_nodes=1,
        on_guest_fault="leave",
        disk="desktop",
        disk_device="emulated",
        guest="windows",
        auto_scale=(1, 4),
        start=True,
    )
    assert (vm.name, vm.state, vm.vcpus, vm.vcpu_mhz) == ("db", "running", 2, 1000)
    assert (vm.memory_bytes, vm.memory_reservation_bytes) == (4 * GIB, 3 * GIB)
    assert (vm.workload.percent, vm.boot_s, vm.shutdown_s) == (40, 1, 2)
    assert (vm.cpu_shares, vm.cpu_limit_mhz, vm.cpu_reservation_mhz) == (7, 1500, 500)
    assert (vm.cpu_scheduling, vm.on_guest_fault, vm.guest_system) == (
        "realtime",
        "leave",
        "windows",
    )
    assert (vm.numa_nodes, vm.virtual_nodes, vm.disk_device) == ([1], 1, "emulated")
    assert vm.auto_scale.to_dict() == {"least": 1, "most": 4} and vm.disk_wanted_iops is not None
    assert vm == dc.vms["db"] == dc.vms[vm.id]


def test_settings_change_and_are_taken_away(vm: Vm) -> None:
    vm.set(vcpus=2, cpu_limit=900, pin_cpus=range(4, 8), memory_reservation="100%")
    assert (vm.vcpus, vm.cpu_limit_mhz, vm.cpus) == (2, 900, [4, 5, 6, 7])
    assert vm.memory_reservation_bytes == GIB
    vm.set(
        hibernate_at="20:00", wake_at=["mon 7:30"], idle="1h", idle_load=3, wake_on_request="yes"
    )
    assert list(vm.hibernation.to_dict().values()) == ["20:00", "mon 7:30", 3600, 3, "yes"]
    vm.set(cpu_limit="none", pin_cpus="auto", hibernate_at=[], wake_at="none", idle="none")
    assert (vm.cpu_limit_mhz, vm.cpus, vm.hibernation.at, vm.hibernation.idle_s) == (None,) * 4


def test_a_size_and_a_gpu_wait_for_the_restart(vm: Vm) -> None:
    vm.set(memory="2GiB", at_restart=True)
    vm.attach(gpu="a40", shared=True, gpu_load=30)
    assert (vm.memory_bytes, vm.at_restart.memory_bytes, vm.at_restart.gpu) == (GIB, 2 * GIB, "a40")
    assert_typed(vm)
    vm.stop()
    vm.start("cna-3")
    assert (vm.memory_bytes, vm.gpu, vm.gpu_percent, vm.host) == (2 * GIB, "a40", 30, "cna-3")
    vm.detach(gpu=True)
    assert vm.at_restart.to_dict()["gpu"] is None


def test_rows_are_those_of_commands(dc: Datacenter, vm: Vm, printed: Printed) -> None:
    vm.snapshot("first")
    vm.snapshot("second", memory=True)
    dc.templates.create("image", "web-1/first")
    other = dc.vms["web-2"]
    other.migrate()
    plans = [other.migrate(dry_run=True), other.protect(dry_run=True)]
    assert plans[0].checks.to_dicts() == printed("vm migrate web-2 --dry-run")["plans"][0]["checks"]
    assert plans[1].to_dict().keys() == printed("vm protect web-2 --dry-run")["plans"][0].keys()
    other.protect()
    vm.stop()
    assert printed("vm list")["vms"][0] == vm.to_dict() == dc.vms.to_dicts()[0]
    assert printed("vm show web-1") == vm.show().to_dict()
    assert printed("vm snapshot list web-1")["snapshots"] == vm.snapshots.to_dicts()
    assert (vm.snapshots["second"].parent, vm.snapshots["second"].memory) == ("first", True)
    assert printed("template list")["templates"] == dc.templates.to_dicts()
    assert printed("migration list")["migrations"] == dc.migrations.to_dicts() != []
    assert printed("task list")["tasks"] == dc.tasks.to_dicts()
    assert printed("ft list")["pairs"][0].keys() == dc.ft_pairs[0].to_dict().keys()
    for found in (dc.vms, vm.snapshots, dc.templates, dc.migrations, dc.tasks, dc.ft_pairs, plans):
        assert_typed(list(found))
    assert_typed(vm.show())


def test_reading_leaves_no_trace(dc: Datacenter, vm: Vm) -> None:
    snapshot = vm.snapshot("first")
    before = dc.now, dc.digest
    assert_typed([vm, snapshot, vm.migrate(dry_run=True), vm.protect(dry_run=True)])
    assert not (vm.migrations or vm.ft_pair or dc.ft_pairs or len(dc.templates))
    assert dc.vms.where(cluster=vm.cluster) == list(dc.vms)
    assert (dc.now, dc.digest) == before


def test_orders_without_waiting_return_their_tasks(dc: Datacenter, vm: Vm) -> None:
    for order in (
        lambda: dc.vms.create("db", wait=False),
        lambda: vm.snapshot("first", wait=False),
        lambda: vm.clone("copy", from_snapshot=vm.snapshots["first"], wait=False),
        lambda: dc.templates.create("image", vm, wait=False),
        lambda: dc.templates["image"].deploy("desk", start=True, wait=False),
    ):
        assert order().wait().status == "succeeded"
    assert [dc.vms[name].state for name in ("db", "copy", "desk")] == ["stopped"] * 2 + ["running"]
    assert [each.name for each in vm.clone("one", count=1)] == ["one"]


def test_a_dry_run_returns_the_checks_that_fail(vm: Vm) -> None:
    plan = vm.migrate(vm.host, dry_run=True)
    reason = next(check.reason for check in plan.checks if not check.passed)
    assert not plan.passed
    with pytest.raises(Refused) as refusal:
        vm.migrate(vm.host)
    assert reason in str(refusal.value)


def test_a_migration_has_its_settings(dc: Datacenter, vm: Vm) -> None:
    task = vm.migrate(
        compression="lz4",
        threads=3,
        downtime=0.2,
        rounds=9,
        no_convergence="give-up",
        together=dc.vms,
    )
    settings = vm.migrations[0].settings
    assert list(settings.to_dict().values())[:4] == ["lz4", 3, 0.2, 9]
    assert (settings.no_convergence, task.migration.phase) == ("give-up", "moved")


def test_the_next_order_may_follow_a_migration_at_once(vm: Vm) -> None:
    snapshot = vm.snapshot("first", memory=True)
    for _ in range(4):  # the delays of messages decide whether it comes too soon
        vm.migrate()
        snapshot.restore()
        vm.migrate()
        assert vm.protect().status == "succeeded"
        vm.unprotect()


def test_a_block_may_end_amid_an_order(vm: Vm) -> None:
    assert not vm.snapshot("first", memory=True, wait=False).ended


def test_a_cancelled_migration_leaves_the_vm_where_it_is() -> None:
    busy = {**FILE, "vms": [{"name": "db", **VM, "memory_profile": "database"}]}
    with Datacenter.simulate(busy, seed=1) as dc:
        vm = dc.vms["db"]
        source, task = vm.host, vm.migrate(wait=False)
        assert (task.cancel().status, vm.host) == ("cancelled", source)
        with pytest.raises(TaskFailed, match=r"db: vm\.migrate was cancelled"):
            task.wait()


def test_a_task_fails_with_the_host_that_it_needs(dc: Datacenter, vm: Vm) -> None:
    source, target = vm.host, vm.migrate(dry_run=True).destination
    task = vm.migrate(target, wait=False)
    dc.fault("host_crash", target)
    with pytest.raises(TaskFailed, match=r"^web-1: "):
        task.wait()
    assert (task.status, vm.host) == ("failed", source)


def test_nothing_is_read_without_the_vrm(dc: Datacenter, vm: Vm) -> None:
    with dc.fault("vrm_hang"):
        for use in (lambda: vm.state, vm.stop, lambda: list(vm.snapshots)):
            with pytest.raises(Unreachable):
                use()


def test_an_export_with_memory_goes_on_elsewhere_and_is_replayed(
    vm: Vm, tmp_path: Path, fusion: Fusion
) -> None:
    export = vm.export(tmp_path / "web.tar", memory=True)
    assert (export.vm, export.size_bytes) == ("web-1", Path(export.file).stat().st_size)
    assert_typed(export)
    with pytest.raises(Refused, match="already exists"):
        vm.export(export.file)
    with Datacenter.simulate({**FILE, "storage": STORAGE}, seed=2) as other:
        with pytest.raises(FusionError, match="web-1"):
            other.vms.import_(export.file, datastore="gold")
        made = other.vms.import_(export.file, "moved", datastore=other.datastores["gold"])
        assert made.state == "hibernated"
        made.wake()
        made.export(export.file, force=True)
        again = other.vms.import_(export.file, "again", datastore={"gold": "gold"}, start=True)
        assert again.state == "running"
        other.write_run(tmp_path / "run")
    assert fusion("replay", str(tmp_path / "run")).code == 0


def test_a_failed_export_leaves_no_file_and_a_damaged_one_no_vm(
    dc: Datacenter, vm: Vm, tmp_path: Path
) -> None:
    file = tmp_path / "exports" / "web.tar"
    file.parent.mkdir()
    vm.stop()
    with pytest.raises(Refused):
        vm.export(file, memory=True)
    assert not list(file.parent.iterdir())
    vm.export(file)
    file.write_bytes(file.read_bytes()[:2000])
    with pytest.raises(InvalidInput, match=r"web\.tar"):
        dc.vms.import_(file, "copy")
    assert "copy" not in dc.vms


MISTAKES: dict[str, Callable[[Datacenter, Vm], object]] = {
    "--mode: 'hard' is not one of safe, force": lambda dc, vm: vm.stop("hard"),
    "wait: 'no' must be True or False": lambda dc, vm: vm.stop(wait="no"),
    "host: expected Host, got <Vm web-1>": lambda dc, vm: vm.start(vm),
    "nothing to change": lambda dc, vm: vm.set(),
    "--vcpus: True is not": lambda dc, vm: vm.set(vcpus=True),
    "--memory: '4G' is not a size": lambda dc, vm: vm.set(memory="4G"),
    "--cpu-limit: a limit must be above 0": lambda dc, vm: vm.set(cpu_limit=0),
    "--cpu-reservation: nan": lambda dc, vm: vm.set(cpu_reservation=nan),
    "--numa, --pin-cpus: use only one": lambda dc, vm: vm.set(numa=0, pin_cpus=[1]),
    "--pin-cpus: -1 is not": lambda dc, vm: vm.set(pin_cpus=[-1]),
    "--auto-scale: 4..2 is not a valid range": lambda dc, vm: vm.set(auto_scale=(4, 2)),
    "--hibernate-at: '20' is not a valid time": lambda dc, vm: vm.set(hibernate_at=20),
    "--disk: \\[1\\] is not a disk load": lambda dc, vm: vm.set(disk=[1]),
    "--guest: 'False' is not one of": lambda dc, vm: vm.set(guest=False),
    "either --nic or --gpu": lambda dc, vm: vm.attach(nic="default", gpu="a40"),
    "port_group: expected PortGroup, got <Vm web-1>": lambda dc, vm: vm.attach(port_group=vm),
    "only valid with gpu": lambda dc, vm: vm.attach(nic="default", shared=True),
    "--downtime: 0 leaves no time": lambda dc, vm: vm.migrate(downtime=0),
    "--threads: 0 is not": lambda dc, vm: vm.migrate(threads=0),
    "--interval: 0 is too short": lambda dc, vm: vm.protect(interval=0),
    "name: 7 is not a name": lambda dc, vm: vm.snapshot(7),
    "--memory: 1 must be True or False": lambda dc, vm: vm.snapshot("first", memory=1),
    "--count: '2' is not": lambda dc, vm: vm.clone("copy", count="2"),
    "file: None is not a path": lambda dc, vm: vm.export(None),
    "only the command line can write to standard output": lambda dc, vm: vm.export("-"),
    "--percent: 101 is over": lambda dc, vm: dc.vms.create("db", percent=101),
    "--start: 'yes' must be True or False": lambda dc, vm: dc.vms.create("db", start="yes"),
    "'=a': expected NAME": lambda dc, vm: dc.vms.import_("web.tar", network="=a"),
    "missing.tar cannot be read": lambda dc, vm: dc.vms.import_("missing.tar"),
    "source: 1 is not a name": lambda dc, vm: dc.templates.create("image", 1),
}


def test_bad_input_sends_nothing(dc: Datacenter, vm: Vm) -> None:
    before = dc.now, dc.digest
    for sentence, mistake in MISTAKES.items():
        with pytest.raises(InvalidInput, match=sentence):
            mistake(dc, vm)
    assert (dc.now, dc.digest) == before


def test_the_vrm_refuses_with_its_sentence(dc: Datacenter, vm: Vm) -> None:
    with pytest.raises(Refused, match="running"):
        vm.delete()
    with pytest.raises(NotFound, match="host 'cna-9' not found"):
        vm.migrate("cna-9")
    with pytest.raises(NotFound, match="snapshot 'first' not found"):
        vm.snapshots["first"]
    with pytest.raises(InvalidInput, match="count: must be from 1 to 1000, not 0"):
        vm.clone("copy", count=0)


def test_a_deleted_vm_is_not_its_successor(dc: Datacenter, vm: Vm, tmp_path: Path) -> None:
    snapshot = vm.snapshot("first")
    vm.stop("force")
    vm.delete()
    successor = dc.vms.create("web-1")
    for use in (vm.start, vm.show, snapshot.delete, lambda: vm.state, lambda: snapshot.state):
        with pytest.raises(NotFound, match=r"VM web-1 \(i-\d+\) was deleted"):
            use()
    assert successor.state == "stopped" and vm not in dc.vms


def test_handles_belong_to_their_owners(dc: Datacenter, vm: Vm) -> None:
    with pytest.raises(InvalidInput, match="is not a snapshot of VM web-2"):
        dc.vms["web-2"].clone("copy", from_snapshot=vm.snapshot("first"))
    with Datacenter.simulate(FILE) as other:
        task = other.vms["web-1"].pause()
        with pytest.raises(InvalidInput, match="belongs to another datacenter"):
            vm.migrate(other.hosts["cna-3"])
    with pytest.raises(Closed):
        task.wait()
