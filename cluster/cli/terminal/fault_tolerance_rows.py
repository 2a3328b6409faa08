"""Rows of fault-tolerant pairs, as ``--json`` prints them, and their figures as text."""

from __future__ import annotations

from cluster.api.operations.rows import Row
from cluster.rpc.v1 import agent_pb2 as agent
from cluster.rpc.v1 import pairs_pb2 as pb
from fusion.units import format_duration, format_rate

#: State of a protected VM that waits for a standby.
UNPROTECTED = "unprotected"


def pair_row(pair: pb.Pair) -> Row:
    """Return a pair; figures that do not exist yet are null."""
    figures = pair.figures if pair.figures.checkpoints else None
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
    }


def protection_row(plan: pb.ProtectionPlan) -> Row:
    """Return the checks and the forecast of a planned protection."""
    forecast = plan.forecast if plan.HasField("forecast") else None
    return {
        "vm": plan.vm,
        "vm_name": plan.vm_name,
        "primary": plan.primary or None,
        "standby": plan.standby or None,
        "checks": [
            {"name": check.name, "passed": check.passed, "reason": check.reason or None}
            for check in plan.checks
        ],
        "settings": {
            "interval_s": plan.settings.interval_s,
            "timeout_s": plan.settings.timeout_s,
        },
        "forecast": {
            "interval_s": forecast.interval_s,
            "pause_s": forecast.pause_s,
            "latency_s": forecast.latency_s,
            "wire_bytes_s": forecast.wire_bytes_s,
            "slowdown": forecast.slowdown,
            "copy_s": forecast.copy_s,
        }
        if forecast
        else None,
    }


def overhead_sentence(forecast: Row) -> str:
    """Return the forecast of the overhead as text."""
    return (
        f"protected after {format_duration(forecast['copy_s'])}; then a checkpoint every "
        f"{format_duration(forecast['interval_s'])}, with a pause of "
        f"{format_duration(forecast['pause_s'])}: answers come "
        f"{format_duration(forecast['latency_s'])} later, work takes "
        f"{100 * forecast['slowdown']:.0f} % longer, and the migration network carries "
        f"{format_rate(8 * forecast['wire_bytes_s'])}"
    )


def _state(phase: agent.PairPhase.ValueType) -> str:
    if phase == agent.PAIR_PHASE_UNSPECIFIED:
        return UNPROTECTED
    return agent.PairPhase.Name(phase).removeprefix("PAIR_PHASE_").lower()
