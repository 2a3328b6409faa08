"""The pairs of failures that a survey would try."""

from cluster.tools.survey.analysis.harm import Case
from cluster.tools.survey.survey import Survey


def planned_pairs(survey: Survey) -> list[Case]:
    """Return the pairs that follow from the single failures so far, in their order."""
    return survey._by_bound(survey._pairs(lambda: False))
