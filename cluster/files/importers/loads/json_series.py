"""Reader of measured loads in JSON: range queries of Prometheus, and rrddata of Proxmox VE."""

from __future__ import annotations

import json
import math
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import Any

from cluster.files.datacenter.reading.text import read_text
from cluster.files.importers.loads.metrics import Metric, Unit, metric_of
from cluster.files.importers.loads.readings import Measured, Readings
from cluster.files.importers.tables.limits import MAX_FILE_BYTES
from cluster.files.traces.quantities import PERCENT
from fusion.errors import InvalidInput

#: Beginnings of JSON.
JSON = ("[", "{")

#: Labels with the name of a VM, the clearest first. The last is the address of an exporter.
_NAMES = (
    *("vm_name", "vmname", "virtualmachine", "virtual_machine", "vm", "domain", "domain_name"),
    *("guest", "name", "id", "instance"),
)
_SHARE = Metric(0, Unit(PERCENT, 100.0))


def read_json(path: Path, source: str) -> Measured:
    """Return the loads in the JSON file at ``path``, which the user calls ``source``.

    Raises ``InvalidInput`` if it has none.
    """
    try:
        # Servers write JSON in UTF-8, whatever the tables of the same import are in.
        document = json.loads(read_text(path, MAX_FILE_BYTES))
    except InvalidInput as error:
        raise InvalidInput(f"{source} {error}") from None
    except (ValueError, RecursionError) as error:
        raise InvalidInput(
            f"{source} is incomplete or invalid JSON: {error}; export it again"
        ) from None
    if isinstance(document, dict) and document.get("status") == "error":
        raise InvalidInput(
            f"{source} contains a Prometheus error instead of loads: "
            f"{str(document.get('error'))[:200]}"
        )
    found = document.get("data", document) if isinstance(document, dict) else document
    found = found.get("result", found) if isinstance(found, dict) else found
    entries = [each for each in found if isinstance(each, dict)] if isinstance(found, list) else []
    if any(isinstance(each.get("metric"), dict) for each in entries):
        return _of_prometheus(entries, source)
    if any("time" in each for each in entries):
        return Measured([_of_proxmox(entries, source, path.name.partition(".json")[0])])
    raise InvalidInput(
        f"{source} is neither a Prometheus range query result (query_range) nor a Proxmox VM's "
        "rrddata"
    )


def _of_prometheus(entries: Sequence[Mapping[str, Any]], source: str) -> Measured:
    series, others = [], set[str]()
    for entry in entries:
        labels, values = entry.get("metric"), entry.get("values")
        if not isinstance(labels, dict) or not isinstance(values, list):
            raise InvalidInput(
                f"{source} doesn't contain any time series; query Prometheus with query_range"
            )
        written = str(labels.get("__name__", ""))
        metric = _metric(written, source)
        if metric is None:
            others.add(written)
            continue
        name = next((str(labels[each]) for each in _NAMES if labels.get(each)), "")
        if not name:
            raise InvalidInput(
                f"{source}: a series is missing a label with its VM name; keep vm_name or domain "
                "in the query"
            )
        readings = Readings(source, name, "", metric)
        for pair in values:
            at_s, load = pair if isinstance(pair, list) and len(pair) == 2 else (pair, "")
            _add(readings, at_s, load)
        series.append(readings)
    if not series:
        raise InvalidInput(
            f"{source} doesn't contain CPU loads, only {', '.join(sorted(others)[:3])}"
        )
    return Measured(series)


def _metric(name: str, source: str) -> Metric | None:
    """Return the metric of a series, None if it is no load. Results of functions have no name."""
    if name.endswith("_seconds_total"):
        raise InvalidInput(
            f"{source}: {name} is a counter of seconds; query rate({name}[5m]) instead, and add "
            "--load-unit cores"
        )
    return metric_of(name) if name else Metric(0, None)


def _of_proxmox(entries: Sequence[Mapping[str, Any]], source: str, name: str) -> Readings:
    """Return the loads of one VM, whose name or number only its file has."""
    readings = Readings(source, name, "", _SHARE)
    for entry in entries:
        if entry.get("time") is not None:
            _add(readings, entry["time"], entry.get("cpu"))
    return readings


def _add(readings: Readings, at_s: object, load: object) -> None:
    try:
        instant = float(at_s)  # type: ignore[arg-type]
        value = math.nan if load is None else float(load)  # type: ignore[arg-type]
    except TypeError, ValueError:
        raise InvalidInput(
            f"{readings.source}, {readings.name}: {str(load)[:40]!r} at {str(at_s)[:40]} is not a "
            "valid load and timestamp"
        ) from None
    readings.at_s.append(instant)
    readings.loads.append(value if value >= 0 and math.isfinite(value) else math.nan)
