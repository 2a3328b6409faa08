"""Accounts of outages as bars, with one colour for each cause."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.files.reports.charts.axis import union_of
from cluster.files.reports.charts.elements import Markup, element
from cluster.files.reports.charts.lanes import Bar, Row, key_entry
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.formatting import format_period
from fusion.health.accounts.causes import Ending, WaitCause
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from fusion.health.accounts.words import cause_rows, format_span, format_wait

#: Style classes of the causes that a timer ends. Those that share one seldom meet in an outage.
_STYLES = {
    WaitCause.FENCING: "phase-1",
    **dict.fromkeys(
        (WaitCause.DETECTION, WaitCause.ISOLATION_DELAY, WaitCause.STORAGE_DELAY), "phase-2"
    ),
    **dict.fromkeys(
        (WaitCause.QUEUE, WaitCause.START_DELAY, WaitCause.START_TURN, WaitCause.CONTAINER_MOVE),
        "phase-3",
    ),
    WaitCause.GUEST_BOOT: "phase-4",
    **dict.fromkeys(
        (WaitCause.MANAGEMENT, WaitCause.HOST_BOOT, WaitCause.SITE_RECOVERY), "phase-5"
    ),
    **dict.fromkeys((WaitCause.POOL_STALL, WaitCause.ARRAY_BOOT), "phase-6"),
    WaitCause.CONTROLLER_BOOT: "phase-6",
}
_BY_ENDING = {
    Ending.TIMER: "coming",
    Ending.SETTING: "phase-0",
    Ending.REPAIR: "phase-0",
    Ending.UNKNOWN: "off",
}

OF_STORAGE = (
    WaitCause.POOL_STALL,
    WaitCause.POOL_BLOCKED,
    WaitCause.DATASTORE_FULL,
    WaitCause.NO_STORAGE,
    WaitCause.ARRAY_TAKEOVER,
    WaitCause.ARRAY_BOOT,
    WaitCause.CONTROLLER_BOOT,
)


def account_bar(account: OutageAccount) -> Markup:
    """Return the whole downtime as one bar, and below it the same rows as in the summary."""
    parts = []
    legend = []
    for row in cause_rows(account):
        style = _style(row.phase.cause)
        seconds = format_span(row.seconds)
        share = f"flex-grow: {max(100 * row.seconds, 1):.0f}"
        parts.append(element("span", seconds, class_=style, style=share, title=row.text()))
        colour = element("i", class_=f"key {style}")
        legend.append(element("li", colour, element("strong", seconds), f" {row.text()}"))
    shape = "phases open" if account.is_open else "phases"
    return element(
        "div", element("div", parts, class_=shape, aria_hidden="true"), element("ol", legend)
    )


def vm_accounts(run: Run) -> list[OutageAccount]:
    """Return the accounts of VMs, those with the most downtime first."""
    accounts = (account for account in run.accounts if account.kind is AccountKind.VM)
    return sorted(accounts, key=lambda account: -account.lost_s)


def account_row(account: OutageAccount) -> Row:
    bars = []
    for phase in account.phases:
        words = format_wait(phase.wait, with_key=False)
        title = f"{account.name}: {words}, {format_period(phase.from_s, phase.to_s)}"
        bars.append(Bar(phase.from_s, phase.to_s, _style(phase.cause), title, words))
    return Row(account.name, bars, format_span(account.lost_s))


def key_of_causes(causes: Iterable[WaitCause]) -> list[Markup]:
    """Return the key to the colours of ``causes``."""
    by_style: dict[str, list[WaitCause]] = {}
    for cause in dict.fromkeys(causes):
        by_style.setdefault(_style(cause), []).append(cause)
    return [key_entry(style, " or ".join(own)) for style, own in by_style.items()]


def storage_rows(run: Run) -> list[Row]:
    """Return a row for each pool, datastore or array for which any VM has waited."""
    waits: dict[tuple[str, WaitCause], list[tuple[float, float]]] = {}
    for wait in run.waits:
        if wait.cause in OF_STORAGE:
            period = max(wait.from_s, 0.0), min(wait.to_s, run.lasted_s)
            waits.setdefault((wait.subject, wait.cause), []).append(period)
    bars: dict[str, list[Bar]] = {}
    for (subject, cause), periods in waits.items():
        words = cause.spec.words.format(subject, vm="a VM")
        for from_s, to_s in union_of(periods):
            title = f"{words}, {format_period(from_s, to_s)}"
            bars.setdefault(subject, []).append(Bar(from_s, to_s, _style(cause), title, words))
    return [Row(subject, own) for subject, own in bars.items()]


def _style(cause: WaitCause) -> str:
    return _STYLES.get(cause, _BY_ENDING[cause.spec.ending])
