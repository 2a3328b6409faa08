"""The top of an experiment's HTML report: the verdict with its reasons, and the main results.

It has two parts, which ``page`` places above the timeline and the tables:

- ``verdict_section`` shows the *answer*: the same verdict and remarks that the terminal prints.
- ``result_tiles`` shows a row of tiles, each with one large number, such as the downtime.

Terms: a *figure* is a named measurement of a run, such as ``rto_s``. A *condition* is a limit on a
figure, and a *finding* says whether it was met. An *account* is the breakdown of an outage by its
causes. A *remedy* is a suggested change to the datacenter file.
"""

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
from fusion.chaos.experiment.evidence import Evidence, Finding, Judgement, Remark, Run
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
from fusion.health.accounts.outage_account import OutageAccount
from fusion.health.accounts.words import format_need
from fusion.health.vm_fates.words import format_returned

#: Beginning of the line about a remedy with which the experiment was rerun, and passed.
PASSES = "passes with"

#: Warnings that are visible at first. The others are collapsed.
_VISIBLE_WARNINGS = 6

#: Figures that get a tile whatever the experiment asked about: downtime and data loss.
_STANDARD_FIGURES = (DOWNTIME, "lost_durable_entries")


def verdict_section(answer: Answer, remedies: Sequence[str] = ()) -> list[Child]:
    """Return the verdict, its effects on VMs, its reasons, the remedies and any warnings.

    ``remedies`` are the lines that the terminal prints about them.
    """
    effect_style = "effect harmful" if answer.vms_down else "effect"
    return [
        _verdict_banner(answer),
        [element("p", _as_sentence(each.text), class_=effect_style) for each in answer.effects],
        None if answer.account is None else _outage_breakdown(answer.account),
        _remark_list(answer),
        _remedies(remedies) if remedies else None,
        _warnings(answer.notices) if answer.notices else None,
    ]


def _verdict_banner(answer: Answer) -> Markup:
    return element(
        "div",
        badge(answer.judgement),
        element("p", answer.headline),
        class_=f"verdict {answer.judgement}",
        role="status",
    )


def _as_sentence(clause: str) -> str:
    return f"{capitalised(clause).removesuffix('.')}."


def _outage_breakdown(account: OutageAccount) -> Markup:
    """Return the outage that decided the verdict, as a bar with one segment per phase."""
    heading = element("h3", f"Why: {format_need(account)}")
    return element("div", heading, account_bar(account), class_="account")


def _remark_list(answer: Answer) -> Markup | None:
    """Return the answer's remaining remarks as a list of labels and texts."""
    if answer.account is None:
        reasons = answer.why
    elif answer.account.is_open:
        # The bar shows every reason but the last: when the ongoing outage is expected to end.
        reasons = answer.why[-1:]
    else:
        reasons = ()  # the bar shows them all
    major_caveats = [caveat for caveat in answer.caveats if not caveat.is_detail]
    omitted_clusters = answer.part  # of a large estate, which wasn't simulated as a whole
    remarks = (*reasons, *answer.faults, *major_caveats, *answer.other_services, *omitted_clusters)
    rows = [[element("dt", each.label), element("dd", each.text)] for each in remarks]
    return element("dl", rows, class_="remarks") if rows else None


def _remedies(lines: Sequence[str]) -> Markup:
    """Return the lines about remedies. Indented ones are YAML for the datacenter file."""
    blocks: list[Child] = []
    for is_yaml, group in groupby(lines, key=lambda line: line.startswith(" ")):
        if is_yaml:
            blocks.append(element("pre", element("code", dedent("\n".join(group))), tabindex="0"))
        else:
            blocks += (element("p", it if it.startswith("-") else capitalised(it)) for it in group)
    is_tested = any(line.startswith(PASSES) for line in lines)
    heading = element("h2", "Tested fix" if is_tested else "What may help")
    return element("div", heading, blocks, class_="remedies")


def _warnings(notices: Sequence[Remark]) -> Markup:
    """Return the notices about anything that didn't go as the experiment's file says."""
    items = [element("li", str(notice)) for notice in notices]
    visible, hidden = items[:_VISIBLE_WARNINGS], items[_VISIBLE_WARNINGS:]
    collapsed = None
    if hidden:
        summary = element("summary", f"and {len(hidden)} more")
        collapsed = element("details", summary, element("ul", hidden))
    return element("div", element("ul", visible), collapsed, class_="warnings", role="alert")


def result_tiles(evidence: Evidence) -> Markup | None:
    """Return the row of tiles; None if there aren't any.

    An inconclusive or aborted run gets none, because readers would take them for its result.
    """
    if evidence.verdict.judgement in (Judgement.INCONCLUSIVE, Judgement.ABORTED):
        return None
    run = evidence.run
    tiles = list(_figure_tiles(evidence))
    knows_vm_outages = bool(run.samples) and not run.unrecorded
    if knows_vm_outages:
        tiles.append(_vms_down_tile(run))
    tiles += _detection_tiles(run)
    if not tiles:
        return None
    return element("dl", tiles, class_="measures", style=f"--in-a-row: {len(tiles)}")


def _figure_tiles(evidence: Evidence) -> Iterator[Markup]:
    """Yield the figure that decided the verdict, then the standard ones that don't repeat it."""
    run, already_shown = evidence.run, None
    finding = deciding_finding(evidence)
    if finding is not None and finding.value is not None:
        yield _deciding_tile(finding, finding.value, run)
        deciding = FIGURES[finding.condition.figure]
        # Several figures, such as ``rto_s``, are the length of the same outage as the downtime.
        is_outage_length = deciding.downtime is not None and deciding.unit == "s"
        already_shown = DOWNTIME if is_outage_length else deciding.name
    for figure in _STANDARD_FIGURES:
        if figure != already_shown and figure in run.outcomes:
            key = FigureKey(figure)
            note = _downtime_note(run) if figure == DOWNTIME else key.meaning
            yield _tile(key.title, key.shown_bare(run.outcomes[figure]), note)


def _deciding_tile(finding: Finding, value: float, run: Run) -> Markup:
    """Return the measured ``value`` with its limit, in the colour of the verdict."""
    condition = finding.condition
    note = [badge(finding.judgement), f" limit {format_bound(condition)}"]
    if vms_not_covered := left_out_vms(condition.figure, run):
        note.append(f"; {vms_not_covered}")
    title = FigureKey.of(condition).title
    return _tile(title, format_measured(value, condition), note, f"decided {finding.judgement}")


def _downtime_note(run: Run) -> str:
    """Return the service or VM that had the downtime, with "so far" if it is still down."""
    condition = ANY_DOWNTIME.condition  # covers all services and VMs
    whose = whose_downtime(condition, run)
    return f"so far, {whose}" if lasting_outage(condition, run) else whose


def _vms_down_tile(run: Run) -> Markup:
    final_states = run.fates  # one for each VM that had downtime
    still_down = sum(each.is_down for each in final_states)
    note = format_returned(final_states) or "at the end of the experiment"
    return _tile("VMs still down", f"{still_down:,}", note, "decided fail" if still_down else None)


def _detection_tiles(run: Run) -> Iterator[Markup]:
    """Yield the times from the first fault to the platform's alarm and to Prometheus's alert."""
    if (alarm_s := alarmed_after_s(run)) is not None:
        note = "from the first fault to the platform's first error"
        yield _tile("Time to alarm", format_seconds(alarm_s), note)
    if (alert := first_alert(run)) and (alert_s := alerted_after_s(run)) is not None:
        note = f"until {alert.name} fired for {alert.of}"
        yield _tile("Time to alert", format_seconds(alert_s), note)


def _tile(title: str, value: str, note: Child, css_class: str | None = None) -> Markup:
    parts = element("dt", title), element("dd", value), element("dd", note, class_="note")
    return element("div", *parts, class_=css_class)
