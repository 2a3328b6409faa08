"""Hibernation and wake as the VRM controls them, from the request to the host until the outcome.

The home array of the VM decides, by the hand-over from one epoch to the next. The VRM stores all
epochs before it sends anything. It reads the outcome from the host or, if that is lost, from the
epoch at the array. Before it takes a VM from a lost host, it has the array bar that host's epoch:
if the array refuses, the VM is hibernated.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import KW_ONLY, dataclass
from enum import Enum, auto

from cluster.roles.vrm.agents.array_client import HomeArrayClient
from cluster.roles.vrm.agents.client import AgentUnavailable
from cluster.roles.vrm.agents.owners import Owners
from cluster.roles.vrm.agents.stale_copies import StaleCopies
from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.clients import ImageOrderClient
from cluster.roles.vrm.inventory.failover_log import FailoverCause, Loss
from cluster.roles.vrm.inventory.image_orders import (
    AWAKE,
    CANCELLED,
    FAILED,
    HIBERNATED,
    ImageOrder,
    ImageOrderLog,
    image_task,
)
from cluster.roles.vrm.inventory.records import Host, Vm, VmOperation
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import CANCELLING
from cluster.rpc.v1 import agent_pb2 as pb
from fusion.base.reasons import typed_reason
from fusion.errors import FusionError, NotFound, Refused
from fusion.vms.states import VmAction, VmState


class _End(Enum):
    """State of the VM after an order."""

    ON_HOST = auto()
    IN_IMAGE = auto()
    LOST = auto()  # its host had it, and is lost


@dataclass(frozen=True, slots=True)
class _Outcome:
    """``epoch`` is that of the VM from now on, unless it was lost."""

    end: _End
    epoch: int
    reason: str = ""


@dataclass(eq=False)
class ImageProcedure:
    """Carries out orders to hibernate VMs and to wake them.

    Until the outcome is certain, the VM counts as that of the order's host, and its state in
    reports is ignored.
    """

    core: Core
    _: KW_ONLY
    orders: ImageOrderLog
    agents: ImageOrderClient
    arrays: HomeArrayClient
    copies: StaleCopies
    availability: HighAvailability

    def __post_init__(self) -> None:
        self._owners = Owners(self.core, self.arrays, self.agents)
        self._losses: dict[ImageOrder, Loss] = {}
        self.core.hooks.found_awake.follow(lambda vm: self.core.spawn(self._record_awake(vm)))

    # Beginnings; that of a new order within a transaction

    def begin(self, order: ImageOrder, host: Host) -> None:
        """Begin to hibernate a VM that runs on ``host``, or to wake it there."""
        vm = order.vm
        operation = self.core.operations.begin(vm, _action(order), order.task)
        if order.wakes:
            self.core.inventory.assignments.adopt(vm, host)
        self.orders.begin(order, host, self.core.inventory.epochs.reserve_epochs(vm))
        self.core.tasks.unlock(order.task)
        self.core.spawn(self._carry_out(order, operation))

    def resume(self, order: ImageOrder) -> None:
        """Find the outcome of an order that was under way before a restart of the VRM."""
        order.task.cancellable = True
        operation = self.core.operations.resume(order.vm, _action(order), order.task)
        self.core.spawn(self._find_out(order, operation))

    def refuse(self, order: ImageOrder, reason: str) -> None:
        """End an order for which there is no host."""
        with self.core.store.transaction():
            self._fail(order, reason)

    async def cancel(self, order: ImageOrder) -> None:
        """Request the host to end an order; its task gets the outcome.

        Raises ``Refused`` if it is too late.
        """
        self.core.tasks.set_mode(order.task, CANCELLING)
        try:
            await self.agents.cancel(order)
        except Refused:
            if not order.ended:  # else the repetition of an earlier request has ended it
                self.core.tasks.set_mode(order.task, "")
            raise
        except FusionError:  # it is repeated until the outcome is known
            pass

    # Losses

    def host_lost(self, vm: Vm, cause: FailoverCause, last_seen_s: float) -> None:
        """Have the array decide about ``vm``, because the host of its order was lost."""
        order = self.orders.open_for(vm)
        if order is not None and order.host is not None:
            self._losses.setdefault(order, Loss(cause, last_seen_s))
            # An isolated host may still wake a VM; the array tells.
            vm.being_fenced = not order.wakes or order.host_lost

    def handle_host_restart(self, host: Host) -> None:
        """Record the loss of ``host``: a new incarnation holds no VMs of the last."""
        for order in self.orders.active_on(host):
            self.host_lost(order.vm, FailoverCause.HALTED, self.core.inventory.last_seen_s(host))

    async def _record_awake(self, vm: Vm) -> None:
        """Record the epoch of a VM that woke after its host had been judged dead."""
        epoch = await self._owners.epoch(vm)
        if vm.host is not None and vm.image_epoch and image_task(vm) is None:
            self.core.inventory.vm_states.wake(vm, vm.host, epoch)

    # The procedure

    async def _carry_out(self, order: ImageOrder, operation: VmOperation) -> None:
        if operation.previous is not None:
            await operation.previous.wait()
        try:
            await (self.agents.wake(order) if order.wakes else self.agents.hibernate(order))
        except AgentUnavailable:
            pass  # it may have begun: the next session of the host shows that, or the array
        except FusionError as refusal:
            if order not in self._losses:
                end = _End.IN_IMAGE if order.wakes else _End.ON_HOST
                await self._apply(order, operation, _Outcome(end, order.epoch, str(refusal)))
                return
        await self._find_out(order, operation)

    async def _find_out(self, order: ImageOrder, operation: VmOperation) -> None:
        outcome = await (self._wake_outcome(order) if order.wakes else self._outcome(order))
        await self._apply(order, operation, outcome)

    async def _outcome(self, order: ImageOrder) -> _Outcome:
        """Return the outcome of a hibernation, from its host or from the array."""
        while order not in self._losses and not order.host_lost:
            progress = await self._follow(order)
            if progress is None:
                epoch = await self._owners.try_epoch(order.vm)
                if epoch == order.epoch_after:
                    return _Outcome(_End.IN_IMAGE, epoch)
                await self.core.clock.sleep(self.core.interval_s)
            elif progress.outcome == pb.IMAGE_ORDER_OUTCOME_DONE:
                return _Outcome(_End.IN_IMAGE, order.epoch_after)
            elif progress.outcome == pb.IMAGE_ORDER_OUTCOME_FAILED:
                epoch = progress.epoch or await self._owners.epoch(order.vm)
                if epoch == order.epoch_after:
                    return _Outcome(_End.IN_IMAGE, epoch)
                if order not in self._losses and not order.host_lost:  # its answer may be late
                    return _Outcome(
                        _End.ON_HOST, epoch, typed_reason(progress.reason, progress.lacks_room)
                    )
        return await self._take_from_host(order)

    async def _take_from_host(self, order: ImageOrder) -> _Outcome:
        """Have the array bar the copy of a lost host, unless the VM is hibernated."""
        vm, epoch = order.vm, order.epoch
        barring, _ = self.core.inventory.epochs.reserve_epochs(vm)
        while True:
            try:
                reply = await self.arrays.hand_over(vm, epoch, barring)
            except FusionError:  # it may have been granted, and is granted again then
                await self.core.clock.sleep(self.core.interval_s)
                continue
            if reply.granted:
                why = (
                    f"host {order.place.name} was lost before the VM's memory was saved to the "
                    "array"
                )
                return _Outcome(_End.LOST, barring, why)
            if reply.epoch == order.epoch_after:
                return _Outcome(_End.IN_IMAGE, reply.epoch)
            epoch = reply.epoch  # the host had taken it back

    async def _wake_outcome(self, order: ImageOrder) -> _Outcome:
        """Return the outcome of a wake, from its host or, if that is gone, from the array.

        The array may have given the VM to the host of an earlier wake, which had been judged dead.
        Then the order ends there, and the guest keeps its memory.
        """
        reason = f"host {order.place.name} was lost before it had loaded the VM"
        while not order.host_lost:
            progress = await self._follow(order)
            if progress is None:
                if order in self._losses and await self._owners.try_epoch(order.vm) != order.epoch:
                    break
                await self.core.clock.sleep(self.core.interval_s)
            elif progress.outcome == pb.IMAGE_ORDER_OUTCOME_DONE:
                return _Outcome(_End.ON_HOST, order.epoch_after)
            elif progress.outcome == pb.IMAGE_ORDER_OUTCOME_FAILED:
                reason = typed_reason(progress.reason, progress.lacks_room)
                break
        else:
            await self.core.clock.sleep(self.core.interval_s)  # its last request may be under way
        epoch = await self._owners.epoch(order.vm)
        if epoch == order.epoch:
            return _Outcome(_End.IN_IMAGE, order.epoch, reason)
        earlier = self.orders.wake_to(order.vm, epoch)
        if earlier is not None and earlier is not order:
            await self.core.clock.sleep(self.core.interval_s)  # its host may only now report again
            if not earlier.host_lost:
                order.host, order.incarnation = earlier.host, earlier.incarnation
                return _Outcome(_End.ON_HOST, epoch)
        return _Outcome(
            _End.LOST, order.epoch_after, f"{reason}; its image had been handed to a host"
        )

    async def _follow(self, order: ImageOrder) -> pb.ImageOrderProgress | None:
        """Return the progress of an order, ``None`` if its host does not answer.

        An order that the host does not have has failed: it never began.
        """
        if not order.place.reachable:
            return None
        if order.task.mode == CANCELLING:
            with suppress(FusionError):  # too late, or lost again
                await self.agents.cancel(order)
        try:
            progress = await self.agents.follow(order)
        except NotFound:
            why = f"host {order.place.name} didn't start the operation"
            return pb.ImageOrderProgress(outcome=pb.IMAGE_ORDER_OUTCOME_FAILED, reason=why)
        except AgentUnavailable:
            return None
        if progress.deciding:
            self.core.tasks.lock(order.task)
        if progress.total_bytes:
            self.core.tasks.progress(order.task, progress.done_bytes / progress.total_bytes)
        under_way = progress.outcome == pb.IMAGE_ORDER_OUTCOME_UNSPECIFIED
        if under_way and order.vm.state is VmState.UNKNOWN:  # its host was silent
            state = VmState.RESUMING if order.wakes else VmState.HIBERNATING
            self.core.operations.observe(order.vm, state)
        return progress

    # The outcome

    async def _apply(self, order: ImageOrder, operation: VmOperation, outcome: _Outcome) -> None:
        """Apply an outcome, with all consequences in one transaction."""
        vm, host = order.vm, order.place
        loss = self._losses.pop(order, None) or Loss(
            FailoverCause.HALTED, self.core.inventory.last_seen_s(host)
        )
        vm.being_fenced = False
        with self.core.store.transaction():
            match outcome.end:
                case _End.IN_IMAGE:
                    self._put_in_image(order, outcome)
                case _End.ON_HOST:
                    self._put_on_host(order, outcome)
                case _End.LOST:
                    if order.wakes:
                        self.core.inventory.vm_states.wake(vm, host, outcome.epoch)
                    self._fail(order, outcome.reason)
                    self.core.operations.end(operation)
                    self.availability.fail_over(host, loss.cause, loss.last_seen_s, [vm])
        if outcome.end is _End.ON_HOST:
            await self._owners.accept_reports(host, operation)
        else:
            self.core.operations.end(operation)
            self.copies.discard(host)

    def _put_in_image(self, order: ImageOrder, outcome: _Outcome) -> None:
        vm, host = order.vm, order.place
        if order.wakes:
            self.core.inventory.vm_states.set_state(vm, VmState.HIBERNATED)
            self._fail(order, outcome.reason)
            return
        self.core.inventory.vm_states.hibernate(vm, outcome.epoch)
        self.copies.mark(host, vm)  # reports that are under way may still have it
        self.orders.end(order, HIBERNATED)
        self.core.tasks.succeed(order.task)
        self._emit(order, Severity.INFO, f"VM {vm.title} hibernated; it was on {host.name}")

    def _put_on_host(self, order: ImageOrder, outcome: _Outcome) -> None:
        vm, host = order.vm, order.place
        if order.wakes:
            self.core.inventory.vm_states.wake(vm, host, outcome.epoch)
            self.orders.end(order, AWAKE)
            self.core.tasks.succeed(order.task)
            self._emit(order, Severity.INFO, f"VM {vm.title} woke up on {host.name}")
        else:
            if outcome.epoch != vm.epoch:
                self.core.inventory.assignments.hand_over(vm, host, outcome.epoch)
            self._fail(order, outcome.reason)
        self.core.operations.observe(vm, VmState.RUNNING if host.reachable else VmState.UNKNOWN)

    def _fail(self, order: ImageOrder, reason: str) -> None:
        """End an order that did not succeed, or was cancelled."""
        title, did = order.vm.title, "wake" if order.wakes else "hibernate"
        if order.vm.awaits_resume:  # no host has failed
            reason = "the datacenter stopped before the operation finished"
        if order.task.mode == CANCELLING:
            self.orders.end(order, CANCELLED)
            self.core.tasks.end_cancelled(order.task)
            self._emit(order, Severity.INFO, f"VM {title} did not {did}: the task was cancelled")
        else:
            self.orders.end(order, FAILED, reason)
            self.core.tasks.fail(order.task, reason)
            self._emit(order, Severity.ERROR, f"VM {title} did not {did}: {reason}")

    def _emit(self, order: ImageOrder, severity: Severity, message: str) -> None:
        """Record an event, unless those about the group of the VM report the order."""
        if order.cause.planned:
            return
        kind, task = order.task.kind, order.task
        self.core.events.emit_about(order.vm, severity, kind, message, host=order.host, task=task)


def _action(order: ImageOrder) -> VmAction:
    return VmAction.WAKE if order.wakes else VmAction.HIBERNATE
