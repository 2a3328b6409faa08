"""Recovery times cover only failovers: the VMs that they leave out, and runs without a failover."""

from __future__ import annotations

from fusion.availability.services.clients import own_clients
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import ClientResult, Run, TrafficResult
from fusion.chaos.experiment.formatting import format_count, format_outcome, format_seconds
from fusion.chaos.experiment.missing_requests import NAMED
from fusion.chaos.experiment.spec import Condition
from fusion.health.vm_fates.words import format_longest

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
    return next((f"a failover of {each.vm} started" for each in run.recoveries), "")


def why_no_recovery_time(condition: Condition, run: Run) -> str:
    """Return why a recovery time has no value although a guest has failed; else empty."""
    has_failure = condition.figure in OF_RECOVERY and run.guest_outages
    return "no failover restarted a VM" if has_failure else ""


def left_out_vms(figure: str, run: Run) -> str:
    """Return a clause on the VMs whose downtime ``rto_s`` leaves out; empty for other figures."""
    if figure != "rto_s":
        return ""
    covered = set(run.in_rto)
    recovered = {failover.vm for failover in run.recoveries if failover.has_recovered}
    awaited = {failover.vm for failover in run.recoveries if not failover.has_recovered}
    awaited.update(lost.vm for lost in run.lost_vms)
    fates = run.fates
    # A VM that HA has restarted may be down again, or out of reach.
    counted_as_down = covered - (recovered - awaited)
    down = [fate for fate in fates if fate.is_down and fate.vm not in counted_as_down]
    returned = [fate for fate in fates if fate.has_returned and fate.vm not in covered]
    clauses = []
    if down:
        verb = "is" if len(down) == 1 else "are"
        clauses.append(f"{format_count(len(down), 'VM')} that {verb} still down")
    if returned:
        count = format_count(len(returned), "VM")
        clauses.append(
            f"{count} that recovered within {format_longest(returned)} without a failover"
        )
    return f"this value excludes {' and '.join(clauses)}" if clauses else ""


def explain_nothing_to_recover(condition: Condition, run: Run) -> str:
    """Return the sentence of such a pass. A guest that works can still be out of reach."""
    senders: list[ClientResult | TrafficResult] = [*own_clients(run.clients), *run.traffic]
    names = [each.name for each in senders if each.gaps or each.counts.failed]
    names += [f"service {each.name}" for each in run.services if each.outages]
    sentence = format_outcome("no guest failed", condition)
    if not names:
        return f"{sentence}."
    return f"{sentence}, but requests still failed for {format_names(names, NAMED)}."
