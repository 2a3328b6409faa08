"""Check that services answer before anything fails: else every failure would seem to break them."""

from __future__ import annotations

from cluster.tools.survey.analysis.harm import FIRST_S, TrialResult
from fusion.errors import Refused


def check_answers(result: TrialResult) -> None:
    """Raise ``Refused`` if a service had no answer from the beginning of the run, before the first
    failure.
    """
    for name, harm in result.harms.items():
        for step in harm.steps:
            if step.from_s <= FIRST_S / 2 and step.to_s >= FIRST_S:
                raise Refused(
                    f"{name} doesn't respond even without a failure: requests don't reach "
                    f"'{step.reason}'; add clients with a port that its security groups allow or, "
                    "if only other VMs may reach it, reference their traffic with 'over'"
                )
