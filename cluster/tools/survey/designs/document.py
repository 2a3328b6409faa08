"""A comparison of designs as JSON."""

from __future__ import annotations

import math
from collections.abc import Iterable
from dataclasses import asdict
from typing import Any

from cluster.tools.survey.designs.capacity import Capacity, Usage
from cluster.tools.survey.designs.changes import Change
from cluster.tools.survey.designs.column import Column
from cluster.tools.survey.designs.side_by_side import (
    NOT_COUNTED,
    SideBySide,
    assumptions_of,
    warnings_of,
)
from cluster.tools.survey.designs.words import Direction
from cluster.tools.survey.findings.worst_cases import FailureKind
from cluster.tools.survey.yearly.assumptions import NOT_TRIED


def document_of(comparison: SideBySide) -> dict[str, Any]:
    """Return all designs, the one that the others are compared with first."""
    return {
        "designs": [_design(column, comparison) for column in comparison.columns],
        "not_counted": list(NOT_COUNTED),
        "not_tried": NOT_TRIED,
    }


def _design(column: Column, comparison: SideBySide) -> dict[str, Any]:
    first, changes = comparison.columns[0], comparison.changes.get(column.name, ())
    return {
        "name": column.name,
        **{direction.value: _changes(changes, direction) for direction in Direction},
        **asdict(column.setup),
        "missing_vms": column.missing_vms(first),
        "missing_services": column.missing_services(first),
        "capacity": _capacity(column.capacity),
        "failures": {kind.value: _failure(column, kind) for kind in FailureKind},
        "warnings": warnings_of(column),
        "assumptions": assumptions_of(column),
        "survey": column.survey.to_json(),
    }


def _changes(changes: Iterable[Change], direction: Direction) -> list[dict[str, Any]]:
    own = (each for each in changes if each.direction is direction)
    return [{"topic": each.topic, "failure": each.kind, "text": each.text} for each in own]


def _capacity(capacity: Capacity) -> dict[str, Any]:
    return {
        "cpu": _usage(capacity.cpu),
        "memory": _usage(capacity.memory),
        "memory_after_failure": _usage(capacity.memory_after_failure),
        "storage": _usage(capacity.storage),
        "storage_after_failure": _usage(capacity.storage_after_failure),
        "storage_bytes": capacity.storage_bytes,
        "storage_used_bytes": capacity.storage_used_bytes,
        "vms_without_ha": capacity.vms_without_ha,
        "intolerant_clusters": capacity.intolerant,
        "doubtful_clusters": capacity.doubtful,
        "why_intolerant": capacity.why_intolerant,
        "shortage": capacity.shortage and asdict(capacity.shortage),
        "cpu_shortages": capacity.cpu_shortages,
    }


def _usage(usage: Usage) -> dict[str, Any]:
    return {"share": _finite(usage.share), "where": usage.where}


def _failure(column: Column, kind: FailureKind) -> dict[str, Any] | None:
    """Return the worst case of ``kind``; None if the design has no such part."""
    if kind not in column.cases:
        return None
    case, redundancy = column.cases[kind], column.redundancy[kind]
    services = [
        {"name": name, "down_s": _finite(down_s), "stays_down": down_s == math.inf}
        for name, down_s in column.services_down_s(kind).items()
    ]
    measured = {
        "failure": case.worst,
        "assumed": case.assumed,
        "affected": case.affected,
        "staying_down": case.staying_down,
        "why_down": case.why_down,
        "restarted": asdict(case.restarted),
        "stalled": asdict(case.stalled),
        "services": services,
        "lost_writes_s": case.lost_writes_s,
        "loses_data": case.loses_data,
        "side_effects": case.side_effects,
    }
    return {
        "failures": case.failures,
        "tried": case.tried,
        "complete": case.is_complete,
        "worst": measured if case.worst else None,
        "redundancy": {
            "back_s": _finite(redundancy.back_s),
            "never": redundancy.back_s == math.inf,
            "how": redundancy.how,
            "assumed": redundancy.is_assumed,
        },
    }


def _finite(value: float | None) -> float | None:
    """Return ``value`` for JSON, which has no infinity."""
    return None if value == math.inf else value
