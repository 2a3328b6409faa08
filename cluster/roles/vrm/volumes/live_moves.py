"""Moves a running VM's volume to another array (live storage migration), and finds the outcome.

``moves`` runs the task: it creates the empty volume beforehand, and cleans up afterwards. This is
the step in between. The VM's host copies the data, pauses the guest briefly, and switches over. The
VRM has to learn whether that switch happened, even if the host dies or the VRM restarts.

Epochs make that possible. A VM's *epoch* is a number that arrays check on every write, and its
*home array* (the array of its first volume) has the authoritative value. The VRM reserves two new
epochs for a move, and the home array accepts a change to only one of them:

- ``epoch_moved``: the host has switched to the new volume.
- ``epoch_back``: the move was abandoned, and the old volume stays in use.

The host normally reports the resulting epoch. If the host is lost, the VRM asks the home array for
``epoch_back``, and the reply shows which of the two came first.

Nothing else may raise the epoch until then, because that would erase the outcome. The task's lock
on the VM keeps other operations out. *Fencing*, which raises the epoch to cut a lost host off from
the VM's disks, has to call ``settle`` first.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, field, replace
from typing import NamedTuple

from cluster.roles.vrm.agents.client import AgentUnavailable
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.move_clients import MoveHomeArrays, MoveHosts
from cluster.roles.vrm.volumes.move_order import MoveOrder
from cluster.rpc.v1 import agent_pb2 as pb
from cluster.runtime.interruption import Interruption
from fusion.base.reasons import typed_reason
from fusion.errors import FusionError, NotFound, Refused
from fusion.spec import VolumeSpec

#: Longest time for which a host may pause a guest to switch to the new volume.
PAUSE_S = 0.15

#: Highest progress that a task shows while data is still being copied.
_MOST_PROGRESS = 0.99


class LiveMoveResult(NamedTuple):
    """The VM's epoch after a move, and the reason why the move failed; empty if it succeeded."""

    epoch: int
    reason: str = ""


class _FencingWaits(FusionError):
    """The VM is about to be fenced, so the VRM stops waiting for its host."""


@dataclass(eq=False)
class _OpenMove:
    """A move that the host may be running, and whose outcome the VRM doesn't know yet."""

    #: Ends the wait for the host.
    interruption: Interruption = field(default_factory=Interruption)
    #: Set once the outcome is known.
    decided: asyncio.Event = field(default_factory=asyncio.Event)


@dataclass(eq=False)
class LiveMoves:
    """Runs the live moves of all VMs. Each move's task stores its parameters as a ``MoveOrder``.

    Callers must store a result before they await anything else, because fencing continues as soon
    as the result has been returned.
    """

    core: Core
    _: KW_ONLY
    hosts: MoveHosts
    home_arrays: MoveHomeArrays
    #: Returns ``PAUSE_S``, adjusted to the speed of emulated time.
    pause_s: Callable[[], float]

    def __post_init__(self) -> None:
        self._open_moves: dict[Vm, _OpenMove] = {}
        #: Longest guest pause that any host has reported, for a metric.
        self.longest_pause_s = 0.0

    # The steps of a move

    def reserve(self, order: MoveOrder, vm: Vm, host: Host) -> MoveOrder:
        """Return ``order`` with its host and epochs. Call it in the transaction that stores it."""
        epoch_moved, _epoch_back = self.core.inventory.epochs.reserve_epochs(vm)
        return replace(
            order,
            host=host.name,
            incarnation=host.incarnation,  # shows later whether the host has lost its VMs since
            home=vm.spec.arrays[0],
            epoch=vm.epoch,
            epoch_moved=epoch_moved,
        )

    def why_lost(self, vm: Vm, order: MoveOrder) -> str:
        """Return why the host of ``order`` can no longer begin the move; empty if it can."""
        is_lost = self._host_has_lost(vm, order) or vm.being_fenced or vm.epoch != order.epoch
        return _lost_reason(vm, order) if is_lost else ""

    async def run(self, vm: Vm, task: Task, destination: VolumeSpec) -> LiveMoveResult:
        """Have the host move the volume to ``destination``, an empty volume attached to ``vm``."""
        order = MoveOrder.of(task)
        if reason := self.why_lost(vm, order):
            return LiveMoveResult(order.epoch, reason)
        self.hold_back_fencing(vm)
        return await self.outcome(vm, task, destination)

    def hold_back_fencing(self, vm: Vm) -> None:
        """Make the fencing of ``vm`` wait until ``outcome`` has returned."""
        self._open_moves[vm] = _OpenMove()

    async def outcome(
        self, vm: Vm, task: Task, destination: VolumeSpec | None = None
    ) -> LiveMoveResult:
        """Wait for the outcome of the move. Call ``hold_back_fencing`` first.

        With a ``destination``, it first asks the host to begin. A restarted VRM passes none,
        because the host may have continued or even finished without it.
        """
        order, open_move = MoveOrder.of(task), self._open_moves[vm]
        result = None
        with suppress(_FencingWaits), open_move.interruption:
            if destination is not None:
                result = await self._ask_host_to_begin(vm, order, destination)
            while result is None and not self._host_has_lost(vm, order):
                result = await self._poll_host(vm, task)
        if result is None:  # the host won't report it any more
            epoch = await self._ask_home_array(self.home_arrays.give_up, vm, task)
            result = _result_at(epoch, order, reason_if_failed=_lost_reason(vm, order))
        del self._open_moves[vm]
        open_move.decided.set()
        return result

    # Interventions in a move

    async def cancel(self, vm: Vm, order: MoveOrder) -> None:
        """Ask the host to abandon a move that has begun. Raises ``Refused`` if it is too late."""
        if vm in self._open_moves:
            with suppress(AgentUnavailable, NotFound):  # ``_poll_host`` repeats the request
                await self.hosts.cancel(self._host(order), vm, order)

    async def settle(self, vm: Vm) -> None:
        """Force a decision on the open move of ``vm``, if any, and wait for it.

        Afterwards, the VRM's records say where the VM's volumes are, and the VM can be fenced.
        """
        open_move = self._open_moves.get(vm)
        if open_move is not None:
            open_move.interruption.interrupt(_FencingWaits())
            await open_move.decided.wait()

    # Requests to the host and the home array

    async def _ask_host_to_begin(
        self, vm: Vm, order: MoveOrder, destination: VolumeSpec
    ) -> LiveMoveResult | None:
        """Return a result if the host refuses; None if the move has begun, or may have."""
        try:
            await self.hosts.move(self._host(order), vm, order, destination, self.pause_s())
        except AgentUnavailable:
            return None  # the request may have arrived; polling shows that once the host is back
        except FusionError as refusal:
            return LiveMoveResult(order.epoch, str(refusal))
        return None

    async def _poll_host(self, vm: Vm, task: Task) -> LiveMoveResult | None:
        """Wait for the host's next progress report; return the result if the move has ended."""
        order = MoveOrder.of(task)  # read again, because an operator may have cancelled it
        host = self._host(order)
        try:
            if not host.reachable:
                raise AgentUnavailable(f"host {host.name} is not reporting")
            if order.cancelled:
                with suppress(Refused):  # the host is already switching over
                    await self.cancel(vm, order)
            progress = await self.hosts.follow(host, order)
        except NotFound:  # the host never got the request, or has lost power since
            epoch = await self._ask_home_array(self.home_arrays.epoch, vm, task)
            never_began = f"host {host.name} didn't start the move; try again"
            return _result_at(epoch, order, reason_if_failed=never_began)
        except AgentUnavailable as unavailable:
            self.core.tasks.set_wait_reason(task, f"waiting: {unavailable}")
            await self.core.clock.sleep(self.core.interval_s)
            return None
        self._show_progress(task, progress)
        is_running = progress.outcome == pb.IMAGE_ORDER_OUTCOME_UNSPECIFIED
        if is_running:
            return None
        # If the host doesn't report the epoch, the home array has to decide.
        epoch = progress.epoch or await self._ask_home_array(self.home_arrays.give_up, vm, task)
        reported_reason = typed_reason(progress.reason, progress.lacks_room)
        return _result_at(epoch, order, reason_if_failed=reported_reason)

    def _show_progress(self, task: Task, progress: pb.ImageOrderProgress) -> None:
        tasks = self.core.tasks
        tasks.set_wait_reason(task, "")
        if progress.deciding:  # the host is switching over, so the task can't be cancelled now
            tasks.lock(task)
        if progress.total_bytes:
            copied_share = progress.done_bytes / progress.total_bytes
            tasks.raise_progress(task, min(copied_share, _MOST_PROGRESS))
        self.longest_pause_s = max(self.longest_pause_s, progress.paused_s)

    async def _ask_home_array(
        self, request: Callable[[Vm, MoveOrder], Awaitable[int]], vm: Vm, task: Task
    ) -> int:
        """Repeat ``request`` until the home array responds; return the VM's epoch there."""
        while True:
            try:
                return await request(vm, MoveOrder.of(task))
            except FusionError as failure:
                self.core.tasks.set_wait_reason(task, f"waiting for the outcome: {failure}")
            await self.core.clock.sleep(self.core.interval_s)

    def _host(self, order: MoveOrder) -> Host:
        return self.core.inventory.recorded_host(order.host)

    def _host_has_lost(self, vm: Vm, order: MoveOrder) -> bool:
        """Return whether ``vm`` has stopped running on the host that got ``order``."""
        host = self._host(order)
        return vm.host is not host or host.has_lost(order.incarnation)


def _result_at(epoch: int, order: MoveOrder, reason_if_failed: str) -> LiveMoveResult:
    """Return the result of a move that has left its VM at ``epoch``."""
    has_moved = epoch == order.epoch_moved
    return LiveMoveResult(epoch, "" if has_moved else reason_if_failed)


def _lost_reason(vm: Vm, order: MoveOrder) -> str:
    return f"VM {vm.title} stopped or was lost on host {order.host} before the handover"
