"""Lanes of VMs with a standby: when they were protected, taken over, and without one."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.reports.charts.elements import Markup
from cluster.files.reports.charts.lanes import Bar, Row, key_entry
from fusion.chaos.experiment.evidence import PROTECTED, TAKING_OVER, UNPROTECTED, Span
from fusion.chaos.experiment.formatting import format_count, format_seconds

_STYLES = {PROTECTED: "well", TAKING_OVER: "broken", UNPROTECTED: "doubtful"}


def protection_rows(spans: Sequence[Span]) -> list[Row]:
    """Return a row for each VM that was ever without its standby."""
    bars: dict[str, list[Bar]] = {span.entity: [] for span in spans if span.state != PROTECTED}
    for span in spans:
        if span.entity in bars:
            bars[span.entity].append(_bar(span))
    return [Row(vm, of_vm) for vm, of_vm in bars.items()]


def others(spans: Sequence[Span]) -> str:
    """Return a sentence about the VMs without a row."""
    quiet = len({span.entity for span in spans}) - len(protection_rows(spans))
    return f"{format_count(quiet, 'other')} protected throughout" if quiet else ""


def key_of_protection(spans: Sequence[Span]) -> list[Markup]:
    """Return the key to the colours that occur."""
    if not protection_rows(spans):
        return []
    found = {span.state for span in spans}
    return [key_entry(style, state) for state, style in _STYLES.items() if state in found]


def _bar(span: Span) -> Bar:
    lasted, began = format_seconds(span.to_s - span.from_s), format_seconds(span.from_s)
    title = f"{span.entity} {span.state} for {lasted}, starting at {began}"
    words = "" if span.state == PROTECTED else span.state
    return Bar(span.from_s, span.to_s, _STYLES[span.state], title, words)
