"""Alerting and recording rules as a replay evaluates them."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import yaml

from cluster.telemetry.observe.places import RULES
from cluster.telemetry.observe.promql_text import duration_ms

Labels = Mapping[str, str]

#: The one kind of template that a replay fills in: a label of the expression's result.
_LABEL_TEMPLATE = re.compile(
    r"(?:\s*\{\{-\s|\{\{)\s*(?:\$labels|\.Labels)\.(\w+)\s*(?:\s-\}\}\s*|\}\})"
)


@dataclass(frozen=True, slots=True)
class Rule:
    """A rule with the settings of its group. Durations and ``limit`` are 0 where none is set.

    ``file`` is empty for a built-in rule. Alerts get ``default_labels`` where they lack them.
    A replay skips a rule that has an ``obstacle``.
    """

    name: str
    is_alert: bool
    expression: str
    labels: Labels = field(default_factory=dict)
    for_ms: int = 0
    keep_firing_ms: int = 0
    interval_ms: int = 0
    limit: int = 0
    file: str = ""
    default_labels: Labels = field(default_factory=dict)
    obstacle: str = ""

    @property
    def fixed_labels(self) -> dict[str, str]:
        """Labels that are the same for all its results; only alerts have templates."""
        return {k: v for k, v in self.labels.items() if not (self.is_alert and "{{" in v)}

    @property
    def labels_with_other_templates(self) -> list[str]:
        """Names of the labels whose templates ``labels_of`` cannot fill in."""
        templated = (name for name in self.labels if name not in self.fixed_labels)
        return [name for name in templated if "{{" in _LABEL_TEMPLATE.sub("", self.labels[name])]

    @property
    def written_series(self) -> list[Labels]:
        """The known labels of each series that it writes."""
        if not self.is_alert:
            return [{**self.fixed_labels, "__name__": self.name}]
        labels = {**self.fixed_labels, "alertname": self.name}
        return [{**labels, "__name__": name} for name in ("ALERTS", "ALERTS_FOR_STATE")]

    def labels_of(self, result: Labels) -> dict[str, str]:
        """Return the labels that the rule gives to a result of its expression, without a name."""
        own = dict(self.labels)
        if self.is_alert:
            for name, text in self.labels.items():
                own[name] = _LABEL_TEMPLATE.sub(lambda found: result.get(found[1], ""), text)
            own["alertname"] = self.name
        labels = {**result, **own, "__name__": ""}
        filled = {name: value for name, value in labels.items() if value}
        return {**self.default_labels, **filled} if self.is_alert else filled


def rules_of(groups: Sequence[Mapping[str, Any]], file: str = "") -> Iterator[Rule]:
    """Yield the rules in the ``groups`` of a valid rule file."""
    for group in groups:
        for rule in group["rules"]:
            labels = {**(group.get("labels") or {}), **(rule.get("labels") or {})}
            yield Rule(
                name=rule.get("alert") or rule["record"],
                is_alert=bool(rule.get("alert")),
                expression=rule["expr"],
                labels={name: value or "" for name, value in labels.items()},
                for_ms=duration_ms(rule.get("for") or ""),
                keep_firing_ms=duration_ms(rule.get("keep_firing_for") or ""),
                interval_ms=duration_ms(group.get("interval") or ""),
                limit=int(group.get("limit") or 0),
                file=file,
            )


def rules_in(folder: Path) -> list[Rule]:
    """Return the rules that were written to ``folder``; recordings come first, in their order."""
    files = sorted((folder / RULES).glob("*.yaml"))
    groups = [group for file in files for group in yaml.safe_load(file.read_bytes())["groups"]]
    return sorted(rules_of(groups), key=lambda rule: rule.is_alert)
