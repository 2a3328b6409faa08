"""Failovers and FT takeovers: the way of each VM from a lost host to a new one."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from cluster.rpc.v1 import vrm_pb2 as pb
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.telemetry.kept_records import KeptRecords
from cluster.telemetry.state_history.sections.section import Channel, Patch, instants
from cluster.telemetry.vrm_records import has_ended

PHASES = ("last_seen", "detected", "fenced", "queued", "placed", "started", "running")


class Failovers:
    """The tables ``failovers``, with HA restarts, and ``takeovers``.

    The second one exists even without rows, so that readers can tell that a record has it.
    """

    def __init__(self, channel: Channel) -> None:
        self._vrm = VrmStub(channel)
        self._seen: tuple[int, int, int] | None = None
        self._last_takeover = 0
        self._takeovers: Sequence[pb.FtTakeover] = ()  # of the last read
        self._failovers = KeptRecords(self._ask, has_ended)
        self._rows: dict[int, dict[str, Any]] = {}  # of the last read

    async def read(self, states: pb.States, patch: Patch) -> None:
        seen = states.generation, states.task_changes, states.pair_changes
        if seen == self._seen and not self._failovers.under_way:
            return
        rows = {each.number: _row(each) for each in await self._failovers.read_recent()}
        if self._takeovers or self._seen is None:
            patch.tables["takeovers"] = {str(it.number): _takeover(it) for it in self._takeovers}
        patch.put_changed("failovers", self._rows, rows)
        self._seen, self._rows = seen, rows

    async def _ask(self, after: int, limit_s: float | None) -> Sequence[pb.Failover]:
        """Return the later failovers. The same call brings the new takeovers."""
        query = pb.ListFailoversQuery(after=after, takeovers_after=self._last_takeover)
        answer = await self._vrm.ListFailovers(query, timeout=limit_s)
        self._takeovers = answer.takeovers
        if answer.takeovers:
            self._last_takeover = answer.takeovers[-1].number
        return answer.failovers


def _takeover(takeover: pb.FtTakeover) -> dict[str, Any]:
    return {
        "vm": takeover.vm_name,
        "from": takeover.from_host,
        "to": takeover.to_host,
        "cause": takeover.cause,
        "paused": round(takeover.paused_s, 3) if takeover.HasField("paused_s") else None,
        "ended": round(takeover.at_s, 3),
    }


def _row(failover: pb.Failover) -> dict[str, Any]:
    return {
        "vm": failover.vm_name,
        "from": failover.from_host,
        "to": failover.to_host,
        "cause": failover.cause,
        "outcome": failover.outcome,
        "attempts": failover.attempts,
        **instants(failover, *PHASES, "ended"),
    }
