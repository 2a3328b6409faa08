"""Converts ``faults:`` and ``failure_rates:`` of a datacenter file into plans."""

from __future__ import annotations

from typing import Any

from cluster.files.datacenter.schema import fault_schema as schema
from fusion.chaos.faults import distributions
from fusion.chaos.faults.kinds import PLANNED_KINDS
from fusion.chaos.faults.parameters import key_of
from fusion.chaos.faults.plan import Between, FaultPlan, plan_fields, recurrence


def fault_plan(faults: schema.Faults) -> FaultPlan:
    """Return the plan that ``faults`` describes."""
    kinds = {}
    for kind in PLANNED_KINDS:
        entry = getattr(faults, kind)
        if entry is not None:
            values = {name: _value(getattr(entry, key_of(name))) for name in plan_fields(kind)}
            if "between" in values:
                values["between"] = tuple(map(Between, values["between"]))
            kinds[kind] = recurrence(kind, values)
    return FaultPlan(kinds, faults.heal)


def _value(written: Any) -> Any:
    match written:
        case list():
            return tuple(written)
        case schema.ConstantTime():
            return distributions.Fixed(written.value)
        case schema.UniformTime():
            return distributions.Uniform(written.low, written.high)
        case schema.ExponentialTime():
            return distributions.Exponential(written.mean)
        case schema.WeibullTime():
            return distributions.Weibull(written.shape, written.scale)
        case schema.LogNormalTime():
            return distributions.LogNormal(written.median, written.sigma)
    return written
