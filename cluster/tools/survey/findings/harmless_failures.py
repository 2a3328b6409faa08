"""Harmless failures: those after which everything returns by itself."""

from __future__ import annotations

from cluster.tools.survey.analysis.harm import TrialResult
from cluster.tools.survey.findings.reasons import Reasons


def is_harmless(result: TrialResult, reasons: Reasons) -> bool:
    """Return whether a trial shows no more than a failover: all VMs and services return with their
    data, and management and the quorum of the other hosts are unaffected.
    """
    is_doubtful = result.problem or result.unfinished
    waits = any(fate.is_down for fate in result.fates) or any(
        harm.stuck for harm in result.harms.values()
    )
    loses_data = result.lost_entries or result.lost or result.from_copies
    failed = {failure.part.name for _, failure in result.case.failures}
    voteless = (result.quorum.without_quorum | result.quorum.reset) - failed
    spreads = voteless or reasons.without_quorum(result) or reasons.stops_management(result)
    return not (is_doubtful or waits or loses_data or spreads)
