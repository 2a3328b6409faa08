"""Limits on recovery times in a run without a failover, which has no value for them."""

from __future__ import annotations

from fusion.availability.services.clients import own_clients
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import ClientResult, Run, TrafficResult
from fusion.chaos.experiment.formatting import format_outcome, format_seconds
from fusion.chaos.experiment.missing_requests import NAMED
from fusion.chaos.experiment.spec import Condition

OF_RECOVERY = frozenset({"rto_s", "detection_s"})


def limits_recovery(condition: Condition) -> bool:
    """Return whether ``condition`` is an upper limit on a recovery time."""
    return condition.figure in OF_RECOVERY and condition.is_upper_limit and condition.holds(0.0)


def had_nothing_to_recover(condition: Condition, run: Run) -> bool:
    """Return whether ``condition`` limits a recovery time, and no guest of ``run`` has failed."""
    was_measured = "failovers" in run.outcomes
    return limits_recovery(condition) and was_measured and not first_failure(run)


def first_failure(run: Run) -> str:
    """Return a clause on the first failure of a guest; empty if it is known that none failed."""
    if run.unrecorded:
        return run.unrecorded
    if run.guest_outages:
        outage = run.guest_outages[0]
        first = outage.failures[0]
        return f"{outage.vm} {first.cause.predicate} at {format_seconds(round(first.from_s, 1))}"
    return next((f"a failover of {each.vm} began" for each in run.recoveries), "")


def why_no_recovery_time(condition: Condition, run: Run) -> str:
    """Return why a recovery time has no value although a guest has failed; else empty."""
    if condition.figure not in OF_RECOVERY or not run.guest_outages:
        return ""
    outage = run.guest_outages[0]
    if outage.is_open:
        return f"{first_failure(run)}, and no failover restarted it"
    back = f"worked again after {format_seconds(outage.recovery_s)} without a failover"
    return f"{first_failure(run)}, and {back}"


def without_longer_outages(condition: Condition, run: Run) -> str:
    """Return a clause for a pass of ``rto_s``, on guests that were down for longer."""
    if condition.figure != "rto_s" or not condition.is_upper_limit:
        return ""
    longer = {
        outage.vm
        for outage in run.guest_outages
        if not condition.holds(min(outage.to_s, run.lasted_s) - outage.down_since_s)
    }
    names = format_names(sorted(longer), NAMED)
    return f"; longer outages without a failover do not count: {names}" if longer else ""


def explain_nothing_to_recover(condition: Condition, run: Run) -> str:
    """Return the sentence of such a pass. A guest that works can still be out of reach."""
    senders: list[ClientResult | TrafficResult] = [*own_clients(run.clients), *run.traffic]
    names = [each.name for each in senders if each.gaps or each.counts.failed]
    names += [f"service {each.name}" for each in run.services if each.outages]
    sentence = format_outcome("no guest failed", condition)
    if not names:
        return f"{sentence}."
    return f"{sentence}, but {format_names(names, NAMED)} lost answers all the same."
