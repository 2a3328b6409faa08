"""FT pairs and takeovers as rows, which the command line, the library and the console share."""

from __future__ import annotations

from typing import Any

from cluster.rpc.v1 import agent_pb2 as agent
from cluster.rpc.v1 import pairs_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm


def takeover_row(takeover: vrm.FtTakeover) -> dict[str, Any]:
    """Return a takeover; its pause is null if the standby did not report it."""
    return {
        "number": takeover.number,
        "vm": takeover.vm,
        "vm_name": takeover.vm_name,
        "from_host": takeover.from_host,
        "to_host": takeover.to_host,
        "cause": takeover.cause,
        "at_s": takeover.at_s,
        "paused_s": takeover.paused_s if takeover.HasField("paused_s") else None,
    }


def pair_row(pair: pb.Pair) -> dict[str, Any]:
    """Return a pair; figures that do not exist yet are null."""
    figures = pair.figures if pair.figures.checkpoints else None
    has_heartbeat = pair.figures.HasField("heartbeat_age_s")
    return {
        "vm": pair.vm,
        "vm_name": pair.vm_name,
        "state": _state(pair.phase),
        "reason": pair.reason or None,
        "primary": pair.primary or None,
        "standby": pair.standby or None,
        "since_s": pair.since_s,
        "takeovers": pair.takeovers,
        "settings": {
            "interval_s": pair.settings.interval_s,
            "timeout_s": pair.settings.timeout_s,
        },
        "interval_s": figures.interval_s if figures else None,
        "latency_s": figures.latency_s if figures else None,
        "pause_s": figures.pause_s if figures else None,
        "slowdown": figures.slowdown if figures else None,
        "wire_bytes_s": figures.wire_bytes_s if figures else None,
        "checkpoints": figures.checkpoints if figures else None,
        "heartbeat_age_s": pair.figures.heartbeat_age_s if has_heartbeat else None,
    }


def _state(phase: agent.PairPhase.ValueType) -> str:
    if phase == agent.PAIR_PHASE_UNSPECIFIED:
        return "unprotected"  # it is waiting for a standby
    return agent.PairPhase.Name(phase).removeprefix("PAIR_PHASE_").lower()
