"""Runs of studies by the names of policies and rules."""

from __future__ import annotations

from collections.abc import Mapping
from typing import TYPE_CHECKING

from fusion.errors import InvalidInput
from fusion.studies.decisions.catalogue import checked
from fusion.studies.estate import Estate
from fusion.studies.result import Result
from fusion.studies.state import Decisions

if TYPE_CHECKING:  # policies without history start faster
    from fusion.studies.decisions.overload import Overload


def study(
    estate: Estate,
    until_s: float,
    policy: str,
    parameters: Mapping[str, float],
    *,
    rules: str = "",
    switches_off: bool = True,
    pue: float = 1.0,
    utilisation: bool = False,
) -> Result:
    """Return what the hosts of ``estate`` carry until ``until_s`` under a packaged policy.

    ``rules`` are those of the whole run; without them, it is that of ``fusion.studies.engine``.
    Hosts without VMs stay on if the policy is not to switch them off.
    Raises ``InvalidInput``.
    """
    values = checked(policy, parameters, rules)
    if rules and estate.disk_hosts:
        host, what = next(iter(estate.disk_hosts.items()))
        raise InvalidInput(
            f"the {rules!r} rules don't support host disks, and {host} has to stay on for {what}; "
            "use the default rules"
        )
    if rules:
        from fusion.studies.decisions.cloudsim.run import run as run_by_rules

        overload = _overload(policy, values) if values else None
        return run_by_rules(estate, until_s, overload, pue=pue, utilisation=utilisation)
    from fusion.studies.engine import run

    decisions = decisions_of(policy, values, estate, switches_off=switches_off)
    return run(estate, until_s, decisions, pue=pue, utilisation=utilisation)


def decisions_of(
    policy: str, parameters: Mapping[str, float], estate: Estate, *, switches_off: bool = True
) -> Decisions:
    """Return the decisions of a packaged policy for ``estate``. Raises ``InvalidInput``."""
    values = checked(policy, parameters)
    if policy == "vrm" and estate.cluster_traits.planned.any():
        from fusion.studies.decisions.vrm import VrmDecisions

        return VrmDecisions(estate)
    if policy in ("static", "vrm"):
        from fusion.studies.initial import InitialPlacement

        return InitialPlacement(estate)
    from fusion.studies.decisions.consolidating import Consolidating

    return Consolidating(estate, _overload(policy, values), switches_off=switches_off)


def _overload(policy: str, values: Mapping[str, float]) -> Overload:
    from fusion.studies.decisions.overload import Deviations, Quartiles, Regression, Threshold

    match policy.partition("-")[0]:
        case "thr":
            return Threshold(values["threshold"])
        case "iqr":
            return Quartiles(values["safety"])
        case "mad":
            return Deviations(values["safety"])
    return Regression(values["safety"])
