"""Checks of the plans that decisions return, whose mistakes would otherwise distort a study."""

from __future__ import annotations

from typing import Any

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.errors import InvalidInput
from fusion.studies.estate import Estate
from fusion.studies.state import Plan
from fusion.units import format_count


def changes_nothing(plan: object) -> bool:
    """Return whether ``plan`` is a plan, and empty, as most are."""
    return (
        isinstance(plan, Plan)
        and plan.duration_s is None
        and plan.packing_s is None
        and all(
            isinstance(rows, np.ndarray) and not rows.size
            for rows in (plan.vms, plan.targets, plan.on, plan.off)
        )
    )


def checked(plan: object, estate: Estate) -> Plan:
    """Return ``plan`` with arrays where it has lists. Raises ``InvalidInput`` if it is none, or has
    rows or times that are not possible.
    """
    if not isinstance(plan, Plan):
        raise InvalidInput(f"the policy returned {plan!r:.60}; expected a Plan")
    vms = _rows(plan.vms, "VM", estate.vms)
    return Plan(
        vms=vms,
        targets=np.asarray(plan.targets),
        on=_rows(plan.on, "host", estate.hosts),
        off=_rows(plan.off, "host", estate.hosts),
        duration_s=_times(plan.duration_s, "duration_s", len(vms)),
        packing_s=_times(plan.packing_s, "packing_s", len(vms)),
    )


def _rows(values: Any, noun: str, count: int) -> Ints:
    rows = np.asarray(values)
    if not rows.size:
        return np.zeros(0, dtype=np.int64)
    if rows.ndim != 1 or rows.dtype.kind not in "iu":
        raise InvalidInput(
            f"the policy's plan has {rows.dtype} of shape {rows.shape} instead of {noun} rows"
        )
    if rows.min() < 0 or rows.max() >= count:
        wrong = rows[(rows < 0) | (rows >= count)][0]
        raise InvalidInput(
            f"the policy's plan refers to {noun} {wrong}; valid {noun}s are 0 to {count - 1}"
        )
    return rows


def _times(values: Any, name: str, count: int) -> Floats | None:
    if values is None:
        return None
    times_s = np.asarray(values)
    if times_s.shape != (count,) or times_s.dtype.kind not in "iuf":
        raise InvalidInput(
            f"the policy's plan has {name} of shape {times_s.shape} for {format_count(count, 'VM')}"
        )
    if not (np.isfinite(times_s) & (times_s >= 0)).all():
        raise InvalidInput(f"the policy's plan has {name} that aren't valid times")
    return times_s
