"""The tables of health, for a recorded run and for a running datacenter."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import Any

from cluster.telemetry.state_history.health.course import (
    Condition,
    conditions_of,
    course,
    next_change_s,
    signature,
)
from cluster.telemetry.state_history.health.downtimes import downtimes_of
from cluster.telemetry.state_history.health.failures import failure_rows
from cluster.telemetry.state_history.health.losses import platform_losses
from cluster.telemetry.state_history.health.running_totals import running_totals
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.sections.timeline import StateTimeline
from cluster.telemetry.state_history.source import Counts, Row, Source, launch_end_s, written
from fusion.availability.services.error_budget import error_budget, name_budget

#: Tables, logs and facts on which health depends.
_INPUTS = frozenset(
    {"services", "clients", "gaps", "gateway_away", "first_answers", "earlier_downtimes"}
    | {"accounts", "failovers", "alarms", "faults", "host_looks"}
    | {"pools", "programs", "probes", "supervisor_away", "out_of_sync"}
)


class HealthTables:
    """Adds the changes of the tables of health to the samples of one state history."""

    def __init__(self) -> None:
        self._health = StateTimeline("health", digits=3)
        self._rows: dict[str, dict[str, Row]] = {}
        self._conditions: Sequence[Condition] = ()
        self._signature: tuple[float, ...] | None = None
        self._due_s = -math.inf
        self._is_launched = False

    def follow(self, source: Source, changes: Patch) -> Patch:
        """Return the changes of health with the last sample, which has brought ``changes``.

        Most samples change nothing on which health depends, and cost nothing here.
        """
        last, patch = source.counts[-1], Patch()
        changed = {*changes.tables, *changes.logs, *changes.facts}
        if changed & _INPUTS or signature(last) != self._signature or last[0] >= self._due_s:
            self.add(source, [last], patch)
            self._signature = signature(last)
            self._due_s = next_change_s(self._conditions, last[0])
        self._note_launch([last], patch)
        if (budgets := error_budgets(source.about, last[0])) != source.facts.get("error_budgets"):
            patch.facts["error_budgets"] = budgets
        return patch

    def add(self, source: Source, counts: Sequence[Counts], patch: Patch) -> None:
        """Add all outages and downtimes that have changed, and the health of ``counts``."""
        downtimes, losses = downtimes_of(source), platform_losses(source)
        self._conditions = list(conditions_of(source, losses, downtimes))
        for at_s, row in course(self._conditions, counts):
            self._health.put("", row, at_s, patch)
        steps = {
            f"{step.from_s:.3f} {name}": {
                "name": name,
                "began": written(step.from_s),
                "ended": written(step.to_s),
                "share": round(step.share, 4),
                "reason": step.reason,
            }
            for name, its in downtimes.items()
            for step in its
        }
        self._replace("downtimes", steps, patch)
        self._replace("outages", failure_rows(source), patch)
        self._note_launch(counts, patch)

    def _note_launch(self, counts: Sequence[Counts], patch: Patch) -> None:
        if not self._is_launched and math.isfinite(end_s := launch_end_s(counts)):
            self._is_launched, patch.facts["launch_end"] = True, end_s

    def _replace(self, table: str, rows: dict[str, Row], patch: Patch) -> None:
        patch.replace_rows(table, self._rows.get(table, {}), rows)
        self._rows[table] = rows


def error_budgets(about: Mapping[str, Any], elapsed_s: float) -> dict[str, tuple[float, str]]:
    """Return the error budget of each service, and the name of that budget."""
    specs = about.get("service_specs", ())
    return {
        name: (it["error_budget_s"], name_budget(it["error_budget_period_s"]))
        for name, it in ((s["name"], error_budget(s["objective"], 0.0, elapsed_s)) for s in specs)
    }


def with_health(document: Mapping[str, Any]) -> dict[str, Any]:
    """Return the document of a whole run with the tables of health."""
    source = Source.of(document)
    patch = Patch({"health": {}, "outages": {}, "downtimes": {}})
    HealthTables().add(source, source.counts, patch)
    tables, facts = document["tables"] | patch.tables, patch.facts | document["facts"]
    facts["totals"] = running_totals(source)
    facts["error_budgets"] = error_budgets(
        source.about, source.counts[-1][0] if source.counts else 0
    )
    return {**document, "tables": tables, "facts": facts}
