"""Migrations, with the size and duration of each round."""

from __future__ import annotations

from typing import Any

from cluster.rpc.migration_results import result_of, rounds_of
from cluster.rpc.v1 import common_pb2
from cluster.rpc.v1 import vrm_pb2 as pb
from cluster.telemetry.state_history.sections.section import Channel, Patch, instants, word
from cluster.telemetry.vrm_records import VrmRecords
from fusion.migration.result import transfer_phrases

#: Seconds after which the progress within a round is sent again; pages continue it meanwhile.
REFRESH_S = 5.0


class Moves:
    """The table ``moves``."""

    def __init__(self, channel: Channel) -> None:
        self._migrations = VrmRecords(channel).migrations
        self._seen = (-1, -1)
        self._rows: dict[int, dict[str, Any]] = {}  # of the last read

    async def read(self, states: pb.States, patch: Patch) -> None:
        seen = states.generation, states.task_changes
        if seen == self._seen and not self._migrations.under_way:
            return
        migrations = await self._migrations.read_recent()
        self._seen = seen
        rows = {each.number: self._row(each, states.now_s) for each in migrations}
        patch.put_changed("moves", self._rows, rows)
        self._rows = rows

    def _row(self, move: pb.MigrationRecord, now_s: float) -> dict[str, Any]:
        progress, forecast = move.progress, move.forecast
        row = {
            "vm_name": move.vm_name,
            "source": move.source,
            "destination": move.destination,
            "outcome": move.outcome,
            "task": move.task,
            "evacuates": move.evacuates,
            "compression": word(common_pb2.Compression, move.settings.compression, "COMPRESSION_"),
            "forecast": {
                "duration_s": round(forecast.duration_s, 1),
                "rounds": forecast.rounds,
                "raw_bytes": forecast.raw_bytes,
                "wire_bytes": forecast.wire_bytes,
                "downtime_s": round(forecast.downtime_s, 3),
                "converges": forecast.converges,
            },
            **instants(move, "queued", "started", "ended"),
            "pause": round(progress.downtime_s, 3) if progress.downtime_s > 0 else None,
            "rounds": _rounds(move),
            "result": _result(move),
        }
        now = {
            "time": round(now_s, 1),
            "left": progress.remaining_bytes,
            "rate": round(progress.rate_bytes_s),
            "throttle": round(progress.throttle_share, 2),
            "ends": round(now_s + progress.left_s, 1) if progress.left_s >= 0 else None,
        }
        before = self._rows.get(move.number)
        if before and row.items() <= before.items() and now_s < before["now"]["time"] + REFRESH_S:
            now = before["now"]
        return row | {"now": now}


def _result(move: pb.MigrationRecord) -> dict[str, Any] | None:
    result = result_of(move.progress, move.settings)
    if result is None:
        return None
    return {"took": round(result.duration_s, 3), "transfer": transfer_phrases(result)}


def _rounds(move: pb.MigrationRecord) -> list[list[float | None]]:
    """Return each round's start and bytes to copy, then its bytes sent, zero bytes and duration."""
    rounds: list[list[float | None]] = []
    for each in rounds_of(move.progress):
        began_s = round(move.started_s + each.began_s, 2)
        if each.duration_s is None:  # its other values change all the time
            rounds.append([began_s, each.due_bytes, 0])
        else:
            took_s = round(each.duration_s, 3)
            rounds.append([began_s, each.due_bytes, each.wire_bytes, each.zero_bytes, took_s])
    return rounds
