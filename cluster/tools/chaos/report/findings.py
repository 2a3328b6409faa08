"""Findings in a report."""

from __future__ import annotations

from cluster.files.reports.charts.elements import Markup, element
from cluster.tools.chaos.report.order_reasons import OrderReasons
from cluster.tools.chaos.report.relevant_findings import relevant_findings
from fusion.base.names import capitalised
from fusion.chaos.experiment.deciding import deciding_finding
from fusion.chaos.experiment.evidence import Evidence, Finding, Judgement
from fusion.chaos.experiment.formatting import (
    JUDGEMENTS,
    NOTHING,
    FigureKey,
    format_bound,
    format_count,
    format_measured,
    format_moment,
    format_outcome,
)
from fusion.chaos.experiment.spec import Hypothesis

#: Shapes by judgement, so that colour is not the only difference.
_SHAPES = {
    Judgement.PASS: "M5 12.5l4.5 4.5L19 7.5",
    Judgement.FAIL: "M6.5 6.5l11 11M17.5 6.5l-11 11",
    Judgement.INCONCLUSIVE: "M9 9.5a3 3 0 1 1 4.4 2.6c-.9.5-1.4 1-1.4 2v.4M12 17.6v.1",
    Judgement.ABORTED: "M6 6h12v12H6z",
    Judgement.OBSERVED: "M3 12c5-8 13-8 18 0c-5 8-13 8-18 0zM12 11.9v.2",
}


def findings(evidence: Evidence) -> list[Markup]:
    """Return a list of all findings; failed ones come first."""
    rank = (Judgement.ABORTED, Judgement.FAIL, Judgement.INCONCLUSIVE, Judgement.PASS)
    found, left_out = relevant_findings(evidence.verdict)
    ordered = sorted(found, key=lambda each: rank.index(each.judgement))
    notes = [left_out] if left_out else []
    deciding = deciding_finding(evidence)
    reasons = OrderReasons(evidence.run.orders)
    reasons.once(evidence.verdict.why)
    items = []
    for finding in ordered:
        has_sentence = finding is not deciding and _says_more(finding)  # the lead has the other
        sentence = reasons.once(finding.sentence) if has_sentence else ""
        items.append(_finding(finding, sentence))
    return [
        element("ol", items, class_="findings"),
        *(element("p", note) for note in notes),
    ]


def summary(evidence: Evidence) -> str:
    """Return a sentence with the number of findings per judgement."""
    judged = [finding.judgement for finding in relevant_findings(evidence.verdict)[0]]
    parts = [
        f"{judged.count(each)} {JUDGEMENTS[each].lower()}" for each in Judgement if each in judged
    ]
    return f"{format_count(len(judged), 'finding')}: {', '.join(parts)}" if judged else ""


def _says_more(finding: Finding) -> bool:
    """Return whether the sentence has more content than the judgement and the value beside it."""
    condition = finding.condition
    outcome = format_outcome(format_measured(finding.value, condition), condition)
    return finding.sentence not in {"Held.", f"{outcome}."}


def _finding(finding: Finding, sentence: str) -> Markup:
    is_hypothesis = isinstance(finding.of, Hypothesis)
    condition = finding.condition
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
        ("limit", format_bound(condition)),
        ("without faults", key.shown(finding.control)),
    )
    return element(
        "li",
        badge(finding.judgement),
        element(
            "div",
            element("h3", name, element("small", "hypothesis" if is_hypothesis else "expectation")),
            element("p", sentence) if sentence else None,
            element("p", capitalised(note), class_="note"),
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
