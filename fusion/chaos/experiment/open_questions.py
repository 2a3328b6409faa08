"""Experiments without conditions. They have nothing to pass, and report what happened."""

from __future__ import annotations

import math

from fusion.availability.services.clients import OFTEN_S
from fusion.base.names import capitalised, some_of
from fusion.chaos.experiment.evidence import Finding, Judgement, OrderOutcome, Run
from fusion.chaos.experiment.figures import DOWNTIME
from fusion.chaos.experiment.formatting import format_seconds
from fusion.chaos.experiment.spec import Comparison, Condition
from fusion.health.vm_fates.words import format_fates
from fusion.units import format_count

#: Stands for the question of such an experiment, where its worst outage is to be explained.
ANY_DOWNTIME = Finding(Condition(DOWNTIME, Comparison.AT_MOST, 0.0), Judgement.OBSERVED, "")


def what_became_of_vms(run: Run) -> str:
    """Return a clause on the VMs that were down, which every answer has."""
    if run.unrecorded:
        return f"the VMs' final state is unknown because {run.unrecorded}"
    return format_fates(run.fates, run.switched_off)


def observation(run: Run) -> str:
    """Return the sentence of the verdict ``observed``."""
    clauses = [what_became_of_vms(run)]
    outages = {service.name: service.outages for service in run.services}
    down = [name for name, steps in outages.items() if steps and steps[-1].to_s >= run.lasted_s]
    if down:
        verb = "is" if len(down) == 1 else "are"
        clauses.append(f"{format_count(len(down), 'service')} {verb} still down: {some_of(down)}")
    return f"{capitalised('; '.join(clauses))}."


def why_control_is_unhealthy(control: Run) -> str:
    """Return a sentence if harm came without a fault or an order; else empty."""
    if control.aborted:
        return f"The run without faults didn't finish. {control.aborted}"
    if control.violations:
        return f"An invariant was violated even without faults: {control.violations[0]}"
    outages = [
        (step.from_s, f"service {it.name}") for it in control.services for step in it.outages
    ]
    for each in control.downtimes:
        outages += ((from_s, f"VM {each.vm}") for from_s, _ in each.outages)
    # The control has the orders too. Clients date an outage up to one request early.
    given = (order for order in control.orders if order.outcome is not OrderOutcome.REFUSED)
    ordered_s = min((order.at_s - OFTEN_S for order in given), default=math.inf)
    from_s, name = min(outages, default=(math.inf, ""))
    if from_s >= ordered_s:
        return ""
    return f"Even without faults, {name} was down at {format_seconds(round(from_s, 1))}."
