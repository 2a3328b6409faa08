"""Procedure of a rolling maintenance, from its first host to its last."""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.actions import HostAction, VmsOfHost
from cluster.roles.vrm.hosts.operations import HostOperations
from cluster.roles.vrm.rolling.conditions import RollConditions
from cluster.roles.vrm.rolling.records import RollRecord
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import CANCELLING, Task, TaskStatus
from cluster.rpc.rolling import ROLL, duration_s, figures_phrase, is_patched, summary_phrase
from cluster.rpc.v1 import rolling_pb2 as pb
from fusion.base.periods import ROUNDING_S
from fusion.base.reasons import caused_by
from fusion.errors import FusionError
from fusion.hosts.states import HostState
from fusion.units import format_duration

#: Heartbeat intervals beyond a lease for which a roll waits for something that may never end.
MOST_WAIT_HEARTBEATS = 60


class _Stopped(FusionError):
    """The roll ends early."""


@dataclass(eq=False)
class RollProcedure:
    """Carries out one roll. Each phase is on record before it begins, and can be repeated."""

    core: Core
    roll: RollRecord
    _: KW_ONLY
    hosts: HostOperations
    conditions: RollConditions

    def __post_init__(self) -> None:
        #: State of the inventory for which ``_lacks_reserve`` was computed.
        self._reserve_at: object = None
        self._lacks_reserve = False

    async def run(self) -> None:
        """Give each host its turn, and end the task."""
        roll = self.roll
        try:
            for place in range(roll.state.turn, len(roll.turns)):
                roll.state.turn = place
                await self._take_turn()
        except FusionError as error:
            self._end(roll.state.stop_reason or str(error))
        else:
            self._end("")

    async def _take_turn(self) -> None:
        """Lead the present host through its phases; after a restart, from the stored one on."""
        phases: tuple[tuple[pb.RollPhase.ValueType, Callable[[], Awaitable[None]]], ...] = (
            (pb.ROLL_PHASE_WAITING, self._wait_for_cluster),
            (pb.ROLL_PHASE_EVACUATING, self._evacuate),
            (pb.ROLL_PHASE_WORKING, self._work),
            (pb.ROLL_PHASE_BOOTING, self._reboot),
            (pb.ROLL_PHASE_RETURNING, self._put_in_use),
            (pb.ROLL_PHASE_PROTECTING, self._wait_for_standbys),
        )
        roll = self.roll
        for phase, carry_out in phases:
            if roll.turn.phase < phase:
                self._enter(phase)
            if roll.turn.phase == phase:
                await carry_out()
        if roll.turn.phase < pb.ROLL_PHASE_DONE:
            with self.core.store.transaction():
                self._enter(pb.ROLL_PHASE_DONE)
                text = (
                    f"host {roll.turn.host} ({roll.state.turn + 1} of {len(roll.turns)}) took "
                    f"{format_duration(duration_s(roll.turn))}: {figures_phrase(roll.turn)}"
                )
                self.core.events.emit_about(
                    roll.host, Severity.INFO, f"{ROLL}.host", text, task=roll.task
                )

    # The phases

    async def _wait_for_cluster(self) -> None:
        roll = self.roll
        await self._wait_until_spare()
        if roll.host.standby:
            await self._step(HostAction.POWER_ON, "is powering on")
            await self._wait_until_spare()
        paired = self.conditions.paired_vms(roll.host.spec.cluster)
        roll.state.protected_vms[:] = [vm.number for vm in paired]
        await self._wait_for_standbys()

    async def _evacuate(self) -> None:
        vms = VmsOfHost.MIGRATE_WITH_DISKS if self.roll.order.with_disks else VmsOfHost.MIGRATE
        await self._step(HostAction.ENTER_MAINTENANCE, "is being evacuated", vms)

    async def _work(self) -> None:
        roll = self.roll
        self._check_stop()
        while (left_s := roll.order.work_s - roll.turn.work_s) > ROUNDING_S:
            self._show("is being worked on")
            await self.core.clock.sleep(min(left_s, self.core.interval_s))
            self._check_stop()
        # A boot cannot be taken back, and heartbeats show a crash only after seconds.
        hosts = self.core.inventory.hosts_of(roll.host.spec.cluster)
        await asyncio.gather(*map(self.hosts.notice_loss, hosts))
        await self._wait_until_spare()

    async def _reboot(self) -> None:
        await self._step(HostAction.REBOOT, "reboots")

    async def _put_in_use(self) -> None:
        roll = self.roll
        if roll.order.bring_back and not roll.state.step:
            self._check_stop()
        if roll.host.maintenance or roll.state.step:
            await self._step(HostAction.EXIT_MAINTENANCE, "is getting its VMs back")

    async def _wait_for_standbys(self) -> None:
        limit = _WaitLimit(self.core)
        while vms := self.roll.unprotected():
            self._check_stop()
            reason = f"VM {vms[0].name} has no standby"
            self._show(f"is waiting because {reason}")
            await limit.wait("" if any(vm.pair for vm in vms) else reason)

    # Waiting

    async def _wait_until_spare(self) -> None:
        """Wait until the cluster has no sign of a failure, and no other work under way.

        Raises ``_Stopped`` if it cannot spare the host.
        """
        host, limit = self.roll.host, _WaitLimit(self.core)
        while True:
            self._check_stop()
            await self.core.pools.refresh(self.hosts.pools.pools_of(host))
            doubt = self.conditions.doubt(host.spec.cluster) or self.conditions.pool_doubt(host)
            doubt = doubt or self.conditions.vrm_doubt(host)
            if not (reason := doubt or self.conditions.work_under_way(host)):
                break
            self._show(f"is waiting because {reason}")
            await limit.wait(doubt)
        if obstacle := self.conditions.obstacle(host, use_reserve=self.roll.order.use_reserve):
            raise _Stopped(obstacle)

    async def _step(
        self, action: HostAction, doing: str, vms: VmsOfHost = VmsOfHost.REFUSE
    ) -> None:
        """Have a task carry out ``action``, and wait for it. Raises ``FusionError`` if it fails."""
        roll = self.roll
        if not roll.state.step:
            returns = action is HostAction.EXIT_MAINTENANCE and roll.order.bring_back
            # With a fixed id, a restarted VRM finds a task that it has started but not noted.
            request_id = f"{roll.task.id}/{roll.turn.host}/{action}"
            started = self.core.tasks.of_request(request_id) or self.hosts.start(
                roll.host, action, vms, request_id, bring_back=returns
            )
            roll.state.step = started.id
            roll.save()
        step = self._present_step()
        while not step.ended:
            self._show(doing)
            roll.count_moves()
            if reason := self._stop_reason():
                self._interrupt(step, reason)
            with suppress(TimeoutError), self.core.tasks.awaiting_others(roll.task):
                async with self.core.clock.timeout(self.core.interval_s):
                    await self.core.tasks.wait_until_ended(step)
        if step.status is not TaskStatus.SUCCEEDED or (step.reason and self._stop_reason()):
            raise _Stopped(step.reason)

    def _interrupt(self, step: Task, reason: str) -> None:
        if self.roll.task.mode != CANCELLING:
            self.hosts.abort(step, reason)
        elif step.cancellable:
            self.hosts.cancel(step)

    def _present_step(self) -> Task:
        return self.core.tasks.recall(self.roll.state.step, "", "", "")

    # Reasons to stop

    def _check_stop(self) -> None:
        if reason := self._stop_reason():
            raise _Stopped(reason)

    def _stop_reason(self) -> str:
        """Update the figures, and return why the roll must end; the first reason stays."""
        roll = self.roll
        self._note_risks()
        if not roll.state.stop_reason and (reason := self._new_stop_reason()):
            roll.state.stop_reason = reason
            roll.save()
        return roll.state.stop_reason

    def _new_stop_reason(self) -> str:
        roll, host = self.roll, self.roll.host
        if roll.task.mode == CANCELLING:
            return "it was cancelled"
        if host.removed:
            return f"an operator removed host {host.name}"
        if roll.turn.phase == pb.ROLL_PHASE_WORKING:
            if not host.maintenance:
                return f"an operator took host {host.name} out of maintenance"
            if host.state is HostState.POWERED_OFF and self.hosts.task_of(host) is None:
                return f"an operator powered off host {host.name}"
        return self.conditions.failure(host.spec.cluster)

    # The record

    def _note_risks(self) -> None:
        host = self.roll.host
        # The trial of all failures is too costly for each heartbeat, or each migration.
        figures = self.core.inventory.host_figures
        in_all = figures.state.tobytes(), int(figures.vms.sum()), len(self.roll.unprotected())
        inventory_state = in_all, host, host.maintenance, self.roll.turn.phase
        if inventory_state != self._reserve_at:
            self._reserve_at = inventory_state
            self._lacks_reserve = self.conditions.lacks_reserve(host.spec.cluster)
        self.roll.note_risks(without_reserve=self._lacks_reserve)

    def _enter(self, phase: pb.RollPhase.ValueType) -> None:
        self._close_phase()
        self.roll.turn.phase = phase
        if phase == pb.ROLL_PHASE_EVACUATING:
            self.roll.state.evacuated_s = self.core.clock.now()
        self.roll.save()

    def _close_phase(self) -> None:
        """Add the figures and warnings of the present phase to the record."""
        roll = self.roll
        self._note_risks()
        roll.count_moves()
        if roll.state.step:
            step, roll.state.step = self._present_step(), ""
            if step.status is TaskStatus.SUCCEEDED and step.reason:
                roll.message.warnings.append(step.reason)

    def _show(self, doing: str) -> None:
        roll = self.roll
        text = f"{roll.turn.host} ({roll.state.turn + 1} of {len(roll.turns)}) {doing}"
        if roll.state.stop_reason:
            text += f"; rolling maintenance will then stop because {roll.state.stop_reason}"
        self.core.tasks.set_wait_reason(roll.task, text)

    def _end(self, reason: str) -> None:
        """End the task, and leave no host in maintenance."""
        roll, tasks = self.roll, self.core.tasks
        with self.core.store.transaction():
            if pb.ROLL_PHASE_WORKING <= roll.turn.phase <= pb.ROLL_PHASE_RETURNING:
                self.hosts.release(roll.host)
            self._close_phase()
            roll.count_moves(is_last=True)
            text, severity, kind = summary_phrase(roll.message), Severity.INFO, ROLL
            if reason and roll.task.mode == CANCELLING:
                tasks.end_cancelled(roll.task, text)
                text, kind = f"cancelled; {text}", f"{ROLL}.cancelled"  # it clears no alarm
            elif not all(map(is_patched, roll.turns)):
                text, severity = f"{reason}; {text}", Severity.ERROR
                tasks.fail(roll.task, caused_by(text, reason))
            else:
                warnings = roll.message.warnings
                warnings.extend(self._last_warnings(reason))
                tasks.succeed(roll.task, "; ".join(warnings))
                text, severity = (
                    "; ".join([text, *warnings]),
                    Severity.WARNING if warnings else severity,
                )
            text = f"rolling maintenance: {text}"
            for name in sorted(roll.clusters):  # each has its own alarm
                self.core.events.emit(
                    severity, kind, text, cluster=name, task=roll.task.id, about=name
                )
            roll.save()

    def _last_warnings(self, reason: str) -> list[str]:
        """Return what went wrong too late to leave any host unpatched."""
        host = self.roll.host
        if reason:
            return [f"the last turn stopped after {host.name} rebooted, because {reason}"]
        trouble = self.conditions.failure(host.spec.cluster) or self.conditions.doubt(
            host.spec.cluster
        )
        return [f"by the end, {trouble}"] if trouble else []


class _WaitLimit:
    """Limit of the time for which a roll waits for something that may never end."""

    def __init__(self, core: Core) -> None:
        self._core = core
        self._limit_s = core.inventory.datacenter.lease_s + MOST_WAIT_HEARTBEATS * core.interval_s
        self._waited_s = 0.0

    async def wait(self, doubt: str) -> None:
        """Wait for one heartbeat interval, which counts if there is a ``doubt``."""
        if doubt and self._waited_s >= self._limit_s:
            raise _Stopped(f"after waiting {format_duration(self._limit_s)}, {doubt}")
        self._waited_s += self._core.interval_s * bool(doubt)
        await self._core.clock.sleep(self._core.interval_s)
