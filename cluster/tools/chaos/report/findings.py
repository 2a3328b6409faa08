"""Verdict and findings in a report."""

from __future__ import annotations

from fnmatch import fnmatchcase

from cluster.files.reports.charts.elements import Markup, element
from cluster.tools.chaos.report.relevant_findings import condition_of, relevant_findings
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import Evidence, Finding, Judgement, ObservedFault, Run
from fusion.chaos.experiment.formatting import (
    JUDGEMENTS,
    NOTHING,
    FigureKey,
    format_bound,
    format_count,
    format_measured,
    format_moment,
    format_outcome,
    format_seconds,
)
from fusion.chaos.experiment.reaction_times import (
    alarmed_after_s,
    alerted_after_s,
    first_alert,
    recovered_after_s,
)
from fusion.chaos.experiment.service_figures import OF_OUTAGES, period_of
from fusion.chaos.experiment.spec import Hypothesis
from fusion.chaos.experiment.verdict import explain_waits

#: Figures of the answers that clients get.
OF_ANSWERS = ("answered_share", "latency_p95_s", "longest_gap_s", "availability", "errors")

#: Said where VMs send each other requests, for readers who expect services of several tiers.
ON_ITS_OWN = (
    "Each VM answers its clients without waiting for the VMs that it depends on. To measure what "
    "users see, group the VMs under 'services' in the datacenter file, and use the service "
    "figures."
)

_MOST_WARNINGS = 6  # the others are folded
_MOST_NAMED = 8

#: Shapes by judgement, so that colour is not the only difference.
_SHAPES = {
    Judgement.PASS: "M5 12.5l4.5 4.5L19 7.5",
    Judgement.FAIL: "M6.5 6.5l11 11M17.5 6.5l-11 11",
    Judgement.INCONCLUSIVE: "M9 9.5a3 3 0 1 1 4.4 2.6c-.9.5-1.4 1-1.4 2v.4M12 17.6v.1",
    Judgement.ABORTED: "M6 6h12v12H6z",
}


def verdict(evidence: Evidence) -> Markup:
    """Return the head of the report: the question, the judgement, and its reason."""
    experiment, found = evidence.experiment, evidence.verdict
    facts = (
        ("experiment", experiment.name),
        ("datacenter", experiment.scenario),
        ("world", str(evidence.world)),
        ("seed", str(evidence.seed)),
        ("time", format_seconds(experiment.duration_s)),
    )
    return element(
        "header",
        element("p", "Chaos experiment", class_="kicker"),
        element("h1", experiment.question),
        element(
            "div",
            badge(found.judgement),
            element("p", found.why),
            class_=f"verdict {found.judgement}",
            role="status",
        ),
        element(
            "dl",
            [element("div", element("dt", name), element("dd", value)) for name, value in facts],
            class_="facts",
        ),
    )


def warnings(evidence: Evidence) -> Markup | None:
    """Return the warnings: broken invariants, and faults that had no effect or were not undone."""
    run = evidence.run
    texts = [f"Aborted: {run.aborted}"] if run.aborted not in {"", evidence.verdict.why} else []
    texts += [f"Invariant violated: {violation}" for violation in run.violations]
    texts += [
        f"Invariant violated without any fault: {violation}"
        for violation in evidence.control.violations
    ]
    texts += [
        f"Not healed: {fault.name} ({', '.join(fault.targets)}): {fault.unhealed}"
        for fault in run.faults
        if fault.unhealed
    ]
    texts += [_unseen(fault) for fault in run.faults if fault.missed or not fault.observed]
    texts += [
        f"Empty target: {fault.name} ({format_names(fault.targets, _MOST_NAMED)}): {why}"
        for fault in run.faults
        if (why := fault.why_empty)
    ]
    texts += [
        f"Not carried out: {order} at {format_seconds(order.at_s)} {order.problem}"
        for order in run.orders
        if order.problem and not order.may_fail
    ]
    texts += [
        f"Done with a warning: {order} at {format_seconds(order.at_s)}: {order.warning}"
        for order in run.orders
        if order.warning
    ]
    if not texts:
        return None
    items = [element("li", text) for text in texts]
    more = items[_MOST_WARNINGS:]
    return element(
        "div",
        element("ul", items[:_MOST_WARNINGS]),
        element("details", element("summary", f"and {len(more)} more"), element("ul", more))
        if more
        else None,
        class_="warnings",
        role="alert",
    )


def _unseen(fault: ObservedFault) -> str:
    at = f" at {format_names(fault.missed, _MOST_NAMED)}" if fault.observed else ""
    return f"Not observed: {fault.name}{at}{f' ({fault.unseen})' if fault.unseen else ''}"


def measures(evidence: Evidence) -> list[Markup]:
    """Return the most important figures that have a value."""
    run = evidence.run
    alert = first_alert(run)
    moments = (
        (_ALARM, alarmed_after_s(run), "from the first fault to the platform's first error"),
        ("Time to alert", alerted_after_s(run), f"until {alert.name} of {alert.of} fired")
        if alert
        else ("Time to alert", None, ""),
        ("All VMs recovered", recovered_after_s(run), "after the first fault"),
    )
    measured = [
        (name, format_seconds(after_s), note)
        for name, after_s, note in moments
        if after_s is not None
    ]
    asked = [
        (
            name + _of_worst(figure, run),
            FigureKey(figure).shown(run.outcomes[figure]),
            note or period_of(figure, run) or _without_faults(evidence, figure),
        )
        for name, figure, note in _OUTCOMES
        if figure in run.outcomes
    ]
    first = 2 if "service_error_budget_used" in run.outcomes else 1  # it stays beside the downtime
    tiles = [*measured[:1], *asked[:first], *measured[1:], *asked[first:]]
    if not tiles:
        return []
    in_a_row = len(tiles) if len(tiles) <= _MOST_IN_A_ROW else -(-len(tiles) // 2)
    drawn = [
        element(
            "div",
            element("dt", name),
            element("dd", value),
            element("dd", note, class_="note") if note else None,
        )
        for name, value, note in tiles
    ]
    notes = []
    if {_ALARM, _DETECT} <= {name for name, _, _ in tiles}:
        notes.append(_ALARM_AND_DETECT)
    if run.alerts is None and run.faults:
        notes.append("Without Prometheus, alerts are unknown.")
    notes += filter(None, [explain_waits(run)])
    return [
        element("dl", drawn, class_="measures", style=f"--in-a-row: {in_a_row}"),
        *([element("p", " ".join(notes), class_="note explained")] if notes else []),
    ]


def _of_worst(figure: str, run: Run) -> str:
    """Return the end of a title that names the service behind ``figure``, if they differ."""
    if figure not in OF_OUTAGES:
        return ""
    values = {each.name: OF_OUTAGES[figure](each, 0.0) for each in run.services}
    is_same = len(set(values.values())) < 2
    return "" if is_same else f" ({max(values, key=values.__getitem__)})"


def _without_faults(evidence: Evidence, figure: str) -> str:
    """Return the value of a figure without faults, unless it is the same."""
    key, control = FigureKey(figure), evidence.control.outcomes.get(figure)
    without = key.shown(control)
    same = control is None or without == key.shown(evidence.run.outcomes[figure])
    return "" if same else f"{without} without faults"


_MOST_IN_A_ROW = 5
_ALARM, _DETECT = "Time to alarm", "Time to detect"
_ALARM_AND_DETECT = (
    "An alarm is raised as soon as a host misses its heartbeats. The VRM declares the host dead "
    "only when it is certain, because a VM must never run twice. The time to detect can therefore "
    "be longer than the time to alarm."
)

_OUTCOMES = (
    ("Service downtime", "service_lost_s", ""),
    ("Error budget used", "service_error_budget_used", ""),
    (_DETECT, "detection_s", "from the loss of a VM until the failure was confirmed"),
    ("Longest failover", "rto_s", "from the loss of a VM until it ran again"),
    ("Longest gap", "longest_gap_s", ""),
    ("Availability for clients", "availability", ""),
    ("Lost durable entries", "lost_durable_entries", ""),
    ("Unfinished failovers", "given_up", ""),
)


def findings(evidence: Evidence) -> list[Markup]:
    """Return a list of all findings; failed ones come first."""
    rank = (Judgement.ABORTED, Judgement.FAIL, Judgement.INCONCLUSIVE, Judgement.PASS)
    found, left_out = relevant_findings(evidence.verdict)
    ordered = sorted(found, key=lambda each: rank.index(each.judgement))
    notes = [left_out] if left_out else []
    if judges_tiers(evidence):
        notes.append(ON_ITS_OWN)
    return [
        element("ol", [_finding(each) for each in ordered], class_="findings"),
        *(element("p", note) for note in notes),
    ]


def judges_tiers(evidence: Evidence) -> bool:
    """Return whether clients are asked about VMs that send requests to others themselves, and no
    service says what belongs together.
    """
    if evidence.run.services:
        return False
    conditions = [condition_of(finding) for finding in evidence.verdict.findings]
    patterns = [each.pattern or "*" for each in conditions if each.figure in OF_ANSWERS]
    senders = {each.sender for each in evidence.run.traffic}
    return any(
        client.vm in senders and fnmatchcase(client.vm, pattern)
        for client in evidence.run.clients
        for pattern in patterns
    )


def summary(evidence: Evidence) -> str:
    """Return a sentence with the number of findings per judgement."""
    judged = [finding.judgement for finding in relevant_findings(evidence.verdict)[0]]
    parts = [
        f"{judged.count(each)} {JUDGEMENTS[each].lower()}" for each in Judgement if each in judged
    ]
    return f"{format_count(len(judged), 'finding')}: {', '.join(parts)}" if judged else ""


def _says_more(finding: Finding) -> bool:
    """Return whether the sentence has more content than the judgement and the value beside it."""
    condition = condition_of(finding)
    outcome = format_outcome(format_measured(finding.value, condition), condition)
    return finding.sentence not in {"Held.", f"{outcome}."}


def _finding(finding: Finding) -> Markup:
    is_hypothesis = isinstance(finding.of, Hypothesis)
    condition = condition_of(finding)
    key = FigureKey.of(condition)
    name = finding.of.name if isinstance(finding.of, Hypothesis) else key.title
    of = finding.of
    note = f"{key.phrase}, {format_moment(of)}" if isinstance(of, Hypothesis) else key.meaning
    value = finding.value
    facts = (
        (
            "measured",
            format_measured(value, condition) if key.unit == "share" else key.shown(value),
        ),
        ("bound", format_bound(condition)),
        ("without faults", key.shown(finding.control)),
    )
    return element(
        "li",
        badge(finding.judgement),
        element(
            "div",
            element("h3", name, element("small", "hypothesis" if is_hypothesis else "expectation")),
            element("p", finding.sentence) if _says_more(finding) else None,
            element("p", f"{note[:1].upper()}{note[1:]}", class_="note"),
        ),
        element(
            "dl",
            [
                element("div", element("dt", label), element("dd", value or NOTHING))
                for label, value in facts
            ],
        ),
        class_=str(finding.judgement),
    )


def badge(judgement: Judgement, words: str = "") -> Markup:
    """Return a badge for ``judgement`` with its name, or with other ``words``."""
    shape = element(
        "svg",
        element("path", d=_SHAPES[judgement]),
        viewBox="0 0 24 24",
        width=18,
        height=18,
        aria_hidden="true",
    )
    return element("strong", shape, words or JUDGEMENTS[judgement], class_=f"badge {judgement}")
