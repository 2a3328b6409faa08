"""Arrival of a VM on a host: from the offer until it runs here, or its copy is dropped."""

from __future__ import annotations

import asyncio
import math
from typing import Any

import grpc

from cluster.roles.agent.migration.arrival import Arrival, request_offered, resume
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.framing import Data
from cluster.roles.agent.migration.handover import GuestState, origin_of
from cluster.roles.agent.migration.pages import PageReader
from cluster.roles.agent.migration.stream import ACKNOWLEDGED
from cluster.roles.agent.migration.timeouts import SharedTimeout
from cluster.roles.agent.vms.starter import parse_vm_number, parse_vm_spec
from cluster.roles.agent.vms.volume_opening import WantedVm
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.runtime.interruption import Interruption
from cluster.runtime.log import Logger
from cluster.runtime.quiet import SkipConditions
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.vms.states import vm_id

log = Logger(__name__)


class IncomingMigration:
    """One migration at its destination.

    Until ``final`` it ends with the call of its source, and its copy is dropped. From then on a
    task of the agent completes it, whether or not the source still waits.
    """

    def __init__(self, begin: pb.Begin, context: MigrationContext) -> None:
        """Raises ``InvalidInput`` if ``begin`` is invalid."""
        self.migration = begin.migration
        self.host = begin.destination
        self.source = begin.source
        self.vm = parse_vm_number(begin.vm)
        self.epoch = begin.epoch_there
        self.deciding: asyncio.Task[float | FusionError | None] | None = None
        self._begin = begin
        self._spec = parse_vm_spec(begin.vm, begin.spec)
        if not self._spec.volumes:
            raise InvalidInput(f"VM {begin.vm} has no volumes, so no array can hand it over")
        self._context = context
        self._clock = context.clock
        self._ingress = context.links.ingress[self.host]
        self._silence_limit_s = max(context.silence_s, begin.patience_s)
        self._timeout = SharedTimeout(context.clock)
        self._interruption = Interruption()
        self._reader = PageReader(begin.seed, self._spec.memory, self._spec.memory_bytes)

    def reserve_room(self) -> None:
        """Reserve memory and processors for the VM. Raises ``Refused`` if there are not enough."""
        host_group, begin = self._context.host_group, self._begin
        incarnation = host_group.incarnation(self.host)
        if incarnation != begin.destination_incarnation:
            raise Refused(
                f"host {self.host} is now at incarnation {incarnation}; the migration was for "
                f"{begin.destination_incarnation}"
            )
        for array in self._spec.arrays:
            if array not in self._context.surroundings.arrays:
                raise Refused(
                    f"host {self.host} is not connected to storage {array}, where the VM has a "
                    "volume"
                )
        with host_group.change() as fleet:
            fleet.migrations.expect(self.host, self.vm, self._spec)

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        self._timeout.add_skip_conditions(conditions)
        if self.deciding is not None:
            conditions.busy_with("a migration is being handed over")

    def drop(self, why: FusionError) -> None:
        """End the migration from outside, in any phase."""
        if self.deciding is None:
            self._interruption.interrupt(why)
        else:
            self.deciding.cancel()

    async def run(self, call: Any) -> None:
        """Receive the VM over ``call``, after ``reserve_room``. Raises ``FusionError``."""
        try:
            with self._interruption:
                bytes_s = self._context.links.bytes_s[self.host]
                accepted = pb.Accepted(bytes_s=0.0 if math.isinf(bytes_s) else bytes_s)
                await call.write(pb.Incoming(accepted=accepted))
                final = await self._receive_pages(call)
                guest = self._check_memory(final)
        except BaseException:
            self._release_room()
            raise
        finally:
            self._timeout.close()
        self.deciding = self._context.background.start(
            f"taking over VM {self._begin.vm}",
            self._take_over(guest, final),
            host=self.host,
        )
        outcome = await self._decision(self.deciding)
        await call.write(pb.Incoming(resumed=pb.Resumed(after_final_s=outcome)))

    async def _receive_pages(self, call: Any) -> pb.Final:
        """Receive pages until the guest is paused and all its pages were sent."""
        reader, acknowledged = self._reader, 0
        acknowledged_s, limit_s = self._clock.now(), self._context.silence_s / 4
        while True:
            message, ended = await self._read(call), False
            if isinstance(message, Data):
                reader.compare(message)
            elif reader.awaits_data:
                raise InvalidInput("a migration continued without its page data")
            else:
                match message.WhichOneof("what"):
                    case "pages":
                        await self._ingress.carry(self.migration, message.pages.wire_bytes)
                        reader.read(message.pages)
                    case "round_end":
                        ended = True
                    case "final":
                        return message.final
                    case other:
                        raise InvalidInput(
                            f"unexpected message in a migration: {other or 'nothing'}"
                        )
            late = self._clock.now() - acknowledged_s > limit_s  # the source waits
            new_messages = reader.messages - acknowledged
            if (new_messages > 0) if ended else (late or new_messages == ACKNOWLEDGED):
                acknowledged, acknowledged_s = reader.messages, self._clock.now()
                answer = pb.Taken(messages=acknowledged, checked_pages=reader.checked_pages)
                await call.write(pb.Incoming(taken=answer))

    async def _read(self, call: Any) -> pb.Outgoing | Data:
        limit_s = self._silence_limit_s
        try:
            with self._timeout.limit(limit_s):
                message = await call.read()
        except TimeoutError:
            raise Refused(
                f"the migration network carried nothing from {self.source} for {limit_s:g} s"
            ) from None
        if message is grpc.aio.EOF:
            raise Refused(f"host {self.source} aborted the migration before the handover")
        received: pb.Outgoing | Data = message
        return received

    def _check_memory(self, final: pb.Final) -> GuestState:
        """Return the guest's state. Raises ``Refused`` if its memory differs from the source's."""
        ram = self._reader.ram
        if not (self._spec.container or (ram.complete and ram.digest() == final.memory_digest)):
            raise Refused(
                f"the memory received for VM {self._begin.vm} doesn't match the original on host "
                f"{self.source}"
            )
        return GuestState.unpacked(final.guest)

    async def _decision(self, deciding: asyncio.Task[float | FusionError | None]) -> float:
        try:
            outcome = await asyncio.shield(deciding)
        except asyncio.CancelledError:
            if deciding.cancelled():
                raise FusionError(f"host {self.host} dropped VM {self._begin.vm}") from None
            raise
        if outcome is None:
            raise FusionError(f"host {self.host} failed to take over VM {self._begin.vm}")
        if isinstance(outcome, FusionError):
            raise outcome.with_traceback(None)
        return outcome

    # The hand-over

    async def _take_over(self, guest: GuestState, final: pb.Final) -> float | FusionError:
        """Return the time until the VM ran here, or the reason why it does not."""
        began_s = self._clock.now()
        try:
            until_s = await self._hand_over()  # the instant of commitment
            await self._resume(guest, final, until_s)
        except FusionError as refusal:
            log.warning("VM not taken over", migration=self.migration, reason=str(refusal))
            return refusal
        finally:
            self._release_room()
        return self._clock.now() - began_s

    async def _hand_over(self) -> float:
        """Request the VM from its home array; return the end of the lease on it.

        Raises ``Refused`` if the VM has another owner by then.
        """
        home = self._spec.volumes[0].array
        return await request_offered(
            self._begin, home, self._context, "the migration is no longer valid"
        )

    async def _resume(self, guest: GuestState, final: pb.Final, until_s: float) -> None:
        """Resume the VM here with the state of its guest, and with its ports."""
        begin = self._begin
        arrival = Arrival(
            host=self.host,
            incarnation=begin.destination_incarnation,
            wanted=WantedVm(self.vm, self.epoch, self._spec),
            seed=begin.seed,
            guest=guest,
            ram=None if self._spec.container else self._reader.ram,
            ports=final.ports,
            origin=self.migration,
            memory_origin=origin_of(final),
            faulty_for_s=final.faulty_for_s,
            disk_waited_s=final.disk_waited_s,
        )
        await resume(arrival, until_s, self._context)
        log.info("VM taken over", migration=self.migration, vm=vm_id(self.vm), host=self.host)

    def _release_room(self) -> None:
        with self._context.host_group.change() as fleet:
            fleet.migrations.drop_expected(self.host, self.vm)
