"""HA restarts of VMs whose host was lost, and FT takeovers, which are listed apart from them.

The ``phases`` of a failover are the steps of the VRM, and no explanation: fencing overlaps the
detection, so only accounts say which timer decided. The steps fill the gap between two responses to
a client of the VM. Their instants come from the clocks of the VRM and the gateway. These agree on
one machine and in the simulated world; across machines they differ as much as the machines' clocks.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from statistics import median

from cluster.api.connection import Connection
from cluster.api.errors import Unreachable
from cluster.api.operations.clients import read_clients
from cluster.api.operations.rows import Row
from cluster.rpc.fault_tolerance import takeover_row
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import service_pb2 as service
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from fusion.availability.guest_record.failovers import has_recovered, outages_of, phase_lengths
from fusion.availability.guest_record.outages import GuestOutage

LEAST_SILENCE_S = 1.5
_WITHOUT_REPORTS = (common.HOST_STATE_POWERED_OFF, common.HOST_STATE_BOOTING)

PHASES = ("detect", "fence", "queue", "place", "boot", "first_answer")

#: Instants of a failover, in their order.
_INSTANTS = ("last_seen", "detected", "fenced", "queued", "placed", "started", "running")


@dataclass(frozen=True, slots=True)
class ClientGap:
    """Time between two responses to a client; ``to_s`` is infinite until the second one."""

    client: str
    from_s: float
    to_s: float

    @property
    def open(self) -> bool:
        return math.isinf(self.to_s)


@dataclass(frozen=True, slots=True)
class FailoverList:
    """Rows of all failovers, oldest first, and what is not known about the gaps of clients."""

    rows: list[Row]
    #: FT takeovers, oldest first. They are no failovers, since nothing is restarted.
    takeovers: list[Row]
    #: Error of a gateway that has not answered.
    silence: Unreachable | None
    gaps_unknown_until_s: float


async def list_failovers(connection: Connection) -> FailoverList:
    answer = await _ask_vrm(connection)
    found = answer.failovers
    try:
        clients, silence = await read_clients(connection, gaps=True), None
    except Unreachable as problem:
        clients, silence = [], problem
    record = await connection.deployment.guest_record()
    rows = [
        failover_row(each, gap_of(each, clients), outages_of(record, each.vm_name, each))
        for each in found
    ]
    takeovers = list(map(takeover_row, answer.takeovers))
    return FailoverList(rows, takeovers, silence, gaps_unknown_until_s(found, clients))


async def list_takeovers(connection: Connection) -> list[Row]:
    """Return the FT takeovers, oldest first."""
    return list(map(takeover_row, (await _ask_vrm(connection)).takeovers))


async def _ask_vrm(connection: Connection) -> vrm.ListFailoversAnswer:
    query = vrm.ListFailoversQuery(takeovers_after=0)
    return await connection.call(VrmStub(connection.channel).ListFailovers, query)


def gaps_unknown_until_s(
    found: Sequence[vrm.Failover], clients: Sequence[service.ReadClientsReply.Client]
) -> float:
    """Return until when the gateway has dropped gaps that failovers had; 0 if it has none."""
    return max(
        (
            client.gaps_since_s
            for client in clients
            if client.gaps_since_s
            for failover in found
            if client.vm in (failover.vm, failover.vm_name)
            and failover.detected_s <= client.gaps_since_s
        ),
        default=0.0,
    )


def silent_hosts(hosts: Sequence[vrm.Host]) -> list[str]:
    """Return the hosts that stopped reporting: their last report is much older than usual."""
    on = [host for host in hosts if host.state not in _WITHOUT_REPORTS and host.last_report_s >= 0]
    if not on:
        return []
    latest_s = max(host.last_report_s for host in on)
    # Half of an interval is the usual age of a report.
    usual_s = median(latest_s - host.last_report_s for host in on)
    return [
        host.spec.name
        for host in on
        if host.state == common.HOST_STATE_DISCONNECTED
        or latest_s - host.last_report_s > max(LEAST_SILENCE_S, 3 * usual_s)
    ]


def gap_of(
    failover: vrm.Failover, clients: Iterable[service.ReadClientsReply.Client]
) -> ClientGap | None:
    """Return the longest gap of a client of the VM during ``failover``, if there is any."""
    until_s = failover.running_s if failover.running_s >= 0 else math.inf
    gaps = [
        ClientGap(client.name, gap.from_s, gap.to_s if gap.to_s >= 0 else math.inf)
        for client in clients
        if client.vm in (failover.vm, failover.vm_name)
        for gap in client.gaps
    ]
    during = [gap for gap in gaps if gap.from_s <= until_s and gap.to_s >= failover.detected_s]
    return max(during, key=lambda gap: gap.to_s - gap.from_s, default=None)


def phases_of(failover: vrm.Failover, gap: ClientGap | None) -> dict[str, float | None]:
    """Return the duration of each phase of ``failover``; None where it has not ended.

    With a ``gap`` the phases add up to it: parts before the last response and after the first one
    are cut off. Without one, they begin with the last report of the host.
    """
    began_s = gap.from_s if gap is not None else failover.last_seen_s
    answered_s = gap.to_s if gap is not None else math.inf
    ends_s = (
        failover.detected_s,
        failover.fenced_s,
        failover.queued_s,
        failover.started_s,
        failover.running_s,
        -1.0 if math.isinf(answered_s) else answered_s,
    )
    began_s = began_s if began_s >= 0 else failover.detected_s
    ended = phase_lengths(began_s, dict(zip(PHASES, ends_s, strict=True)), answered_s)
    return {phase: ended.get(phase) for phase in PHASES}


def failover_row(
    failover: vrm.Failover, gap: ClientGap | None, outages: Sequence[GuestOutage] = ()
) -> Row:
    """Return a failover as ``--json`` prints it; figures that do not exist are null."""
    is_over = has_recovered(failover, outages)
    return {
        "number": failover.number,
        "vm": failover.vm,
        "vm_name": failover.vm_name,
        "from_host": failover.from_host or None,
        "to_host": failover.to_host or None,
        "cause": failover.cause,
        "outcome": failover.outcome,
        "attempts": failover.attempts,
        "down_since_s": outages[0].down_since_s if outages else None,
        "down_for_s": max(each.recovery_s for each in outages) if is_over else None,
        **{f"{name}_s": _instant(getattr(failover, f"{name}_s")) for name in _INSTANTS},
        "client": gap.client if gap else None,
        "last_answer_s": gap.from_s if gap else None,
        "first_answer_s": gap.to_s if gap and not gap.open else None,
        "gap_s": gap.to_s - gap.from_s if gap and not gap.open else None,
        "phases": {f"{phase}_s": length_s for phase, length_s in phases_of(failover, gap).items()},
    }


def _instant(at_s: float) -> float | None:
    return at_s if at_s >= 0 else None
