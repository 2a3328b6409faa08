"""The result and the rounds of a migration, from the progress that its source reported."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.rpc.enumerations import COMPRESSION_OF
from cluster.rpc.pauses import has_ended, paused_s
from cluster.rpc.v1 import agent_pb2, common_pb2
from fusion.migration.result import MigrationResult
from fusion.migration.wire import Cost
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.settings.migration import Compression


@dataclass(frozen=True, slots=True)
class RoundResult:
    """Measurements of one round."""

    began_s: float  # since the migration began
    duration_s: float | None  # None until the source reports its end
    due_bytes: int
    zero_bytes: int | None  # None in states that version 0.5 or older saved
    wire_bytes: int
    is_paused: bool  # the guest is paused: stop-and-copy


def result_of(
    progress: agent_pb2.MigrationProgress, settings: common_pb2.MigrationSettings
) -> MigrationResult | None:
    """Return the result of a migration; None unless its source reported that the VM has moved."""
    if progress.phase != agent_pb2.MIGRATION_PHASE_MOVED:
        return None
    return MigrationResult(
        duration_s=progress.elapsed_s,
        downtime_s=paused_s(progress),
        rounds=progress.round,
        sent=Cost(progress.raw_bytes, progress.wire_bytes, zero_pages=progress.zero_pages),
        compression=COMPRESSION_OF.get(settings.compression, Compression.NONE),
        disk_bytes=progress.disk_bytes,
        throttle_share=progress.throttle_share,
    )


def rounds_of(progress: agent_pb2.MigrationProgress) -> list[RoundResult]:
    """Return the rounds that have begun."""
    last_end_s = progress.elapsed_s if has_ended(progress) else None
    ends_s = [*(each.began_s for each in progress.rounds[1:]), last_end_s]
    return [
        RoundResult(
            began_s=each.began_s,
            duration_s=None if end_s is None else end_s - each.began_s,
            due_bytes=each.due_bytes,
            zero_bytes=each.zero_pages * PAGE_BYTES if each.HasField("zero_pages") else None,
            wire_bytes=each.wire_bytes,
            is_paused=number == len(progress.rounds) and _has_paused(progress),
        )
        for number, (each, end_s) in enumerate(zip(progress.rounds, ends_s, strict=False), 1)
    ]


def _has_paused(progress: agent_pb2.MigrationProgress) -> bool:
    """Return whether the migration got as far as pausing the guest."""
    if progress.phase == agent_pb2.MIGRATION_PHASE_STAYED:
        return paused_s(progress) != 0
    return progress.phase != agent_pb2.MIGRATION_PHASE_PRE_COPY
