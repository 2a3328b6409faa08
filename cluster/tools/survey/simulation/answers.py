"""Check that services answer before anything fails: else every failure would seem to break them."""

from __future__ import annotations

from cluster.tools.survey.analysis.harm import FIRST_S, TrialResult
from fusion.errors import Refused
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.words import format_wait


def check_answers(result: TrialResult) -> None:
    """Raise ``Refused`` if a service had no answer from the beginning of the run, before the first
    failure.
    """
    for name, harm in result.harms.items():
        for step in harm.steps:
            if step.from_s <= FIRST_S / 2 and step.to_s >= FIRST_S:
                why = _why(result, step.reason)
                raise Refused(f"{name} doesn't respond even without a failure: {why}")


def _why(result: TrialResult, need: str) -> str:
    waits = (wait for own in result.waits.values() for wait in own)
    full = (wait for wait in waits if wait.cause is WaitCause.DATASTORE_FULL)
    if first := next((it for it in full if it.from_s <= FIRST_S / 2), None):
        return format_wait(first)
    return (
        f"requests don't reach '{need}'; add clients with a port that its security groups allow "
        "or, if only other VMs may reach it, reference their traffic with 'over'"
    )
