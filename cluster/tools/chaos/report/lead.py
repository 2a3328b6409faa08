"""The top of a report: the condition that decided, its account, and a few other figures."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import groupby
from textwrap import dedent

from cluster.files.reports.charts.elements import Child, Markup, element
from cluster.tools.chaos.report.account_lanes import account_bar
from cluster.tools.chaos.report.answer import Answer
from cluster.tools.chaos.report.findings import badge
from fusion.base.names import capitalised
from fusion.chaos.experiment.deciding import deciding_finding
from fusion.chaos.experiment.downtime_figure import whose_downtime
from fusion.chaos.experiment.evidence import Evidence, Judgement, Remark, Run
from fusion.chaos.experiment.figures import DOWNTIME, FIGURES
from fusion.chaos.experiment.formatting import (
    FigureKey,
    format_bound,
    format_measured,
    format_seconds,
)
from fusion.chaos.experiment.lasting_outages import lasting_outage
from fusion.chaos.experiment.open_questions import ANY_DOWNTIME
from fusion.chaos.experiment.reaction_times import alarmed_after_s, alerted_after_s, first_alert
from fusion.chaos.experiment.recovery_times import left_out_vms
from fusion.health.accounts.words import format_need
from fusion.health.vm_fates.words import format_returned

#: Beginning of the line on a remedy that has passed its test.
PASSES = "passes with"

_MOST_WARNINGS = 6  # the others are folded


def lead(answer: Answer, remedies: Sequence[str] = ()) -> list[Child]:
    """Return the answer as the summary has it, with its account as one bar."""
    verdict = element(
        "div",
        badge(answer.judgement),
        element("p", answer.headline),
        class_=f"verdict {answer.judgement}",
        role="status",
    )
    kind = "effect harmful" if answer.vms_down else "effect"
    effects = [element("p", _sentence(each.text), class_=kind) for each in answer.effects]
    why = answer.why
    bar = None
    if (account := answer.account) is not None:
        need = element("h3", f"Why: {format_need(account)}")
        bar = element("div", need, account_bar(account), class_="account")
        why = why[-1:] if account.is_open else ()  # the bar has all but the recovery estimate
    caveats = (caveat for caveat in answer.caveats if not caveat.is_detail)
    remarks = (*why, *answer.faults, *caveats, *answer.other_services, *answer.part)
    pairs = [[element("dt", each.label), element("dd", each.text)] for each in remarks]
    return [
        verdict,
        effects,
        bar,
        element("dl", pairs, class_="remarks") if pairs else None,
        _remedies(remedies) if remedies else None,
        _warnings(answer.notices) if answer.notices else None,
    ]


def _remedies(lines: Sequence[str]) -> Markup:
    """Return sentences as text, and the indented lines for the datacenter file as code."""
    parts = [
        element("pre", element("code", dedent("\n".join(group))), tabindex="0")
        if is_code
        else [element("p", line if line.startswith("-") else capitalised(line)) for line in group]
        for is_code, group in groupby(lines, key=lambda line: line.startswith(" "))
    ]
    is_tested = any(line.startswith(PASSES) for line in lines)
    heading = element("h2", "Tested fix" if is_tested else "What may help")
    return element("div", heading, parts, class_="remedies")


def _sentence(clause: str) -> str:
    return f"{capitalised(clause).removesuffix('.')}."


def _warnings(notices: Sequence[Remark]) -> Markup:
    items = [element("li", str(notice)) for notice in notices]
    more = items[_MOST_WARNINGS:]
    folded = element("details", element("summary", f"and {len(more)} more"), element("ul", more))
    shown = element("ul", items[:_MOST_WARNINGS])
    return element("div", shown, folded if more else None, class_="warnings", role="alert")


def measures(evidence: Evidence) -> Markup | None:
    """Return tiles with figures. A run without an answer has none, since they would read as one."""
    has_answer = evidence.verdict.judgement not in (Judgement.INCONCLUSIVE, Judgement.ABORTED)
    tiles = list(_tiles(evidence)) if has_answer else []
    if not tiles:
        return None
    return element("dl", tiles, class_="measures", style=f"--in-a-row: {len(tiles)}")


def _tiles(evidence: Evidence) -> Iterator[Markup]:
    run = evidence.run
    others = [DOWNTIME, "lost_durable_entries"]
    finding = deciding_finding(evidence)
    if finding is not None and finding.value is not None:
        condition = finding.condition
        value = format_measured(finding.value, condition)
        note = [badge(finding.judgement), f" limit {format_bound(condition)}"]
        if left_out := left_out_vms(condition.figure, run):
            note.append(f"; {left_out}")
        yield _tile(FigureKey.of(condition).title, value, note, f"decided {finding.judgement}")
        asked = FIGURES[condition.figure]
        # Most figures of time measure the same outage.
        is_downtime = asked.downtime is not None and asked.unit == "s"
        others = [it for it in others if it != (DOWNTIME if is_downtime else asked.name)]
    for key in (FigureKey(figure) for figure in others if figure in run.outcomes):
        note_of_key = _whose_downtime(run) if key.figure == DOWNTIME else key.meaning
        yield _tile(key.title, key.shown_bare(run.outcomes[key.figure]), note_of_key)
    if run.samples and not run.unrecorded:
        yield _vms_down(run)
    if (alarm_s := alarmed_after_s(run)) is not None:
        since = "from the first fault to the platform's first error"
        yield _tile("Time to alarm", format_seconds(alarm_s), since)
    if (alert := first_alert(run)) and (alert_s := alerted_after_s(run)) is not None:
        until = f"until {alert.name} fired for {alert.of}"
        yield _tile("Time to alert", format_seconds(alert_s), until)


def _whose_downtime(run: Run) -> str:
    condition = ANY_DOWNTIME.condition
    whose = whose_downtime(condition, run)
    return f"so far, {whose}" if lasting_outage(condition, run) else whose


def _vms_down(run: Run) -> Markup:
    fates = run.fates
    down = sum(fate.is_down for fate in fates)
    note = format_returned(fates) or "at the end of the experiment"
    return _tile("VMs still down", f"{down:,}", note, "decided fail" if down else None)


def _tile(name: str, value: str, note: Child, style: str | None = None) -> Markup:
    parts = element("dt", name), element("dd", value), element("dd", note, class_="note")
    return element("div", *parts, class_=style)
