"""The upgrade step for service states without exact instants or totals, which ``steps`` runs.

Downtimes come from the client gaps, since those are also known while the VRM is away. Where they
don't cover a service, the states that the VRM measured are used.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import pairwise
from operator import itemgetter
from typing import Any

from cluster.telemetry.state_history.source import Document, Row, Source, end_of, written
from fusion.availability.services.outages import OutagePeriod, outages
from fusion.availability.services.silences import Periods
from fusion.availability.services.states import ServiceState, State
from fusion.base.periods import joined
from fusion.settings.services import (
    GroupKind,
    ServiceGroup,
    ServiceSpec,
    groups_of,
    vms_of,
)

_NEVER: Periods = ((-math.inf, math.inf),)


def add_service_totals(document: Document) -> None:
    """Split each service's states at its downtimes, and add the time lost until each."""
    source = Source.of(document)
    rows = source.table("services").values()
    for row in rows:
        row.update({"cut_off": [], "leaders": [], "unmeasured": 0.0, "launching": True} | row)
    if any("lost" not in row for row in rows):
        by_name, downtimes = _by_name(source.table("services")), _downtimes(source)
        exact = [
            row
            for name, own in by_name.items()
            for row in _exact_rows(own, downtimes[name], source.first_s)
        ]
        exact.sort(key=itemgetter("began"))
        document["tables"]["services"] = {str(key): row for key, row in enumerate(exact)}


def add_service_rates(document: Document) -> None:
    for row in document["tables"].get("services", {}).values():
        state = ServiceState(
            state=State(row["state"]), share=row["share"], is_launching=row["launching"]
        )
        row["rates"] = list(state.rates)


def _exact_rows(
    rows: Sequence[Row], steps: Sequence[OutagePeriod], first_s: float
) -> Iterator[Row]:
    """Yield the states of one service, which is down during ``steps`` and at no other time."""
    edges_s = {row["began"] for row in rows} | {
        at_s for it in steps for at_s in (it.from_s, it.to_s)
    }
    lost_s = 0.0
    for from_s, to_s in pairwise(sorted(edges_s | {math.inf})):
        row = next((it for it in reversed(rows) if it["began"] <= from_s), rows[0])
        step = next((it for it in steps if it.from_s <= from_s < it.to_s), None)
        was_down = State(row["state"]).is_outage
        state: Row = {"share": 1.0}
        if step is not None:
            state = {
                "state": (State.PARTLY_DOWN if step.share else State.DOWN).value,
                "since": written(min(row["since"], step.from_s) if was_down else step.from_s),
                "share": step.share,
                "reason": step.reason,
                "silent": row["silent"] if was_down else [],
            }
        elif was_down:
            state |= {"state": State.UP.value, "reason": "", "silent": []}
        yield (
            row
            | state
            | {"began": written(from_s), "ended": written(to_s), "lost": written(lost_s)}
        )
        lost_s += (1.0 - state["share"]) * max(0.0, to_s - max(from_s, first_s))


def _downtimes(source: Source) -> dict[str, list[OutagePeriod]]:
    """Return the steps of each service."""
    found = {name: list(_steps(own)) for name, own in _by_name(source.table("services")).items()}
    silent = _silences(source)
    specs = [_spec(each) for each in source.about.get("service_specs", ())] if silent else []
    silences = {(vm, ""): silent.get(vm, _NEVER) for vm in vms_of(specs)}
    for name, outage in outages(specs, silences, math.inf).items():
        steps = _after_first_answer(outage.steps)
        if steps is not None and not any(group.over for group in groups_of(name, specs)):
            found[name] = steps
    return found


def _silences(source: Source) -> dict[str, Periods]:
    """Return when each VM answered none of its clients: from the first request without one."""
    gaps: dict[int, list[Row]] = {}
    for gap in source.table("gaps").values():
        gaps.setdefault(gap["client"], []).append(gap)
    found: dict[str, Periods] = {}
    for key, (vm, name) in source.table("clients").items():
        if (every_s := source.about.get("service_clients", {}).get(name)) is None:
            continue
        first_s = source.first_answer_s(int(key))
        later = (gap for gap in gaps.get(int(key), ()) if first_s <= gap["began"])
        own = [
            (-math.inf, first_s),
            *((it["began"] + every_s, end_of(it["ended"])) for it in later),
        ]
        others = found.get(vm, _NEVER)
        found[vm] = joined((max(a, c), min(b, d)) for a, b in own for c, d in others)
    return found


def _after_first_answer(steps: Sequence[OutagePeriod]) -> list[OutagePeriod] | None:
    """Return the steps since all users had answers for the first time; None if they never had."""
    until_s, first = 0.0, 0
    while first < len(steps) and steps[first].from_s == until_s:
        until_s, first = steps[first].to_s, first + 1
    return list(steps[first:]) if math.isfinite(until_s) else None


def _by_name(rows: Mapping[str, Row]) -> dict[str, list[Row]]:
    """Return the states of each service, oldest first."""
    by_name: dict[str, list[Row]] = {}
    for row in sorted(rows.values(), key=lambda row: row["began"]):
        by_name.setdefault(row["name"], []).append(row)
    return by_name


def _steps(rows: Sequence[Row]) -> Iterator[OutagePeriod]:
    """Yield the steps of one service. A row begins with a sample, its state ``since`` earlier."""
    step, until_s = None, -math.inf
    for row in rows:
        is_down = State(row["state"]).is_outage
        goes_on = step is not None and (is_down or row["state"] == "unknown")
        at_s = max(until_s, row["began"] if goes_on else row["since"])
        if step is not None:
            until_s = at_s = max(at_s, step.from_s)
            yield replace(step, to_s=at_s)
        step = (
            OutagePeriod(at_s, math.inf, row.get("share", 0.0), row["reason"]) if is_down else None
        )
    if step is not None:
        yield step


def _spec(stored: Mapping[str, Any]) -> ServiceSpec:
    needs, wants = (
        tuple(
            ServiceGroup(**{**group, "kind": GroupKind(group["kind"]), "vms": tuple(group["vms"])})
            for group in stored[part]
        )
        for part in ("needs", "wants")
    )
    return ServiceSpec(stored["name"], needs, wants, stored["objective"])
