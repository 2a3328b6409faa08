"""Ranking of single failures by their harm to VMs, which headline, tables and weak spots share."""

from __future__ import annotations

from cluster.tools.survey.analysis.harm import TrialResult
from cluster.tools.survey.findings.assumed_failures import assumed_failures
from cluster.tools.survey.survey import Survey


def ranked_singles(survey: Survey) -> list[TrialResult]:
    """Return the single failures that were tried. Those that leave most VMs down come first."""
    assumed = assumed_failures(survey)

    def harm(result: TrialResult) -> tuple[int, float, bool, bool, str]:
        [(_, failure)] = result.case.failures
        down = sum(fate.is_down for fate in result.fates)
        # The downtime of a VM that stays down shows only when its trial has repaired the failure.
        extent = len(result.fates) if down else sum(fate.downtime_s for fate in result.fates)
        return (
            -down,
            -extent,
            not failure.is_of_hardware,
            failure in assumed,
            str(failure).casefold(),
        )

    results = (survey.run.known.get(survey.alone(group[0])) for group in survey.classes)
    return sorted((result for result in results if result is not None), key=harm)
