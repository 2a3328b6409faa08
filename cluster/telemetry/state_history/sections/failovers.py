"""Failovers: the way of each VM from a lost host to a new one."""

from __future__ import annotations

from typing import Any

from cluster.rpc.v1 import vrm_pb2 as pb
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.telemetry.state_history.sections.followed import Followed
from cluster.telemetry.state_history.sections.section import Channel, Patch, instants

PHASES = ("last_seen", "detected", "fenced", "queued", "placed", "started", "running")


class Failovers:
    """The table ``failovers``."""

    def __init__(self, channel: Channel) -> None:
        self._vrm = VrmStub(channel)
        self._seen = (-1, -1)
        self._followed = Followed()

    async def read(self, states: pb.States, patch: Patch) -> None:
        seen = states.generation, states.task_changes
        if seen == self._seen and not self._followed.under_way:
            return
        answer = await self._vrm.ListFailovers(pb.ListFailoversQuery(after=self._followed.after))
        self._seen = seen
        rows = {each.number: _row(each) for each in answer.failovers}
        if changed := self._followed.changed(rows):
            patch.tables["failovers"] = changed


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
