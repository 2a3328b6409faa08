"""Periods in which services were down, calculated as in the report of an experiment.

The gaps of clients are the source, since they are also known while the VRM is away. Where they do
not show a service, the states that the VRM has measured are used.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import asdict, replace
from typing import Any

from cluster.telemetry.state_history.health.source import Row, Source, end_of
from fusion.availability.services.outages import Periods, Step, outages
from fusion.availability.services.spec import (
    GroupKind,
    ServiceGroup,
    ServiceSpec,
    vms_of,
    with_needed,
)
from fusion.chaos.experiment.silences import Asker, common, frequent
from fusion.spec import Datacenter

#: States of a service in which some users have no answers.
DOWN = ("down", "partly down")

_NEVER: Periods = ((-math.inf, math.inf),)


def service_facts(datacenter: Datacenter) -> dict[str, Any]:
    """Return the services, and the intervals of the clients that show whether their VMs answer."""
    needed = set(vms_of(datacenter.services))
    watchers = (client for client in frequent(datacenter.clients) if client.vm in needed)
    return {
        "service_specs": [asdict(service) for service in datacenter.services],
        "service_clients": {client.name: client.every_s for client in watchers},
    }


class Downtimes:
    """Calculates the downtimes of services; again only for those whose silences have changed."""

    def __init__(self, about: Mapping[str, Any]) -> None:
        specs = [_spec(each) for each in about.get("service_specs", ())]
        self._every_s: Mapping[str, float] = about.get("service_clients", {})
        parts = {spec.name: with_needed(spec.name, specs) for spec in specs}
        #: Services that clients show, each with those that it needs, and with their VMs.
        self._parts = {
            name: (needed, vms_of(needed))
            for name, needed in parts.items()
            if not any(group.over for each in needed for group in each.groups)
        }
        self._known: dict[str, tuple[object, Sequence[Step]]] = {}

    def of(self, source: Source) -> dict[str, list[Step]]:
        """Return the steps of each service that ended after the first sample, or last."""
        found = _as_measured(source.table("services"))
        silent = self._silences(source) if self._parts else {}
        for name, (needed, vms) in self._parts.items() if silent else ():
            ours = {(vm, ""): silent.get(vm, _NEVER) for vm in vms}
            if name not in self._known or self._known[name][0] != ours:
                self._known[name] = ours, outages(needed, ours, math.inf)[name].steps
            steps = _after_first_answer(self._known[name][1])
            if steps is not None:
                found[name] = steps
        return {
            name: [step for step in steps if step.to_s > source.first_s]
            for name, steps in found.items()
        }

    def _silences(self, source: Source) -> dict[str, Periods]:
        """Return when each VM gave no answer: from the first request that had none."""
        gaps: dict[int, list[Row]] = {}
        for gap in source.table("gaps").values():
            gaps.setdefault(gap["client"], []).append(gap)
        askers: dict[str, list[Periods]] = {}
        for key, (vm, name) in source.table("clients").items():
            if (every_s := self._every_s.get(name)) is None:
                continue
            periods = [(-math.inf, source.first_answer_s(int(key)))]
            for gap in gaps.get(int(key), ()):
                from_s, to_s = gap["began"] + every_s, end_of(gap["ended"])
                if periods[0][1] <= gap["began"] and from_s < to_s:
                    periods.append((from_s, to_s))
            askers.setdefault(vm, []).append(periods)
        return {
            vm: common([Asker(each) for each in several]) if len(several) > 1 else several[0]
            for vm, several in askers.items()
        }


def _after_first_answer(steps: Sequence[Step]) -> list[Step] | None:
    """Return the steps since all users had answers for the first time; None if they never had."""
    until_s, first = 0.0, 0
    while first < len(steps) and steps[first].from_s == until_s:
        until_s, first = steps[first].to_s, first + 1
    return list(steps[first:]) if math.isfinite(until_s) else None


def _as_measured(rows: Mapping[str, Row]) -> dict[str, list[Step]]:
    """Return the steps of the table ``services``."""
    by_name: dict[str, list[Row]] = {}
    for row in sorted(rows.values(), key=lambda row: row["began"]):
        by_name.setdefault(row["name"], []).append(row)
    return {name: list(_steps(states)) for name, states in by_name.items()}


def _steps(rows: Sequence[Row]) -> Iterator[Step]:
    """Yield the steps of one service. A row begins with a sample, its state ``since`` earlier."""
    step, until_s = None, -math.inf
    for row in rows:
        is_down = row["state"] in DOWN
        goes_on = step is not None and (is_down or row["state"] == "unknown")
        at_s = max(until_s, row["began"] if goes_on else row["since"])
        if step is not None:
            until_s = at_s = max(at_s, step.from_s)
            yield replace(step, to_s=at_s)
        step = Step(at_s, math.inf, row.get("share", 0.0), row["reason"]) if is_down else None
    if step is not None:
        yield step


def _spec(written: Mapping[str, Any]) -> ServiceSpec:
    needs, wants = (
        tuple(
            ServiceGroup(**{**group, "kind": GroupKind(group["kind"]), "vms": tuple(group["vms"])})
            for group in written[part]
        )
        for part in ("needs", "wants")
    )
    return ServiceSpec(written["name"], needs, wants, written["objective"])
