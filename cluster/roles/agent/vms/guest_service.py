"""gRPC service for clients of the guests on the hosts of a process."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable
from typing import Protocol

from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.vms.client_exchanges import ClientExchanges
from cluster.roles.agent.vms.ledgers.build import Ledgers
from cluster.roles.agent.vms.ledgers.memories import ANSWERING
from cluster.roles.agent.vms.ledgers.memory import GuestSilent
from cluster.roles.agent.vms.slow_guests import SlowGuests
from cluster.roles.agent.vms.starter import parse_vm_number
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.rpc.columns import check_lengths
from cluster.rpc.errors import unary
from cluster.rpc.v1 import service_pb2 as pb
from cluster.rpc.v1 import service_pb2_grpc
from cluster.runtime.clock import Clock
from cluster.telemetry.metrics.agent import AgentCounters, CallOutcome
from fusion.availability.services.clients import is_service_client
from fusion.errors import InvalidInput
from fusion.vms.guest.ledger import Ledger, LedgerEntry


class ClusterMember(Protocol):
    """Guest that keeps entries on the volume of its guest cluster."""

    async def append(self, entry: LedgerEntry) -> None:
        """Return once ``entry`` is on the volume."""

    async def read_volume(self) -> Ledger:
        """Return the entries on the volume."""

    async def answer_epoch(self) -> int:
        """Return the epoch at which it may answer now. Raises ``GuestSilent``."""


#: Returns a VM as a member, if the volume with a name or index is that of its guest cluster.
FindMember = Callable[[int, str], ClusterMember | None]


class GuestService(service_pb2_grpc.GuestServicer):
    """Answers for running guests whose host holds a lease; else UNAVAILABLE.

    Calls during a hand-over to another host wait until it is decided which host has the VM.
    """

    def __init__(
        self,
        *,
        ledgers: Ledgers,
        copies: VmCopies,
        switches: HostSwitches,
        exchanges: ClientExchanges,
        slow_guests: SlowGuests,
        clock: Clock,
        counters: AgentCounters,
        find_member: FindMember | None = None,
    ) -> None:
        self._find_member = find_member
        self._ledgers = ledgers
        self._copies = copies
        self._switches = switches
        self._exchanges = exchanges
        self._slow_guests = slow_guests
        self._clock = clock
        self._counters = counters

    @unary
    async def Append(self, request: pb.AppendRequest) -> pb.AppendReply:
        ledgers, vm = self._ledgers, parse_vm_number(request.vm)
        await self._pass_switch(vm, request.port)
        began_s = self._clock.now()
        try:
            if request.volume and (member := self._member(vm, request.volume)):
                return await self._append_to_cluster(vm, member, request)
            if vm in self._copies.waiting.vms and self._needs_waiting_volume(vm, request):
                raise GuestSilent(f"VM {request.vm} is waiting for a volume")
            memory = await ledgers.requests.read(vm, request.volume)
            entry = LedgerEntry(
                request.client, request.number, request.size_bytes, request.overwrites
            )
            gate = memory.copy.gate
            checkpoint = gate.next_checkpoint if gate is not None else 0
            if request.durability == pb.DURABILITY_DISK:
                await ledgers.requests.append_durably(memory, entry)
            else:
                ledgers.requests.append(memory, entry)
            delay_s = self._slow_guests.delay_s(vm, self._clock.now() - began_s)
            if delay_s > 0:
                await self._clock.sleep(delay_s)
            if gate is not None:
                await gate.pass_output(checkpoint)
            await self._exchanges.carry(vm, request.port, request.size_bytes)
            await ledgers.requests.check_may_answer(memory)
        except GuestSilent:
            self._counters.answers[CallOutcome.REFUSED] += 1
            raise
        self._counters.answers[CallOutcome.DONE] += 1
        return pb.AppendReply(epoch=memory.copy.epoch)

    def _needs_waiting_volume(self, vm: int, request: pb.AppendRequest) -> bool:
        """Return whether a request needs a waiting volume, which its write may not show."""
        writes_first = request.durability == pb.DURABILITY_DISK and not request.volume
        write_shows_it = writes_first and vm not in self._copies.waiting.beyond_first
        needs_all = request.all_volumes or is_service_client(request.client)
        return needs_all and not write_shows_it

    def _member(self, vm: int, volume: str) -> ClusterMember | None:
        return None if self._find_member is None else self._find_member(vm, volume)

    async def _append_to_cluster(
        self, vm: int, member: ClusterMember, request: pb.AppendRequest
    ) -> pb.AppendReply:
        """Answer once the entry is on the shared volume, whatever durability it asks for."""
        if request.overwrites:
            raise InvalidInput("a guest cluster can only append entries, not overwrite them")
        began_s = self._clock.now()
        await member.append(LedgerEntry(request.client, request.number, request.size_bytes))
        delay_s = self._slow_guests.delay_s(vm, self._clock.now() - began_s)
        if delay_s > 0:
            await self._clock.sleep(delay_s)
        await self._exchanges.carry(vm, request.port, request.size_bytes)
        reply = pb.AppendReply(epoch=await member.answer_epoch())
        self._counters.answers[CallOutcome.DONE] += 1
        return reply

    @unary
    async def AppendTogether(self, request: pb.AppendTogetherRequest) -> pb.AppendTogetherReply:
        vms, durability = request.vm_number[:], request.durability[:]
        columns = request.client, request.number[:], request.size_bytes[:]
        check_lengths(len(vms), durability, *columns)
        durable = [each == pb.DURABILITY_DISK for each in durability]
        entries = list(map(LedgerEntry, *columns))
        began_s = self._clock.now()
        if not self._switches.enabled:
            epochs = await self._ledgers.joint_appends.append_together(vms, entries, durable)
            delay_s = self._slow_guests.delays_s(vms, self._clock.now() - began_s)
        else:  # clients repeat the others separately, and then wait in vain
            ports = request.port[:] or [0] * len(vms)
            check_lengths(len(vms), ports)
            rows = [row for row, vm in enumerate(vms) if self._passes(vm, ports[row])]
            epochs = [0] * len(vms)
            answers = await self._ledgers.joint_appends.append_together(
                [vms[row] for row in rows],
                [entries[row] for row in rows],
                [durable[row] for row in rows],
            )
            delay_s = self._slow_guests.delays_s(vms, self._clock.now() - began_s)
            answered = [(row, epoch) for row, epoch in zip(rows, answers, strict=True) if epoch]
            delays_s = self._exchanges.delays(
                [vms[row] for row, _ in answered],
                [ports[row] for row, _ in answered],
                [request.size_bytes[row] for row, _ in answered],
            )
            if delays_s.any() and not delay_s:
                delay_s = [0.0] * len(vms)
            for (row, epoch), late_s in zip(answered, delays_s.tolist(), strict=True):
                if late_s < math.inf:
                    epochs[row] = epoch
                if 0 < late_s < math.inf:
                    delay_s[row] += late_s
        self._counters.answers[CallOutcome.DONE] += len(epochs) - epochs.count(0)
        return pb.AppendTogetherReply(epoch=epochs, delay_s=delay_s)

    @unary
    async def ReadLedger(self, request: pb.ReadLedgerRequest) -> pb.ReadLedgerReply:
        vm = parse_vm_number(request.vm)
        await self._pass_switch(vm, request.port)
        try:
            if request.volume and (member := self._member(vm, request.volume)):
                first, last = (await member.read_volume()).runs(request.client)
                return pb.ReadLedgerReply(epoch=await member.answer_epoch(), first=first, last=last)
            memory = await self._ledgers.requests.read(vm, request.volume)
            stored = None
            if request.stored:
                stored = await self._ledgers.reader.stored_runs(memory, request.client)
                await self._ledgers.requests.check_may_answer(memory)
            first, last = memory.ledger.runs(request.client) if stored is None else stored.runs
            if memory.copy.gate is not None:
                await memory.copy.gate.pass_output(memory.copy.gate.next_checkpoint)
                await self._ledgers.requests.check_may_answer(memory)
        except GuestSilent:
            self._counters.answers[CallOutcome.REFUSED] += 1
            raise
        self._counters.answers[CallOutcome.DONE] += 1
        memory_only = request.stored and stored is None
        return pb.ReadLedgerReply(
            epoch=memory.copy.epoch, first=first, last=last, memory_only=memory_only
        )

    def is_prompt(self, vm: int, epoch: int, port: int, within_s: float) -> bool:
        """Return whether a guest would answer at ``epoch``, and neither its host nor its port would
        delay that by more than ``within_s``. Simulations then spare requests.
        """
        if not self._ledgers.joint_appends.is_ready(vm, epoch):
            return False
        if self._switches.enabled and not (
            self._switches.admits(vm, port) and self._exchanges.longest_delay_s(vm) <= within_s
        ):
            return False
        return self._slow_guests.delay_s(vm, within_s) <= within_s

    def refuses(self, vm: int) -> bool:
        """Return whether a guest is here and does not run, so that its requests fail at once."""
        copy = self._copies.newest(vm)
        if copy is None or copy.changes_owner:
            return False
        state, _ = self._ledgers.memories.host_group.guest(copy.host, vm)
        return state not in ANSWERING or vm in self._copies.waiting.beyond_first

    def awaits_write(self, vm: int) -> bool:
        """Return whether a guest has entries that are not on its volumes yet."""
        copy = self._copies.newest(vm)
        return copy is not None and self._ledgers.memories.unwritten(copy.host, vm) > 0

    def longest_delay_s(self, lasting_s: float) -> float:
        """Return by how much hosts delay an answer of ``lasting_s`` of their slowest guest."""
        vms = [copy.vm for copy in self._copies.active()]
        return max(self._slow_guests.delays_s(vms, lasting_s), default=0.0)

    def read_fingerprint(self) -> object:
        """Return a value that stays equal while ``is_prompt`` stays true.

        Delays of ports and of slow guests can change at any time.
        """
        if self._switches.enabled or self._slow_guests.has_any:
            return object()
        return self._ledgers.joint_appends.read_fingerprint()

    def _passes(self, vm: int, port: int) -> bool:
        """Return whether the distributed switch lets a request reach the guest of a VM."""
        return self._copies.newest(vm) is None or self._switches.admits(vm, port)

    async def _pass_switch(self, vm: int, port: int) -> None:
        """Return if the request reaches the guest; otherwise wait until the caller gives up."""
        if self._switches.enabled and not self._passes(vm, port):
            self._exchanges.refuse(vm, port)
            await asyncio.get_running_loop().create_future()
