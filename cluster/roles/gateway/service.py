"""gRPC service of the gateway: access to the ledgers of all VMs, and results of its clients."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Awaitable, Iterator, Sequence
from typing import Any

from cluster.roles.gateway.added_clients import AddedClients
from cluster.roles.gateway.clients import (
    DURABILITIES,
    client_from_message,
    client_to_message,
)
from cluster.roles.gateway.guest_client import GuestClient, GuestUnavailable
from cluster.roles.gateway.inspection import GatewayInspection
from cluster.roles.gateway.sites import FollowedSites
from cluster.roles.gateway.verification import ClientCheck, Verification
from cluster.roles.vm_locations import VmLocation
from cluster.rpc.errors import unary, unary_with_context
from cluster.rpc.v1 import service_pb2 as pb
from cluster.rpc.v1.service_pb2_grpc import GatewayServicer
from cluster.runtime.clock import Clock
from fusion.base.names import narrowed
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.vms.guest.client_log import Attempts, RequestOutcome
from fusion.vms.guest.client_sums import ClientSums

#: Time limit of a call whose caller sets none.
TIME_LIMIT_S = 10.0
#: Share of it for reading ledgers, where more work follows.
LEDGER_SHARE = 0.8

PERCENTS = (50, 95, 99)


class GatewayService(GatewayServicer):
    """Forwards requests of clients to guests, and returns the results in ``facts``."""

    def __init__(
        self, guests: GuestClient, facts: GatewayInspection, clock: Clock, *, has_pools: bool
    ) -> None:
        self._has_pools = has_pools
        self._guests = guests
        self._facts = facts
        self._clock = clock
        self._row_of: dict[str, int] = {}
        #: Set once the gateway runs its clients.
        self.added: AddedClients | None = None
        #: Set where VMs may be served by another site.
        self.sites: FollowedSites | None = None

    async def Append(self, request: pb.AppendRequest, context: Any) -> pb.AppendReply:
        limit_s = _time_limit_s(context)
        return await _forward(self._guests_of(request.vm).append(request, limit_s), context)

    async def ReadLedger(self, request: pb.ReadLedgerRequest, context: Any) -> pb.ReadLedgerReply:
        limit_s = _time_limit_s(context)
        return await _forward(self._guests_of(request.vm).read_ledger(request, limit_s), context)

    def _guests_of(self, vm: str) -> GuestClient:
        return self._guests if self.sites is None else self.sites.guests_of(vm)

    @unary
    async def Announce(self, request: pb.AnnounceRequest) -> pb.AnnounceReply:
        if not (request.vm_number and request.host and request.epoch):
            raise InvalidInput("an announcement must include the VM's number, host and epoch")
        self._guests.check_host(request.host)
        location = VmLocation(request.vm_number, request.host, request.epoch)
        self._guests.locations.note_announcement(location)
        return pb.AnnounceReply()

    @unary_with_context
    async def ReadClients(
        self, request: pb.ReadClientsRequest, context: Any
    ) -> pb.ReadClientsReply:
        rows = self._rows(list(request.names), request.only)
        now_s = self._facts.now_s
        if request.only_waiting:
            rows = self._facts.waiting(rows, set(request.suspected_vms))
        if not rows:
            return pb.ReadClientsReply()
        # Read before the ledgers, which must contain all of their entries.
        attempts, sums = self._facts.attempts(), self._facts.sums
        clients = []
        for row in rows:
            clients.append(self._client(row, sums[row], attempts[row], now_s, request.gaps))
            await self._clock.sleep(0)  # lets clients send, since long logs take time
        if request.verify:
            specs, unverified = self._facts.clients, self._facts.unverified
            checks = [
                ClientCheck(specs[row], row, sums[row], attempts, unverified(row), client)
                for client, row in zip(clients, rows, strict=True)
            ]
            await self._verify(checks, request, context)
        return pb.ReadClientsReply(clients=clients)

    @unary
    async def ReadAttempts(self, request: pb.ReadAttemptsRequest) -> pb.ReadAttemptsReply:
        return attempts_answer(self._facts, request)

    @unary
    async def AddClients(self, request: pb.AddClientsRequest) -> pb.AddClientsReply:
        specs = [client_from_message(client) for client in request.clients]
        return pb.AddClientsReply(client=self._added().add(specs, request.lasts_s))

    @unary
    async def EndClients(self, request: pb.EndClientsRequest) -> pb.EndClientsReply:
        self._added().end(request.client)
        return pb.EndClientsReply()

    def _added(self) -> AddedClients:
        if self.added is None:
            raise Refused("the gateway is starting; try again")
        return self.added

    def _rows(self, names: list[str], only: str = "") -> list[int]:
        row_of, clients = self._row_of, self._facts.clients
        row_of.update((clients[row].name, row) for row in range(len(row_of), len(clients)))  # added
        unknown = [name for name in names if name not in row_of]
        if unknown:
            raise NotFound(f"client {unknown[0]} not found; 'fusion client list' shows all clients")
        if names:
            return [row_of[name] for name in names if only in ("", name)]
        return [row for row in narrowed(row_of, only).values() if not self._facts.has_ended(row)]

    def _client(
        self, row: int, summed: ClientSums, attempts: Attempts, now_s: float, with_gaps: bool
    ) -> pb.ReadClientsReply.Client:
        """Return the results of a client until ``now_s``."""
        spec = self._facts.clients[row]
        since_s, session = self._facts.since_s.get(row, -math.inf), self._facts.session
        sums, attempts = summed.since(since_s), attempts[attempts["sent_s"] >= since_s]
        counts = self._facts.counts(row, sums, attempts)
        p50_s, p95_s, p99_s = sums.latency_percentiles_s(attempts, PERCENTS)
        gaps = sums.gaps(attempts, session, now_s)
        client = pb.ReadClientsReply.Client(
            name=spec.name,
            vm=spec.vm,
            guest_cluster=bool(spec.members),
            durability=DURABILITIES[spec.durability],
            requests=counts.requests,
            answered=counts.answered,
            failed=counts.failed,
            unsent=counts.unsent,
            pending=counts.pending,
            longest_gap_s=max(sums.longest_s, gaps.longest_s),
            latency_p50_s=p50_s,
            latency_p95_s=p95_s,
            latency_p99_s=p99_s,
            ended=self._facts.has_ended(row),
            summed=sums.requests,
        )
        if with_gaps:
            client.gaps_since_s = sums.gaps_since_s
            long = gaps.longer_than(spec.every_s + spec.time_limit_s)
            for from_s, to_s in zip(long.from_s, long.to_s, strict=True):
                client.gaps.add(from_s=from_s, to_s=to_s)
            if long.lasts:
                client.gaps[-1].to_s = -1.0
        return client

    async def _verify(
        self, checks: Sequence[ClientCheck], request: pb.ReadClientsRequest, context: Any
    ) -> None:
        """Count the lost entries of each client, at the site that serves its VM."""
        by_site: dict[GuestClient, list[ClientCheck]] = {}
        for check in checks:
            if check.result.answered:
                by_site.setdefault(self._guests_of(check.spec.vm), []).append(check)
            else:  # without acknowledgements nothing can be lost
                check.result.verified = True

        async def verify_site(guests: GuestClient) -> None:
            verification = Verification(guests, self.sites, self._clock)
            arrays = request.other_site_arrays if guests.elsewhere else request.arrays
            if arrays:
                await verification.read_disks(by_site[guests], arrays)
                return
            if self._has_pools and not guests.elsewhere:
                await verification.count_lost_volumes(by_site[guests], _time_limit_s(context) / 3)
            left = [check for check in by_site[guests] if not check.result.verified]
            limit_s = LEDGER_SHARE * _time_limit_s(context)
            await asyncio.gather(*(verification.ask_guest(check, limit_s) for check in left))

        await asyncio.gather(*map(verify_site, by_site))


def _sums_messages(clients: Sequence[ClientSums]) -> Iterator[pb.ReadAttemptsReply.Sums]:
    for row, sums in enumerate(each.sums for each in clients):
        if sums.open_gap is not None:
            session, since_s, ended_s = sums.open_gap
            yield pb.ReadAttemptsReply.Sums(
                client=row,
                first_answer_s=sums.first_answer_s,
                long_gaps=(pb.ReadClientsReply.Gap(from_s=a, to_s=b) for a, b in sums.long_gaps),
                session=session,
                unanswered_since_s=since_s,
                last_ended_s=ended_s,
            )


def attempts_answer(
    facts: GatewayInspection, request: pb.ReadAttemptsRequest
) -> pb.ReadAttemptsReply:
    """Return the attempts that ``request`` asks for."""
    after = min(request.after, facts.position)
    attempts = facts.attempts_since(after)
    new = facts.clients[request.clients :] if request.HasField("clients") else ()
    summed = facts.position - after - len(attempts)
    return pb.ReadAttemptsReply(
        position=facts.position,
        now_s=facts.now_s,
        client=attempts["client"].tolist(),
        sent_s=attempts["sent_s"].tolist(),
        ended_s=attempts["ended_s"].tolist(),
        answered=(attempts["outcome"] == RequestOutcome.ANSWERED).tolist(),
        session=attempts["session"].tolist(),
        current_session=facts.session,
        new_clients=map(client_to_message, new),
        summed=summed,
        sums=_sums_messages(facts.sums) if summed else (),
        skipped_s=facts.skipped_s,
        turns=[
            pb.ReadAttemptsReply.Turns(
                client=row, unsent=it.unsent, pending=it.pending, sent_s=it.sent_s
            )
            for row, it in facts.turns()
        ],
    )


def _time_limit_s(context: Any) -> float:
    left_s: float | None = context.time_remaining()
    return TIME_LIMIT_S if left_s is None else left_s


async def _forward[R](answer: Awaitable[tuple[VmLocation, R]], context: Any) -> R:
    try:
        _, reply = await answer
    except GuestUnavailable as failure:
        await context.abort(failure.code, str(failure))
        raise
    return reply
