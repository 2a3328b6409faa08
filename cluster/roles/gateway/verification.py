"""Comparison of the acknowledged entries of clients with those that still exist."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from dataclasses import dataclass

from cluster.roles.gateway.clients import port_of
from cluster.roles.gateway.disk_reader import DiskReader
from cluster.roles.gateway.guest_client import GuestClient, GuestUnavailable
from cluster.roles.gateway.member_calls import MemberCalls
from cluster.roles.gateway.sites import FollowedSites
from cluster.rpc.v1 import service_pb2 as pb
from cluster.runtime.clock import Clock
from fusion.spec import ClientSpec, Durability
from fusion.storage.stored_ledgers import DiskReading
from fusion.vms.guest.client_log import ByClient, Lost, Restore
from fusion.vms.guest.client_sums import ClientSums

#: Time limit of calls to guests and the VRM beside a reading of the disks. It is longer than the
#: time for which a guest waits for its array before it answers from its memory.
CALL_LIMIT_S = 6.0


@dataclass(frozen=True, slots=True)
class ClientCheck:
    """Client number ``row`` with its requests, and the ``result`` that gets its losses.

    Its first ``unverified`` entries count as present.
    """

    spec: ClientSpec
    row: int
    sums: ClientSums
    attempts: ByClient
    unverified: int
    result: pb.ReadClientsReply.Client

    def compare(
        self, first: Sequence[int], last: Sequence[int], restores: Sequence[Restore] = ()
    ) -> Lost:
        """Return the acknowledged entries that are in none of these runs."""
        if self.unverified:
            first = [1, *first]
            last = [self.unverified, *last]
        return self.sums.lost(self.attempts[self.row], list(first), list(last), restores)

    def record(self, lost: Lost) -> None:
        self.result.verified = True
        self.result.lost = lost.entries
        self.result.lost_durable = lost.durable
        self.result.lost_reach_s = lost.reach_s
        self.result.rolled_back = lost.rolled_back

    def record_total_loss(self) -> None:
        self.record(self.sums.lost(self.attempts[self.row], [], []))


@dataclass(frozen=True, slots=True)
class Verification:
    """Counts the lost entries of the clients whose VMs the site of ``guests`` serves.

    A client stays unverified if its entries may be in a place that cannot be read.
    """

    guests: GuestClient
    sites: FollowedSites | None
    clock: Clock

    async def read_disks(self, checks: Sequence[ClientCheck], arrays: Sequence[str]) -> None:
        """Verify by the volumes on ``arrays``, and ask only the guests whose volumes lack any."""
        # This comes first: a guest that stops after the reading may have written more entries.
        from_memory = [it.spec.vm for it in checks if _acknowledges_from_memory(it.spec)]
        ended = await self.guests.read_ended_guests(from_memory, CALL_LIMIT_S)
        reader = DiskReader(self.guests, arrays, self.clock)
        disks = await reader.read([check.spec for check in checks])
        await asyncio.gather(
            *(self._judge_disk(it, disks[it.spec.name], it.spec.vm in ended) for it in checks)
        )

    async def _judge_disk(self, check: ClientCheck, disk: DiskReading, has_ended: bool) -> None:
        if disk.is_destroyed:
            check.record_total_loss()
            return
        lost = check.compare(disk.first, disk.last)
        if not lost.entries:
            check.record(lost)
            return
        await self.ask_guest(check, CALL_LIMIT_S)
        may_be_in_memory = _acknowledges_from_memory(check.spec) and not has_ended
        if not check.result.verified and disk.is_complete and not may_be_in_memory:
            await self._count(check, disk.first, disk.last, CALL_LIMIT_S)

    async def count_lost_volumes(self, checks: Sequence[ClientCheck], limit_s: float) -> None:
        """Count all entries of those clients as lost whose volumes the VRM lists as destroyed."""
        volumes = await self.guests.read_lost_volumes(limit_s)
        for check in checks:
            if any((vm, check.spec.volume) in volumes for vm in check.spec.vms):
                check.record_total_loss()

    async def ask_guest(self, check: ClientCheck, limit_s: float) -> None:
        """Verify by the ledger of the guest, if that answers."""
        spec = check.spec
        request = pb.ReadLedgerRequest(
            vm=spec.vm, client=spec.name, port=port_of(spec), volume=spec.volume, stored=True
        )
        server = MemberCalls(spec, self.guests, self.clock) if spec.members else self.guests
        try:
            _, ledger = await server.read_ledger(request, limit_s)
        except GuestUnavailable:
            return
        await self._count(check, ledger.first, ledger.last, limit_s)
        check.result.memory_only = ledger.memory_only

    async def _count(
        self, check: ClientCheck, first: Sequence[int], last: Sequence[int], limit_s: float
    ) -> None:
        """Record the entries outside these runs as lost, unless an operator has undone them."""
        lost = check.compare(first, last)
        if lost.entries and not check.spec.members:
            restores = await self.guests.read_restores(check.spec.vm, limit_s)
            if self.sites is not None:
                restores += self.sites.restores_of(check.spec.vm)
            lost = check.compare(first, last, restores)
        check.record(lost)


def _acknowledges_from_memory(client: ClientSpec) -> bool:
    """Return whether entries are acknowledged before their write; guest clusters never do that."""
    return client.durability is Durability.RAM and not client.members
