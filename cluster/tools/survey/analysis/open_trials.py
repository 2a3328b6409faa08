"""Trials whose result a known limit of the model could reverse."""

from __future__ import annotations

from cluster.tools.survey.analysis.harm import TrialResult
from fusion.chaos.experiment.limits.space import on_full_datastores
from fusion.spec import Datacenter


def why_open(result: TrialResult, datacenter: Datacenter) -> str:
    """Return a clause if a VM that has returned in a trial might really stay down; else empty.

    The other known limits concern latencies, operations and faults that no trial has.
    """
    returned = {fate.vm for fate in result.fates if fate.has_returned}
    return next(on_full_datastores(returned, datacenter), "")
