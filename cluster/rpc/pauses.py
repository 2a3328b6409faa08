"""Measured pause and throttle of a guest during its migration."""

from __future__ import annotations

from cluster.rpc.v1 import agent_pb2

_ENDED = (agent_pb2.MIGRATION_PHASE_MOVED, agent_pb2.MIGRATION_PHASE_STAYED)


def has_ended(progress: agent_pb2.MigrationProgress) -> bool:
    """Return whether the source has reported the outcome."""
    return progress.phase in _ENDED


def paused_s(progress: agent_pb2.MigrationProgress) -> float | None:
    """Return the pause in ``progress``, or None.

    It is None before the source has reported the outcome, and where the source has not measured it.
    """
    known = has_ended(progress) and progress.downtime_s >= 0
    return progress.downtime_s if known else None


def highest_throttle(progress: agent_pb2.MigrationProgress) -> float | None:
    """Return the highest throttle of a migration; None before the source has reported its end."""
    return progress.throttle_share if has_ended(progress) else None
