"""Fault-tolerant VMs: where their standbys are, and their checkpoints and heartbeats."""

from __future__ import annotations

from typing import Any

from cluster.rpc.fault_tolerance import pair_row
from cluster.rpc.v1 import pairs_pb2, vrm_pb2
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from cluster.telemetry.state_history.sections.pace import Pace
from cluster.telemetry.state_history.sections.section import Channel, Patch
from cluster.telemetry.state_history.sections.timeline import StateTimeline

_STATE = ("state", "reason", "primary", "standby", "settings")
_MEASURED = ("checkpoints", "interval_s", "pause_s", "latency_s", "slowdown", "heartbeat_age_s")

#: Pairs that are measured at the usual pace. More are measured less often, to keep records small.
_USUAL_PAIRS = 5


class FtPairs:
    """The table ``ft_pairs``, with a row for each state of each pair, and the log ``ft_samples``.

    A row of the log has an instant, and the ``_MEASURED`` values of each VM.
    """

    def __init__(self, channel: Channel) -> None:
        self._stub = FaultToleranceStub(channel)
        self._pace = Pace(soonest=0, latest=1)
        self._states = StateTimeline("ft_pairs", digits=3)
        self._known: list[str] = []
        self._seen = (0, 0)

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        seen = states.generation, states.pair_changes
        has_changed = bool(states.pair_changes) and seen != self._seen
        if not (self._known or has_changed) or not self._pace.is_time(seen):
            return
        answer = await self._stub.ListPairs(pairs_pb2.ListPairsQuery())
        self._seen = seen
        pairs = {pair.vm: pair_row(pair) for pair in answer.pairs}
        for vm in self._known:
            if vm not in pairs:
                self._states.end(vm, states.now_s, patch)
        self._known = list(pairs)
        for vm, pair in pairs.items():
            state = {"name": pair["vm_name"], **{key: pair[key] for key in _STATE}}
            self._states.put(vm, state, states.now_s, patch)
        samples = {pair["vm_name"]: _measured(pair) for pair in pairs.values()}
        patch.logs["ft_samples"] = [[round(states.now_s, 3), samples]]
        self._pace.slow_down(len(pairs) / _USUAL_PAIRS)


def _measured(pair: dict[str, Any]) -> list[float | None]:
    return [pair[key] and round(pair[key], 4) for key in _MEASURED]
