"""Decisions of a failover, with stand-ins for the rest of the VRM: who is fenced, and when."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Mapping
from dataclasses import replace
from types import SimpleNamespace
from typing import Any
from unittest.mock import MagicMock, Mock

import pytest

from cluster.roles.vrm.availability.fencing import Fencing
from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.availability.restart_delays import RestartDelays
from cluster.roles.vrm.interfaces.disk_copies import NoDiskCopies
from cluster.roles.vrm.interfaces.volumes import NoVolumes
from cluster.roles.vrm.inventory.failover_log import FailoverCause
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from cluster.simulated.time.clock import SimulatedClock
from fusion.errors import FusionError
from fusion.spec import VolumeSpec
from fusion.vms.states import VmState
from tests.support.migration.migration_facts import a_host, a_vm
from tests.support.worlds.virtual_time import in_virtual_time, virtual_loop

LOST, NEXT = Host(0, a_host("cna-1").spec, incarnation=2, previous=1), Host(1, a_host("cna-2").spec)
NO_VOLUMES, NO_HA = {"spec": a_vm(volumes=()).spec}, {"spec": a_vm(ha=False).spec}
TWO_ARRAYS = {"spec": a_vm(volumes=tuple(VolumeSpec("ds", f"san-{n}", 1) for n in (1, 2))).spec}
FENCED = ["raise epoch", "fence"]
RESTARTED = [*FENCED, "restart", "running"]


def running_vm(number: int = 1, **fields: Any) -> Vm:
    usual = {"spec": a_vm(boot_s=10.0).spec, "desired": Desired.RUNNING, "host": LOST, "epoch": 3}
    return Vm(number, group="", state=VmState.RUNNING, **usual | fields)


def fencing_with(*answers: float | None) -> tuple[Fencing, list[tuple[float, str, Any]]]:
    """Return a fencing and its calls. Each takes 1 s, and yields the rest of a lease, or fails."""
    clock, calls, left = SimulatedClock(virtual_loop()), [], iter(answers)

    async def fence(array: str, epochs: Mapping[int, int]) -> dict[int, float]:
        calls.append((clock.now(), array, epochs))
        remaining_s = next(left)
        await clock.sleep(1.0)
        if remaining_s is None:
            raise FusionError("no answer")
        return dict.fromkeys(epochs, remaining_s)

    core = Mock(clock=clock, spawn=asyncio.create_task, volumes=NoVolumes())
    return Fencing(core, arrays=Mock(fence=fence), retry_s=2.0), calls


@pytest.mark.parametrize("remaining_s", [(4.0, 9.0), (9.0, 4.0)])
def test_fencing_outlasts_the_longest_lease_on_any_array(remaining_s: tuple[float, float]) -> None:
    async def scenario() -> None:
        fencing, calls = fencing_with(*remaining_s)
        await fencing.fence(running_vm(moving_arrays=("san-2",)))
        assert calls == [(0.0, "san-1", {1: 3}), (0.0, "san-2", {1: 3})]
        assert virtual_loop().time() == 10.0

    in_virtual_time(scenario())


def test_an_array_is_called_until_it_has_barred_the_latest_epoch() -> None:
    async def scenario() -> None:
        fencing, calls = fencing_with(None, None, 5.0, None, 2.0)
        first = asyncio.create_task(fencing.bar(running_vm()))
        await asyncio.sleep(6.5)
        assert (await fencing.bar(running_vm(epoch=4)), await first) == (2.0, 5.0)
        assert {at_s: epochs[1] for at_s, _, epochs in calls} == {0: 3, 3: 3, 6: 3, 7: 4, 10: 4}
        kinds = [call.args[1] for call in fencing.core.events.emit.call_args_list]
        assert kinds == ["vm.failover.waits"] * 2, "one for each silence"

    in_virtual_time(scenario())


class Bench:
    """High availability for one VM, whose attempts to start end in ``states``."""

    def __init__(self, *states: VmState, **fields: Any) -> None:
        self.vm, self.steps, self.states = running_vm(**fields), [], iter(states)
        self.meanwhile: Callable[[], object] = lambda: None  # during a start
        self.lost_s: dict[tuple[Host, int], float] = {}
        self.failover = SimpleNamespace(
            vm=self.vm, from_host=LOST, to_host=None, incarnation=2, cause=FailoverCause.DEAD,
            fenced_s=80.0, placed_s=90.0, started_s=-1.0, ended=False, task=None, phases=tuple,
        )  # fmt: skip
        self._spawned: list[Any] = []
        core = self.core = Mock(generation=1, spawn=self._spawned.append, store=MagicMock())
        core.clock.now = lambda: 200.0
        core.store.counter = lambda _, at_first=0: at_first
        core.inventory.datacenter.manager.vms = ()
        core.disk_copies = NoDiskCopies()
        core.migrations.active = core.failovers.open_for = lambda _: None
        core.failovers.start.return_value = core.failovers.of_task.return_value = self.failover
        core.failovers.succeed.side_effect = self._step("running")
        core.failovers.give_up = self._step("give up")
        core.inventory.epochs.raise_epoch = self._step("raise epoch")
        core.inventory.cluster.return_value.quorum = None
        core.inventory.disk_use.of = lambda _: SimpleNamespace(slowness=2.0)
        self.ha = HighAvailability(
            core, fencing=self, restarts=self, power_losses=self, copies=Mock(),
            lost_in_migration=self._step("ask the array"), renewal_s=2.0,
            delays=RestartDelays(core),
        )  # fmt: skip

    def _step(self, name: str) -> Callable[..., None]:
        return lambda *_: self.steps.append(name)

    async def fence(self, vm: Vm, has_ended=None) -> None:
        assert (vm.being_fenced, vm.failing_over) == (True, True)
        self.steps.append("fence")

    async def restart(self, _: object) -> VmState:
        assert not self.vm.being_fenced
        self.steps.append("restart")
        self.meanwhile()
        return await self.outcome(self.vm)

    async def outcome(self, _: Vm) -> VmState:
        return next(self.states, VmState.RUNNING)

    async def of(self, host: Host, incarnation: int) -> float | None:
        return self.lost_s.get((host, incarnation))

    def run(self) -> list[str]:
        for work in self._spawned:
            in_virtual_time(work)
        return self.steps

    def lose_host(self, cause: FailoverCause = FailoverCause.DEAD) -> list[str]:
        self.ha.fail_over(LOST, cause, 50.0, [self.vm])
        return self.run()

    def restart_vrm(self) -> list[str]:
        _, resume = self.core.kinds.register.call_args.args
        resume(Mock())
        return self.run()

    def events(self) -> list[tuple[str, Host]]:
        calls = self.core.events.emit_about.call_args_list
        return [(call.args[2].removeprefix("vm.failover."), call.kwargs["host"]) for call in calls]


@pytest.mark.parametrize(
    ("fields", "steps"),
    [
        ({}, RESTARTED),
        (NO_HA, [*FENCED, "give up"]),
        ({"pair": object()}, ["ask the array"]),
        ({"being_fenced": True}, []),
        ({"awaits_resume": True}, []),
        (NO_VOLUMES, []),
    ],
)
def test_a_vm_is_restarted_only_after_its_own_fencing(
    fields: dict[str, Any], steps: list[str]
) -> None:
    bench = Bench(**fields)
    others = [running_vm(2, being_fenced=True), running_vm(3, awaits_resume=True)]
    bench.ha.fail_over(LOST, FailoverCause.DEAD, 50.0, [*others, bench.vm])
    assert bench.run() == steps
    assert not bench.vm.failing_over


def test_the_array_decides_on_a_vm_that_migrates_or_hibernates(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    migrating = Bench()
    migrating.core.migrations.active = Mock()
    assert migrating.lose_host() == ["ask the array"]
    monkeypatch.setattr("cluster.roles.vrm.availability.high_availability.image_task", Mock())
    assert Bench().lose_host() == ["ask the array"]


@pytest.mark.parametrize(
    ("cause", "events"), [(FailoverCause.DEAD, [("gave-up", LOST)]), (FailoverCause.ISOLATED, [])]
)
def test_a_vm_without_volumes_is_given_up_unless_it_still_runs(
    cause: FailoverCause, events: list[Any]
) -> None:
    bench = Bench(**NO_VOLUMES)
    assert (bench.lose_host(cause), bench.events()) == ([], events)


def test_the_old_copy_is_unknown_until_it_is_fenced_and_then_discarded() -> None:
    bench = Bench()
    bench.lost_s[LOST, 2] = 51.0
    bench.meanwhile = lambda: setattr(bench.failover, "to_host", NEXT)
    bench.lose_host()
    states = [call.args[1] for call in bench.core.inventory.vm_states.set_state.call_args_list]
    assert states == [VmState.UNKNOWN, VmState.STOPPED]
    assert bench.events() == [("fenced", LOST), ("running", NEXT)]
    bench.ha.copies.discard.assert_called_once_with(LOST)
    bench.core.failovers.start.assert_called_once_with(bench.vm, LOST, FailoverCause.DEAD, 50.0, 2)
    bench.core.failovers.mark_fenced.assert_called_once()
    bench.core.failovers.correct_last_seen.assert_called_once_with(bench.failover, 51.0)


@pytest.mark.parametrize(
    ("fields", "steps", "losses"),
    [
        ({}, RESTARTED, 1),
        (NO_HA, [], 1),
        (NO_VOLUMES, [], 1),
        (NO_HA | {"operation": object()}, [], 0),
        ({"desired": Desired.STOPPED}, [], 0),
        *(({name: True}, [], 0) for name in ("failing_over", "recovering", "awaits_resume")),
    ],
)
def test_a_halted_vm_is_fenced_unless_something_else_handles_it(
    fields: dict[str, Any], steps: list[str], losses: int
) -> None:
    bench = Bench(**fields)
    bench.ha.restart_halted(LOST, bench.vm, 50.0)
    assert (bench.run(), bench.vm.loss_count) == (steps, losses)


@pytest.mark.parametrize(
    ("state", "changes", "then"),
    [
        (VmState.STOPPED, {}, RESTARTED),
        (VmState.STOPPED, {"desired": Desired.STOPPED}, ["give up"]),
        (VmState.STOPPED, {"loss_count": 9}, []),
        (VmState.STOPPED, {"ended": True}, []),
        (VmState.STOPPING, {}, ["running"]),
        (VmState.PAUSED, {"paused": True}, ["give up"]),
        (VmState.PAUSED, {}, ["running"]),  # its host has frozen it
    ],
)
def test_a_start_that_failed_is_fenced_before_the_next(
    state: VmState, changes: dict[str, Any], then: list[str]
) -> None:
    bench = Bench(state)
    changed = bench.failover if "ended" in changes else bench.vm
    bench.meanwhile = lambda: [setattr(changed, *change) for change in changes.items()]
    assert bench.lose_host() == [*FENCED, "restart", *then]


@pytest.mark.parametrize(
    ("fields", "to_host", "state", "steps"),
    [
        ({"host": None}, None, VmState.RUNNING, RESTARTED),
        ({"host": LOST}, None, VmState.RUNNING, RESTARTED),
        ({"host": NEXT}, NEXT, VmState.RUNNING, ["running"]),
        ({"host": NEXT}, NEXT, VmState.STOPPED, RESTARTED),
        ({"deleted": True}, None, VmState.RUNNING, ["give up"]),
    ],
)
def test_a_restarted_vrm_fences_again_unless_the_new_host_runs_the_vm(
    fields: dict[str, Any], to_host: Host | None, state: VmState, steps: list[str]
) -> None:
    bench = Bench(state, **fields)
    bench.failover.to_host = to_host
    assert bench.restart_vrm() == steps


def test_a_task_without_a_failover_fences_nothing() -> None:
    bench = Bench()
    bench.core.failovers.of_task.return_value = None
    assert bench.restart_vrm() == []


@pytest.mark.parametrize(
    ("fields", "started_s", "lost_s", "ends_s"),
    [
        ({}, 100.0, 120.5, [120.0, 200.0]),
        ({}, 100.0, 120.0, [200.0]),
        ({}, -1.0, 120.5, [200.0]),
        ({"desired": Desired.STOPPED}, 100.0, 120.5, []),
        ({"ran_s": 90.0}, 100.0, None, [90.0]),
    ],
)
def test_an_outage_ends_when_the_vm_has_booted_even_if_nobody_reported_it(
    fields: dict[str, Any], started_s: float, lost_s: float, ends_s: list[float]
) -> None:
    bench = Bench(**fields)
    bench.failover.to_host, bench.failover.started_s, bench.lost_s[NEXT, 0] = (
        NEXT,
        started_s,
        lost_s,
    )
    bench.restart_vrm()
    assert [call.args[1] for call in bench.core.failovers.succeed.call_args_list] == ends_s


@pytest.mark.parametrize(("generation", "losses"), [(1, 0), (2, 1)])
def test_a_vm_that_was_given_up_stays_lost_after_a_restart_of_the_vrm(
    generation: int, losses: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    bench = Bench()
    bench.core.generation, bench.core.inventory.known_vm = generation, {bench.vm.id: bench.vm}.get
    monkeypatch.setattr(
        "cluster.roles.vrm.availability.high_availability.active_objects", lambda *_: [bench.vm.id]
    )
    replace(bench.ha)
    assert bench.vm.loss_count == losses


@pytest.mark.parametrize(
    ("fields", "cause", "fenced", "running"),
    [
        (
            {},
            FailoverCause.DEAD,
            "storage san-1 no longer accepts writes",
            "after the loss of cna-1 (dead)",
        ),
        (
            TWO_ARRAYS,
            FailoverCause.GUEST_FAULT,
            "storage san-1 and san-2 no longer accept writes",
            "a guest fault",
        ),
    ],
)
def test_events_name_the_arrays_and_the_cause_of_a_failover(
    fields: dict[str, Any], cause: FailoverCause, fenced: str, running: str
) -> None:
    bench = Bench(**fields)
    bench.failover.cause = cause
    bench.lose_host(cause)
    first, last = (call.args[3] for call in bench.core.events.emit_about.call_args_list)
    assert fenced in first
    assert running in last
