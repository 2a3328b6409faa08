"""The length of the epilogue: the time for which a run goes on after its duration.

The effect of a late fault may wait for a timer. The epilogue lets that happen, so that no rule has
to predict it. ``late_findings`` judges what it shows.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence

from fusion.chaos.experiment.evidence import NO_CONTROL, Judgement, Measurement, Run
from fusion.chaos.experiment.failing_periods import GOOD_REQUESTS
from fusion.chaos.experiment.formatting import format_seconds
from fusion.chaos.experiment.horizon import horizon_s, request_s
from fusion.chaos.experiment.hypotheses import (
    is_tolerating,
    tolerated_until_s,
    unsteady_hypotheses,
)
from fusion.chaos.experiment.missing_requests import OF_LATENCY, parties_of
from fusion.chaos.experiment.spec import Experiment, PlannedFault
from fusion.chaos.experiment.verdict import judge
from fusion.spec import Datacenter

#: Longest epilogue in real time.
LONGEST_REAL_S = 600.0


def planned_epilogue_s(
    experiment: Experiment, datacenter: Datacenter, faults: Iterable[PlannedFault]
) -> float:
    """Return the length of the epilogue if orders take no time, and nothing is open at the end."""
    changes_s = [each.at_s if each.to_the_end else each.at_s + each.lasts_s for each in faults]
    changes_s += [order.at_s for order in experiment.orders]
    return _until_horizon_s(experiment, datacenter, changes_s, experiment.duration_s)


def needed_epilogue_s(experiment: Experiment, datacenter: Datacenter, run: Run) -> float:
    """Return for how long ``run`` has to go on, apart from open tolerances."""
    changes_s = [each.began_s if each.to_the_end else each.ended_s for each in run.faults]
    changes_s += [run.lasted_s if each.ended_s is None else each.ended_s for each in run.orders]
    parties = (party for each in experiment.conditions for party in parties_of(each, run))
    open_s = request_s(experiment, datacenter) if any(party.pending for party in parties) else 0.0
    return max(_until_horizon_s(experiment, datacenter, changes_s, run.lasted_s), open_s)


def longest_epilogue_s(experiment: Experiment, datacenter: Datacenter) -> float:
    """Return a time within which the epilogue of any run has ended."""
    return horizon_s(experiment, datacenter) + longest_tolerance_s(experiment, datacenter)


def longest_tolerance_s(experiment: Experiment, datacenter: Datacenter) -> float:
    """Return the time within which measurements decide on each failure that is tolerated now."""
    tolerances_s = (each.tolerance_s for each in experiment.hypotheses)
    has_latency = any(each.condition.figure in OF_LATENCY for each in experiment.hypotheses)
    recovery_s = GOOD_REQUESTS * request_s(experiment, datacenter) if has_latency else 0.0
    return max(tolerances_s, default=0.0) + recovery_s + experiment.sample_every_s


def first_tolerance_ends_s(
    experiment: Experiment, run: Run, samples: Sequence[Measurement]
) -> float:
    """Return when the first open tolerance ends, unless the gauges change; infinite without one."""
    open_ones = (each for each in experiment.hypotheses if is_tolerating(each, samples, run.faults))
    return min((tolerated_until_s(each, samples) for each in open_ones), default=math.inf)


def is_decided(experiment: Experiment, run: Run) -> bool:
    """Return whether ``run`` has ended early or has failed, so that it needs no epilogue."""
    if run.aborted or unsteady_hypotheses(experiment, run.samples):
        return True
    return judge(experiment, NO_CONTROL, run).judgement is Judgement.FAIL


def explain_too_long(epilogue_s: float, speed: float) -> str:
    """Return a sentence if an epilogue would take too much real time at ``speed``; else empty."""
    if epilogue_s / speed <= LONGEST_REAL_S:
        return ""
    return (
        f"Late effects need an epilogue of {format_seconds(epilogue_s)}, which would take over "
        f"{format_seconds(LONGEST_REAL_S)} of real time; extend the duration by that much."
    )


def _until_horizon_s(
    experiment: Experiment, datacenter: Datacenter, changes_s: Sequence[float], end_s: float
) -> float:
    if not changes_s:
        return 0.0
    quiet_s = max(end_s - max(changes_s), 0.0)
    return max(horizon_s(experiment, datacenter) - quiet_s, 0.0)
