"""Pair at its standby: a copy of the guest that follows its primary, or continues in its place."""

from __future__ import annotations

import asyncio
import math
from dataclasses import replace
from typing import Any

import grpc

from cluster.roles.agent.fault_tolerance.context import (
    ACTIVATION_S,
    PairState,
    reaches_arrays,
)
from cluster.roles.agent.fault_tolerance.volumes import open_volumes, replay_writes
from cluster.roles.agent.migration.arrival import Arrival, request_offered, resume
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.framing import Data
from cluster.roles.agent.migration.handover import GuestState, origin_of
from cluster.roles.agent.migration.pages import PageReader
from cluster.roles.agent.migration.stream import ACKNOWLEDGED
from cluster.roles.agent.vms.starter import parse_vm_number, parse_vm_spec
from cluster.roles.agent.vms.volume_opening import WantedVm
from cluster.rpc.v1 import agent_pb2
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.runtime.interruption import Interruption
from cluster.runtime.log import Logger
from fusion.availability.fault_tolerance.primary import Phase
from fusion.availability.fault_tolerance.silence import CHECKS_PER_TIMEOUT, Silence
from fusion.availability.fault_tolerance.standby import StandbyStateMachine
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.hosts.memory.ram import ReceivedRam

log = Logger(__name__)


class Standby:
    """One pair at its standby.

    Its copy is the last checkpoint that it acknowledged. It outlives the call of the primary, until
    that releases it. Once the standby has requested the VM, only the home array decides.
    """

    def __init__(self, begin: pb.Begin, context: MigrationContext) -> None:
        """Raises ``InvalidInput`` if ``begin`` is invalid."""
        self.pair = begin.migration
        self.host = begin.destination
        self.primary = begin.source
        self.vm = parse_vm_number(begin.vm)
        self.epoch = begin.epoch_there
        self.state = PairState()
        timeout_s = begin.timeout_s or math.inf
        self.silence = Silence(timeout_s, timeout_s / CHECKS_PER_TIMEOUT, context.clock.now())
        self._begin = begin
        self.spec = parse_vm_spec(begin.vm, begin.spec)
        if not self.spec.volumes:
            raise InvalidInput(
                f"VM {begin.vm} has no volumes, so no array can decide which host owns it"
            )
        self._course = StandbyStateMachine()
        self._context = context
        self._clock = context.clock
        self._reader = PageReader(begin.seed, self.spec.memory, self.spec.memory_bytes)
        self._ram: ReceivedRam | None = None  # of the last complete checkpoint, as is ``_last``
        self._last = pb.Final()
        self._last_s = 0.0  # arrival of that checkpoint
        self._interruption = Interruption()
        self._taking_over: asyncio.Task[None] | None = None
        self._outage_s = self._resumed_s = 0.0
        self._primary_lacks_storage = False

    def takeover(self) -> agent_pb2.PairTakeover | None:
        """Return the time for which nobody ran the VM, if it is here by now."""
        if self.state.phase is not Phase.ALONE:
            return None
        ago_s = self._clock.now() - self._resumed_s
        return agent_pb2.PairTakeover(
            lasted_s=self._outage_s,
            ago_s=ago_s,
            requested=self._course.requested,
            lacks_storage=self._primary_lacks_storage,
        )

    @property
    def is_taking_over(self) -> bool:
        return self._taking_over is not None

    @property
    def memory_bytes(self) -> int:
        """Memory that is reserved for the VM."""
        return self.spec.counted_bytes

    def reserve_room(self) -> None:
        """Reserve memory and processors for the VM. Raises ``Refused`` if there are not enough."""
        host_group, begin = self._context.host_group, self._begin
        incarnation = host_group.incarnation(self.host)
        if incarnation != begin.destination_incarnation:
            raise Refused(
                f"host {self.host} is now at incarnation {incarnation}; the pair was for "
                f"{begin.destination_incarnation}"
            )
        with host_group.change() as fleet:
            fleet.migrations.expect(self.host, self.vm, self.spec)

    def end(self, why: str) -> None:
        """End the pair from outside, at any time."""
        if self._taking_over is not None:
            self._taking_over.cancel()
        self._drop(why)
        self._interruption.interrupt(Refused(why))

    def _drop(self, why: str) -> None:
        """Drop the copy, unless this host has the VM by now."""
        if self.state.phase.ended:
            return
        self._release_room()
        self.state.change(Phase.LOST, 0, why)
        log.info("standby dropped", pair=self.pair, vm=self._begin.vm, host=self.host, reason=why)

    def _release_room(self) -> None:
        with self._context.host_group.change() as fleet:
            fleet.migrations.drop_expected(self.host, self.vm)

    # Following the primary

    async def follow(self, call: Any) -> None:
        """Receive pages and checkpoints until ``call`` ends. Raises ``FusionError``."""
        bytes_s = self._context.links.bytes_s[self.host]
        accepted = pb.Accepted(bytes_s=0.0 if math.isinf(bytes_s) else bytes_s)
        try:
            with self._interruption:
                await call.write(pb.Incoming(accepted=accepted))
                await self._receive(call)
        finally:
            if not self._course.complete:
                self._drop(f"host {self.primary} aborted the initial copy")
        if self._course.requested:
            await self.state.wait_until_ended()
            if self.state.phase is Phase.ALONE:
                await call.write(pb.Incoming(resumed=pb.Resumed()))

    async def _receive(self, call: Any) -> None:
        """Receive messages until the call ends, or the primary wants the standby to take over."""
        reader, acknowledged, ingress = self._reader, 0, self._context.links.ingress[self.host]
        acknowledged_s, limit_s = self._clock.now(), self._context.silence_s / 4
        while True:
            message, least = await call.read(), ACKNOWLEDGED
            if message is grpc.aio.EOF:
                return
            self.silence.hear(self._clock.now())
            if isinstance(message, Data):
                reader.compare(message)
            elif message.HasField("pages"):
                await ingress.carry(self.pair, message.pages.wire_bytes)
                reader.read(message.pages)
            elif message.HasField("round_end"):
                least = 1
            elif not message.HasField("checkpoint"):
                self._end_by(message)
                return
            elif self._apply(message.checkpoint):
                acknowledged, acknowledged_s = reader.messages, self._clock.now()
                await call.write(pb.Incoming(checkpoint=message.checkpoint.number))
            else:
                return
            if self._clock.now() - acknowledged_s > limit_s:  # the primary waits
                least = 1
            if reader.messages - acknowledged >= least:
                acknowledged, acknowledged_s = reader.messages, self._clock.now()
                answer = pb.Taken(messages=acknowledged, checked_pages=reader.checked_pages)
                await call.write(pb.Incoming(taken=answer))

    def _end_by(self, message: pb.Outgoing) -> None:
        """Take over, or drop the copy, as the last ``message`` of the primary requests."""
        match message.WhichOneof("what"):
            case "take_over":
                self._course.requested = True
                self._primary_lacks_storage = message.take_over.lacks_storage
                self.check()
            case "release":
                # A primary that has lost the VM also sends this, so only the array can decide.
                if not self._course.asked:
                    self._drop("the pair has ended")
            case other:
                raise InvalidInput(f"unexpected message for a pair: {other or 'nothing'}")

    def _apply(self, checkpoint: pb.Checkpoint) -> bool:
        """Replace the copy by ``checkpoint`` if that is complete; return whether it was."""
        ram, state = self._reader.ram, checkpoint.state
        whole = (
            ram.complete
            and not self._reader.awaits_data
            and self._reader.messages == checkpoint.messages
            and ram.digest() == state.memory_digest
        )
        if not self._course.receive(checkpoint.number, whole=whole):
            return False
        self._ram, self._last = ram.copy(), state
        self._last_s = self._clock.now()
        if self.state.phase is Phase.COPYING:
            self.state.change(Phase.PROTECTED, 0)
        return True

    # Taking over

    def check(self) -> None:
        """Request the VM if its primary is silent, or wants that; called regularly."""
        silent = self.silence.check(self._clock.now())
        if self.state.phase.ended or self._taking_over is not None:
            return
        if silent and not self._course.complete:
            self.end(f"host {self.primary} stopped responding during the initial copy")
        elif silent or self._course.requested:
            why = "its host is not responding" if silent else "its host requested it"
            self._taking_over = self._context.background.start(
                f"taking over VM {self._begin.vm}", self._take_over(why), host=self.host
            )

    async def _take_over(self, why: str) -> None:
        """Continue the VM here, if all arrays answer, and its home array agrees."""
        answered = await reaches_arrays(self._context, self.vm, self.spec)
        silent = self.silence.check(self._clock.now())
        if not self._course.may_ask(silent=silent, reaches_arrays=answered):
            self._course.requested, self._taking_over = False, None
            return
        self._course.asked = True
        self.state.change(Phase.CHANGING, 0)
        try:
            until_s = await self._request()
            await self._resume(until_s)
        except FusionError as refusal:
            self._drop(str(refusal))
            return
        self._release_room()
        self._resumed_s = self._clock.now()
        self._outage_s = self.silence.lasts_s(self._resumed_s)
        self.state.change(Phase.ALONE, self.epoch, why)
        log.warning("standby took over", pair=self.pair, vm=self._begin.vm, host=self.host, why=why)

    async def _request(self) -> float:
        """Request the VM from its home array; return the end of the lease on it.

        Raises ``Refused`` if the VM has another owner by then.
        """
        home = self.spec.volumes[0].array
        return await request_offered(self._begin, home, self._context, "it is running elsewhere")

    async def _resume(self, until_s: float) -> None:
        """Resume the guest, once its volumes have everything that it had written."""
        begin, context = self._begin, self._context
        assert self._ram is not None, "only a standby with a checkpoint requests the VM"
        wanted = WantedVm(self.vm, self.epoch, self.spec)
        incarnation = begin.destination_incarnation
        await open_volumes(context, self.host, incarnation, wanted)
        guest = GuestState.unpacked(self._last.guest)
        ledger = await replay_writes(context, wanted, guest.ledger)
        age_s = self._clock.now() - self._last_s
        # A takeover needs storage too, so a wait of the guest has lasted until now.
        waited_s = self._last.disk_waited_s
        arrival = Arrival(
            host=self.host,
            incarnation=incarnation,
            wanted=wanted,
            seed=begin.seed,
            guest=replace(guest, ledger=ledger),
            ram=self._ram,
            ports=self._last.ports,
            origin=f"{self.pair}/{self._course.complete}",
            activation_s=ACTIVATION_S,
            memory_origin=origin_of(self._last),
            faulty_for_s=self._last.faulty_for_s + age_s,
            disk_waited_s=waited_s + age_s if waited_s else 0.0,
        )
        await resume(arrival, until_s, context)
