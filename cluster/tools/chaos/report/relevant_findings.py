"""Selection of the findings of a run, for pages and terminals."""

from __future__ import annotations

from fusion.chaos.experiment.evidence import Finding, Judgement, Verdict
from fusion.chaos.experiment.formatting import format_count


def relevant_findings(verdict: Verdict) -> tuple[tuple[Finding, ...], str]:
    """Return the findings to show, and a sentence about the others, or an empty text.

    A run that ended early can prove a failure, but not that a condition held.
    """
    if verdict.judgement is not Judgement.ABORTED:
        return verdict.findings, ""
    failed = tuple(each for each in verdict.findings if each.judgement is Judgement.FAIL)
    left = len(verdict.findings) - len(failed)
    if not left:
        return failed, ""
    return failed, f"The run ended before {format_count(left, 'finding')} could be evaluated."
