"""Text for figures, values and conditions in reports and on terminals."""

from __future__ import annotations

import math
from dataclasses import dataclass

from fusion.availability.alarms import ALARMS
from fusion.availability.services.error_budget import format_used
from fusion.base.names import WILDCARD, capitalised
from fusion.chaos.experiment.evidence import Finding, Judgement
from fusion.chaos.experiment.figures import (
    ERROR_BUDGET_USED,
    FIGURES,
    OF_WORST_SERVICE,
    SERVICE_AVAILABILITY,
    FigureScope,
)
from fusion.chaos.experiment.spec import Comparison, Condition, Hypothesis, When
from fusion.units import format_count as format_count  # noqa: PLC0414  # for importers
from fusion.units import format_duration

NOTHING = "–"

JUDGEMENTS = {
    Judgement.PASS: "Pass",
    Judgement.FAIL: "Fail",
    Judgement.INCONCLUSIVE: "Inconclusive",
    Judgement.ABORTED: "Aborted",
    Judgement.OBSERVED: "Observed",
}

MOMENTS = {
    When.START: "before the faults",
    When.END: "at the end",
    When.EDGE: "before the faults and at the end",
    When.CONTINUOUS: "at all times",
    When.ON_CHAOS: "while a fault is active",
}

_COMPARISONS = {
    Comparison.AT_LEAST: "≥",
    Comparison.AT_MOST: "≤",
    Comparison.EQUAL: "=",
    Comparison.ABOVE: ">",
    Comparison.BELOW: "<",
}
#: Names of figures that are not made of the words of their key.
_PHRASES = {
    "orders_s": "longest operation",
    "given_up": "unfinished failovers",
    "service_lost_s": "service downtime",
    ERROR_BUDGET_USED: "error budget used",
    "service_longest_outage_s": "longest service outage",
    "service_degraded_s": "degraded service",
    "service_unmeasured_s": "unmeasured time",
    "service_up_share": "users served",
}
_WORDS = {
    "answered": "requests answered",
    "vm": "VM",
    "vms": "VMs",
    "vrm": "VRM",
    "cpu": "CPU",
    "ready": "ready time",
    "rto": "RTO",
    "rpo": "RPO",
    "p95": "p95",
}

#: Beginning of the sentence of an expectation without a value.
UNMEASURED = "Could not be measured"


@dataclass(frozen=True, slots=True)
class FigureKey:
    """Name of a figure in evidence: ``figure``, or ``figure@pattern`` for some of the entities."""

    figure: str
    pattern: str = ""

    @classmethod
    def of(cls, condition: Condition) -> FigureKey:
        return cls(condition.figure, condition.pattern)

    @classmethod
    def parsed(cls, text: str) -> FigureKey:
        figure, _, pattern = text.partition("@")
        return cls(figure, pattern)

    def __str__(self) -> str:
        return f"{self.figure}@{self.pattern}" if self.pattern else self.figure

    @property
    def title(self) -> str:
        """The name in words, as a heading: ``Longest gap of web-*``, ``VMs running (share)``."""
        suffix = " (share)" if self.figure.endswith("_share") else ""
        return f"{capitalised(self.phrase)}{suffix}"

    @property
    def phrase(self) -> str:
        """The name in words, within a sentence: ``longest gap of web-*``, ``VMs running``."""
        name = self.figure.removesuffix("_s").removesuffix("_share").removesuffix("_kwh")
        words = " ".join(_WORDS.get(word, word) for word in name.split("_"))
        words = _PHRASES.get(self.figure, words)
        return f"{words} of {self.pattern}" if self.pattern else words

    @property
    def meaning(self) -> str:
        figure = FIGURES.get(self.figure)
        if figure is None:
            return ""
        alarm = ALARMS.get(self.pattern) if figure.by is FigureScope.ALARM else None
        if alarm is not None:
            return alarm.meaning
        names_one = self.pattern and not WILDCARD.search(self.pattern)
        return figure.meaning.removesuffix(OF_WORST_SERVICE) if names_one else figure.meaning

    @property
    def unit(self) -> str:
        figure = FIGURES.get(self.figure)
        return figure.unit if figure else ""

    def shown(self, value: float | None) -> str:
        """Return ``value`` with this figure's unit."""
        if value is None or math.isnan(value):
            return NOTHING
        match self.unit:
            case "s":
                return format_seconds(value)
            case "share" if self.figure == ERROR_BUDGET_USED:
                return format_used(value)
            case "share" if self.figure == SERVICE_AVAILABILITY:
                return _rounded_down(value)
            case "share":
                return format_share(value)
            case unit:
                return f"{value:,.5g} {_one(unit) if value == 1 else unit}".strip()

    def shown_bare(self, value: float | None) -> str:
        """Return ``value`` for a place after the figure's name, which has the unit of a count."""
        return self.shown(value) if self.unit in {"s", "share"} else self.shown(value).split()[0]

    def between(self, low: float, high: float) -> str:
        """Return a range of values: ``0 to 10 migrations``, ``2ms to 13ms``."""
        if low == high:
            return self.shown(high)
        lowest = self.shown(low) if self.unit in {"s", "share"} else f"{low:,.5g}"
        return f"{lowest} to {self.shown(high)}"

    def shown_difference(self, value: float) -> str:
        """Return a difference of two values; that of shares is in points, not in percent."""
        size = f"{abs(value) * 100:.3g} points" if self.unit == "share" else self.shown(abs(value))
        return size if not value else f"{'+' if value > 0 else '−'}{size}"


def key_of(condition: Condition) -> str:
    """Return the key of the figure of ``condition`` in measurements and outcomes."""
    return f"{condition.figure}@{condition.pattern}" if condition.pattern else condition.figure


def format_condition(condition: Condition) -> str:
    """Return ``condition`` in words: ``longest gap of web-* ≤ 3s``."""
    return f"{FigureKey.of(condition).phrase} {format_bound(condition)}"


def format_hypothesis(hypothesis: Hypothesis) -> str:
    """Return ``hypothesis`` in words: ``VMs running ≥ 90 %, all the time``."""
    return f"{format_condition(hypothesis.condition)}, {format_moment(hypothesis)}"


def format_moment(hypothesis: Hypothesis) -> str:
    """Return the time at which it must hold: ``all the time, or not for longer than 20s``."""
    tolerance_s = hypothesis.tolerance_s
    tolerated = f", except for up to {format_seconds(tolerance_s)} at a time" if tolerance_s else ""
    return f"{MOMENTS[hypothesis.when]}{tolerated}"


def format_finding(finding: Finding) -> str:
    """Return a finding with its subject: the name of a hypothesis, or an expectation."""
    predicate = f"{finding.sentence[:1].lower()}{finding.sentence[1:]}"
    if isinstance(finding.of, Hypothesis):
        return f'"{finding.of.name}" {predicate}'
    measured = not finding.sentence.startswith(UNMEASURED)
    subject = f"{FigureKey.of(finding.of).phrase}:" if measured else format_condition(finding.of)
    return f"{capitalised(subject)} {predicate}"


def format_outcome(shown: str, condition: Condition) -> str:
    """Return a measured value with the bound of ``condition``: ``30s (expected ≤ 20s)``."""
    bound = format_bound(condition).removeprefix("= ")
    return f"{capitalised(shown)} (expected {bound})"


def explain_finding(finding: Finding) -> str:
    """Return a finding as a sentence that can stand alone."""
    if isinstance(finding.of, Hypothesis):
        return f"{format_finding(finding).removesuffix('.')} ({format_hypothesis(finding.of)})."
    return format_finding(finding)


def format_bound(condition: Condition) -> str:
    """Return the bound of ``condition`` with its comparison: ``≤ 30s``; counts have no unit."""
    key = FigureKey.of(condition)
    counts = key.unit not in {"s", "share"}
    value = f"{condition.bound:,.5g}" if counts else key.shown(condition.bound)
    if key.unit == "share":  # with all the nines that were asked for
        value = f"{100 * condition.bound:.13g} %"
    return f"{_COMPARISONS[condition.comparison]} {value}"


def format_measured(value: float | None, condition: Condition) -> str:
    """Return a value of the figure of ``condition``; counts have no unit.

    A share gets further digits while rounding would put it on the wrong side of the bound.
    """
    text = FigureKey.of(condition).shown_bare(value)
    if value is None or not text.endswith("%"):
        return text
    holds, bound = condition.comparison.holds, condition.bound
    for digits in range(4, 18):
        shown = round(float(text.split()[-2].replace(",", "")) / 100, 15)
        if holds(shown, bound) == holds(value, bound):
            break
        text = f"{100 * value:.{digits}g} %"
    return text


def format_seconds(value_s: float) -> str:
    """Return a duration; short ones have two digits."""
    if math.isinf(value_s):
        return "∞"
    if 0 < value_s < 0.01:
        return f"{value_s * 1000:.2g}ms"
    return format_duration(value_s)


def format_period(from_s: float, to_s: float) -> str:
    """Return ``from 5s to 9s``, or ``at 1m50s for 300ms`` if both ends would read the same."""
    began, ended = format_seconds(from_s), format_seconds(to_s)
    if began != ended:
        return f"from {began} to {ended}"
    return f"at {began} for {format_seconds(to_s - from_s)}" if to_s > from_s else f"at {began}"


def format_share(value: float) -> str:
    """Return a share in percent. A value that is not quite 0 or 100 % is never shown as such."""
    text = f"{value * 100:.5g}" if value > 0.9 else f"{value * 100:.3g}"
    if value < 1 and text == "100":
        return "> 99.999 %"
    if 0 < value < 1e-6:
        return "< 0.0001 %"
    return f"{text} %"


def _rounded_down(share: float) -> str:
    """Return an availability in percent, without a nine that it has not reached."""
    decimals = 6 if share > 0.9999 else 3
    units = math.floor(round(share * 10 ** (decimals + 2), 6))
    return f"{units / 10**decimals:.9g} %"


def _one(nouns: str) -> str:
    return f"{nouns.removesuffix('ies')}y" if nouns.endswith("ies") else nouns.removesuffix("s")
