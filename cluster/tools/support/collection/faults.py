"""Faults that experiments and operators started, from their records."""

from __future__ import annotations

import json
import math
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from cluster.tools.support.collection.entries import Entry, Topic
from cluster.tools.support.collection.folder import STATE, Folder
from cluster.tools.support.collection.period import Period
from cluster.tools.support.runs import Run
from fusion.base.names import format_names
from fusion.chaos.faults.records import from_records, to_records
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError

_COMMON = ("kind", "at_s", "lasts_s", "targets")


def collect_faults(run: Run, period: Period, folder: Folder) -> list[Entry]:
    """Write the faults that were active in the period; a damaged record costs only its own."""
    found: dict[str, dict[str, Any]] = {}
    # A fault that is healed meanwhile is in the second folder, or in both.
    for place, healed in (("faults", False), ("healed-faults", True)):
        for file in sorted((run.folder / place).glob("fault-*.json")):
            try:
                for record in to_records(tuple(_faults_in(file, healed=healed))):
                    found[file.stem] = {"name": file.stem, "healed": healed, **record}
            except FileNotFoundError:
                continue
            except (OSError, ValueError, TypeError, KeyError, FusionError) as error:
                folder.miss(f"{place}/{file.name}", f"damaged ({error})")
    rows = sorted(found.values(), key=lambda row: row["at_s"])
    rows = [row for row in rows if _until_s(row) >= period.from_s]
    folder.write_rows(f"{STATE}/faults.jsonl", rows)
    return [Entry(row["at_s"], Topic.FAULT, _text(row), _until_s(row)) for row in rows]


def _faults_in(file: Path, *, healed: bool) -> Iterator[Fault]:
    record = json.loads(file.read_bytes())
    yield from from_records(record if healed else [record["fault"]])


def _until_s(row: dict[str, Any]) -> float:
    return float(row["at_s"] + row["lasts_s"]) if row["healed"] else math.inf


def _text(row: dict[str, Any]) -> str:
    parameters = [
        f"{key} {format_names(value, 8) if isinstance(value, list) else value}"
        for key, value in row.items()
        if key not in (*_COMMON, "name", "healed")
    ]
    details = f" ({'; '.join(parameters)})" if parameters else ""
    text = f"{row['kind']} on {format_names(row['targets'], 12)}{details}"
    if not row["healed"]:
        return f"{text}, not healed"
    return f"{text}, healed after {row['lasts_s']:.1f} s" if row["lasts_s"] else text
