"""Moves of volumes of running VMs to another array, from the request to the host until the outcome.

The home array of the VM decides, by the hand-over to one of two epochs that the VRM has stored. The
VRM reads the outcome from the host or, if that is lost, from the array. Nothing else raises the
epoch there meanwhile: the task holds the VM, and fences wait.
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
from cluster.roles.vrm.volumes.move_clients import MoveArbiters, MoveHosts
from cluster.roles.vrm.volumes.move_order import MoveOrder
from cluster.rpc.v1 import agent_pb2 as pb
from cluster.runtime.interruption import Interruption
from fusion.base.reasons import typed_reason
from fusion.errors import FusionError, NotFound, Refused
from fusion.spec import VolumeSpec

#: Longest pause of a guest.
PAUSE_S = 0.15


class LiveMoveResult(NamedTuple):
    """Epoch that a move has left its VM with, and the reason if the volume stays."""

    epoch: int
    reason: str = ""


class _Fenced(FusionError):
    """The VM is being taken from its host."""


@dataclass(eq=False)
class _Undecided:
    """Move for which a host may ask the home array."""

    interruption: Interruption = field(default_factory=Interruption)
    decided: asyncio.Event = field(default_factory=asyncio.Event)


@dataclass(eq=False)
class LiveMoves:
    """Has hosts move volumes, and finds out the outcomes.

    Callers store an outcome before they await anything else.
    """

    core: Core
    _: KW_ONLY
    hosts: MoveHosts
    arbiters: MoveArbiters
    pause_s: Callable[[], float]

    def __post_init__(self) -> None:
        self._undecided: dict[Vm, _Undecided] = {}
        #: Longest pause of a guest that a host has reported.
        self.longest_pause_s = 0.0

    def reserve(self, order: MoveOrder, vm: Vm, host: Host) -> MoveOrder:
        """Return ``order`` with its host and epochs, within the transaction that stores it."""
        moved, _ = self.core.inventory.epochs.reserve_epochs(vm)
        return replace(
            order,
            host=host.name,
            incarnation=host.incarnation,
            home=vm.spec.arrays[0],
            epoch=vm.epoch,
            epoch_moved=moved,
        )

    async def settle(self, vm: Vm) -> None:
        """Return once the stored places of the volumes of ``vm``, which is to be fenced, are final.

        A fence would replace the epoch that shows where they are.
        """
        undecided = self._undecided.get(vm)
        if undecided is not None:
            undecided.interruption.interrupt(_Fenced())
            await undecided.decided.wait()

    def expect(self, vm: Vm) -> None:
        """Let fences of ``vm`` wait for ``outcome``."""
        self._undecided[vm] = _Undecided()

    async def carry_out(self, vm: Vm, task: Task, there: VolumeSpec) -> LiveMoveResult:
        """Have the host move a volume to ``there``, which is attached to ``vm`` and empty."""
        order = MoveOrder.of(task)
        if lost := self.why_lost(vm, order):
            return LiveMoveResult(order.epoch, lost)
        self.expect(vm)
        return await self.outcome(vm, task, there)

    def why_lost(self, vm: Vm, order: MoveOrder) -> str:
        """Return why the host of ``order`` can no longer begin it; empty if it can."""
        is_lost = self._is_lost(vm, order) or vm.being_fenced or vm.epoch != order.epoch
        return _lost(vm, order) if is_lost else ""

    async def outcome(self, vm: Vm, task: Task, there: VolumeSpec | None = None) -> LiveMoveResult:
        """Return the outcome of a move; with ``there``, the host has yet to be asked."""
        order, undecided = MoveOrder.of(task), self._undecided[vm]
        outcome = None
        with suppress(_Fenced), undecided.interruption:
            if there is not None:
                outcome = await self._request(vm, order, there)
            while outcome is None and not self._is_lost(vm, order):
                outcome = await self._follow(vm, task)
        if outcome is None:
            epoch = await self._ask_home(self.arbiters.give_up, vm, task)
            outcome = _outcome_at(epoch, order, _lost(vm, order))
        del self._undecided[vm]
        undecided.decided.set()
        return outcome

    async def cancel(self, vm: Vm, order: MoveOrder) -> None:
        """Request the host to give up, if it has begun. Raises ``Refused`` if it is too late."""
        if vm in self._undecided:
            with suppress(AgentUnavailable, NotFound):  # it is repeated until the outcome is known
                await self.hosts.cancel(self._host(order), vm, order)

    def _host(self, order: MoveOrder) -> Host:
        return self.core.inventory.recorded_host(order.host)

    def _is_lost(self, vm: Vm, order: MoveOrder) -> bool:
        """Return whether the copy of ``vm`` that the order is about has ended."""
        host = self._host(order)
        return vm.host is not host or host.has_lost(order.incarnation)

    async def _request(self, vm: Vm, order: MoveOrder, there: VolumeSpec) -> LiveMoveResult | None:
        """Send the order; return the outcome if the host refuses it."""
        try:
            await self.hosts.move(self._host(order), vm, order, there, self.pause_s())
        except AgentUnavailable:
            return None  # it may have begun: the next session of the host shows that
        except FusionError as refusal:
            return LiveMoveResult(order.epoch, str(refusal))
        return None

    async def _follow(self, vm: Vm, task: Task) -> LiveMoveResult | None:
        """Wait for the progress that the host reports; return the outcome if there is one."""
        order = MoveOrder.of(task)
        host = self._host(order)
        try:
            if not host.reachable:
                raise AgentUnavailable(f"host {host.name} is not reporting")
            if order.cancelled:
                with suppress(Refused):  # too late
                    await self.cancel(vm, order)
            progress = await self.hosts.follow(host, order)
        except NotFound:  # it never began, or has lost its power
            epoch = await self._ask_home(self.arbiters.epoch, vm, task)
            return _outcome_at(epoch, order, f"host {host.name} didn't start the move; try again")
        except AgentUnavailable as silence:
            self.core.tasks.set_wait_reason(task, f"waiting: {silence}")
            await self.core.clock.sleep(self.core.interval_s)
            return None
        self._publish(task, progress)
        if progress.outcome == pb.IMAGE_ORDER_OUTCOME_UNSPECIFIED:
            return None
        epoch = progress.epoch or await self._ask_home(self.arbiters.give_up, vm, task)
        return _outcome_at(epoch, order, typed_reason(progress.reason, progress.lacks_room))

    def _publish(self, task: Task, progress: pb.ImageOrderProgress) -> None:
        tasks = self.core.tasks
        tasks.set_wait_reason(task, "")
        if progress.deciding:
            tasks.lock(task)
        if progress.total_bytes:
            tasks.raise_progress(task, min(progress.done_bytes / progress.total_bytes, 0.99))
        self.longest_pause_s = max(self.longest_pause_s, progress.paused_s)

    async def _ask_home(
        self, question: Callable[[Vm, MoveOrder], Awaitable[int]], vm: Vm, task: Task
    ) -> int:
        """Return the epoch in the answer of the home array, which is asked until there is one."""
        while True:
            try:
                return await question(vm, MoveOrder.of(task))
            except FusionError as silence:
                self.core.tasks.set_wait_reason(task, f"waiting for the outcome: {silence}")
            await self.core.clock.sleep(self.core.interval_s)


def _outcome_at(epoch: int, order: MoveOrder, reason: str) -> LiveMoveResult:
    """Return what ``epoch`` stands for; ``reason`` applies if the volume stays."""
    return LiveMoveResult(epoch, "" if epoch == order.epoch_moved else reason)


def _lost(vm: Vm, order: MoveOrder) -> str:
    return f"VM {vm.title} stopped or was lost on host {order.host} before the handover"
