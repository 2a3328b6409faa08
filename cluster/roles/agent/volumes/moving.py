"""Move of a volume at the host of its VM: from the first block until the home array has decided."""

from __future__ import annotations

import math
from contextlib import suppress
from dataclasses import replace

import grpc

from cluster.roles.agent.hibernation.progress import OrderProgress
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.handover import RETRY_GAP, request_hand_over
from cluster.roles.agent.vms.vm_copy import NOT_FROZEN, FreezeCause, VmCopy
from cluster.roles.agent.vms.volume_opening import OpenedVolumes, WantedVm
from cluster.roles.agent.volumes.copying import VolumeCopier
from cluster.rpc.convert import volume_from_message
from cluster.rpc.v1 import storage_pb2
from cluster.rpc.v1 import volume_moves_pb2 as pb
from cluster.rpc.v1.volume_moves_pb2_grpc import ArrayMovesStub
from cluster.runtime.interruption import Interruption
from cluster.runtime.log import Logger
from cluster.runtime.network import Stubs
from fusion.errors import FusionError, NotFound, Refused
from fusion.spec import VolumeSpec, indexed
from fusion.vms.states import VmState

log = Logger(__name__)

#: Share of a pause in which the rest has to be copied. The other is for the hand-over, and for the
#: interval of clients.
COPYING_SHARE = 0.5
#: Most pauses of a guest; most rounds before each; and most copies of the whole volume.
PAUSES, ROUNDS, BEGINNINGS = 20, 200, 3


class VolumeMove:
    """One move. The guest runs during all rounds but the last.

    Once the host has asked for the new epoch, the guest stays paused until the home array has
    granted that or the epoch back: until then nobody can tell where its writes belong.
    """

    state_after_cancel = VmState.RUNNING

    def __init__(
        self,
        request: pb.MoveRunningVolumeRequest,
        copy: VmCopy,
        *,
        context: MigrationContext,
        arrays: Stubs[ArrayMovesStub],
    ) -> None:
        self.order, self.host = request.order, copy.host
        self.progress = OrderProgress()
        self._request = request
        self._copy = copy
        self._context = context
        self._home = copy.volumes[0].array
        self._target = volume_from_message(request.volume)
        self._copier = VolumeCopier(
            copy,
            request.index,
            self._target,
            context=context,
            arrays=arrays,
            progress=self.progress,
        )
        self._interruption = Interruption()
        self._paused_s: float | None = None
        self._target_until_s = -math.inf  # end of the lease on the new array

    def cancel(self) -> None:
        """Leave the volume where it is. Raises ``Refused`` if the array decides already."""
        if self.progress.deciding:
            raise Refused(f"it is too late to stop the volume move for {self._copy}")
        self._interruption.interrupt(Refused("it was cancelled"))

    async def run(self) -> None:
        """Move the volume; the outcome is in ``progress``."""
        try:
            with self._interruption:
                await self._copy_until_paused()
        except Exception as error:  # no epoch was asked for, so nothing has changed
            self._go_on()
            self.progress.fail(self._request.epoch, self._reason(error))
            return
        self.progress.deciding = True
        try:
            await self._decide()
        except Exception as error:  # the guest must not write anywhere; the VRM asks the array
            why = self._reason(error)
            self._context.copies.discard([self._copy], why)
            self.progress.fail(0, why)

    async def _decide(self) -> None:
        """Have the home array decide, and let the guest go on where its volume is then."""
        reply = await self._hand_over()
        if reply.epoch == self._request.epoch_moved:
            await self._continue_at(reply.epoch, self._moved_volumes())
            log.info("volume moved", vm=str(self._copy), array=self._target.array)
            self.progress.succeed(reply.epoch)
        elif reply.epoch == self._request.epoch_back:
            await self._continue_at(reply.epoch, self._copy.volumes)
            self.progress.fail(reply.epoch, f"storage {self._home} did not decide in time")
        else:
            why = f"storage {self._home} has it at epoch {reply.epoch}"
            self._context.copies.discard([self._copy], why)
            self.progress.fail(reply.epoch, why)

    def _reason(self, error: Exception) -> str:
        if isinstance(error, FusionError):
            return str(error)
        what = f"volume move for {self._copy}"
        report = self._context.background.report_failure
        return str(report(what, error, host=self.host, vm=self._copy.vm))

    # The copy

    async def _copy_until_paused(self) -> None:
        """Return with the guest paused, and all its blocks at the new place."""
        for _ in range(BEGINNINGS):
            try:
                await self._copier.copy_all()
                await self._catch_up()
                return
            except NotFound as lost:  # the old array was restarted
                self._go_on()
                reason = str(lost)
        raise Refused(reason)

    async def _catch_up(self) -> None:
        """Copy changes in rounds, until the rest fits into a pause."""
        for _ in range(PAUSES):
            obstacle = await self._prepare_pause() or await self._copy_rest()
            if not obstacle:
                return
            self._go_on()
            await self._context.clock.sleep(self._context.interval_s)
        raise Refused(obstacle)

    async def _prepare_pause(self) -> str:
        """Leave little to copy, and try all arrays; return why a pause is of no use now, if so."""
        clock, copy = self._context.clock, self._copy
        opened = await self._open(self._request.epoch, (*copy.volumes, self._target))
        if opened.refused:
            return opened.refused[copy.vm]
        self._target_until_s = opened.until_s[copy.vm][self._target.array]
        for _ in range(ROUNDS):
            began_s = clock.now()
            if await self._copier.copy_changes():
                slow = clock.now() - began_s > self._request.pause_s
                return self._too_slow() if slow else ""
        return f"{copy} is writing faster than its volume can be copied"

    async def _copy_rest(self) -> str:
        """Pause the guest and copy the rest; return why that did not succeed, if so."""
        context, copy = self._context, self._copy
        state = self._state()
        if copy.causes is not FreezeCause.SPACE and (
            copy.causes is not NOT_FROZEN or state is not VmState.RUNNING
        ):
            return f"{copy} is {state}"
        context.copies.pause_for_move(copy)
        self._paused_s = context.clock.now()
        limit_s = COPYING_SHARE * self._request.pause_s
        try:
            async with context.clock.timeout(limit_s):
                await self._drain()
                while not await self._copier.copy_changes():
                    pass
        except TimeoutError:
            return self._too_slow()
        # The process may have been suspended.
        return self._too_slow() if context.clock.now() > self._paused_s + limit_s else ""

    async def _drain(self) -> None:
        """Wait for the writes of the paused guest.

        One whose answer did not come stays in its memory, and is repeated at the new place.
        """
        await self._context.ledgers.writer.wait_for_writes(self.host, self._copy.vm)

    def _too_slow(self) -> str:
        return (
            f"the remaining blocks can't be copied within a {1000 * self._request.pause_s:g} ms "
            "pause"
        )

    # The decision

    async def _hand_over(self) -> storage_pb2.HandOverReply:
        """Ask the home array for the new epoch, and for the epoch back if it does not answer."""
        context = self._context
        request = storage_pb2.HandOverRequest(
            host=self.host,
            incarnation=self._request.command.incarnation,
            vm_number=self._copy.vm,
            from_epoch=self._request.epoch,
            to_epoch=self._request.epoch_moved,
        )
        limit_s = (1 - COPYING_SHARE) * self._request.pause_s
        reply: storage_pb2.HandOverReply
        try:
            reply = await context.arrays[self._home].HandOver(request, timeout=limit_s)
        except grpc.aio.AioRpcError:
            reply = await self._ask_back(request)
        return reply

    async def _ask_back(self, asked: storage_pb2.HandOverRequest) -> storage_pb2.HandOverReply:
        """Give up. The answer has the new epoch if the request for that arrived first."""
        context, request = self._context, storage_pb2.HandOverRequest()
        request.CopyFrom(asked)
        request.to_epoch = self._request.epoch_back
        reply, _ = await request_hand_over(
            context.arrays,
            self._home,
            request,
            time_limit_s=context.surroundings.renewal_s,
            clock=context.clock,
        )
        return reply

    def _moved_volumes(self) -> tuple[VolumeSpec, ...]:
        return tuple(
            replace(self._target, index=volume.index) if index == self._request.index else volume
            for index, volume in indexed(self._copy.volumes)
        )

    async def _continue_at(self, epoch: int, volumes: tuple[VolumeSpec, ...]) -> None:
        """Let the guest go on with ``volumes``, once their arrays have its new epoch.

        After the length of a lease it is frozen instead, until the silent ones renew that.
        """
        context, copy = self._context, self._copy
        with suppress(Refused):  # it is gone
            self._switch(epoch, volumes)
            until_s = context.clock.now() + context.surroundings.lease_s
            while True:
                opened = await self._open(epoch, volumes)
                for array, lease_until_s in opened.until_s[copy.vm].items():
                    context.copies.reclaim(copy, epoch, array, lease_until_s)
                # An array that bars the epoch does so at the next renewal too.
                if not opened.silent or context.clock.now() >= until_s:
                    break
                await context.clock.sleep(RETRY_GAP * context.surroundings.renewal_s)
            if opened.refused and not opened.silent:
                context.copies.discard([copy], opened.refused[copy.vm])
        self._go_on()

    def _switch(self, epoch: int, volumes: tuple[VolumeSpec, ...]) -> None:
        """Give the paused guest its epoch and volumes. Raises ``Refused`` if it is gone."""
        context, copy, array = self._context, self._copy, self._target.array
        self._state()
        copy.epoch = epoch
        leases = {} if array in copy.until_s else {array: self._target_until_s}
        with context.host_group.change() as fleet:
            fleet.set_volumes(self.host, copy.vm, volumes)
            context.copies.set_volumes(copy, volumes, leases)
        index = self._request.index
        context.ledgers.memories.resize(self.host, copy.vm, index, dict(indexed(volumes))[index])

    # The guest

    def _state(self) -> VmState:
        """Return the state of the VM. Raises ``Refused`` if it has stopped, or is gone."""
        copy = self._copy
        if copy not in self._context.copies.active():
            raise Refused(f"{copy} is no longer running on host {self.host}")
        return self._context.host_group.guest(self.host, copy.vm)[0]

    async def _open(self, epoch: int, volumes: tuple[VolumeSpec, ...]) -> OpenedVolumes:
        """Open the VM on the arrays of ``volumes``. Raises ``Refused`` if it is gone."""
        self._state()
        with self._context.host_group.change() as fleet:
            spec = replace(fleet.spec(self.host, self._copy.vm), volumes=volumes)
        wanted = [WantedVm(self._copy.vm, epoch, spec)]
        return await self._context.opener.open(self.host, self._request.command.incarnation, wanted)

    def _go_on(self) -> None:
        """End the pause of the guest, if there is one. It stays frozen without a lease."""
        context, copy = self._context, self._copy
        if self._paused_s is None:
            return
        paused_s, self._paused_s = context.clock.now() - self._paused_s, None
        self.progress.paused_s = max(self.progress.paused_s, paused_s)
        context.renewals.freeze_expired(context.clock.now())
        if not context.copies.has(copy):
            return
        context.copies.unfreeze([copy], FreezeCause.HAND_OVER, "its volume was copied")
        with context.host_group.change() as fleet:
            fleet.snapshots.end(self.host, copy.vm)
        context.renewals.recheck()
        if FreezeCause.SPACE in copy.causes:
            context.ledgers.writer.retry_full_datastores(self._target.array, ())
