"""Causes of downtime: rates of failures, times what each of them costs a service.

Two things decide: how long a repair takes, wherever a service waits for it, and how often hosts
fail together. Independent failures hardly ever meet.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence, Set
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import product

import numpy as np

from cluster.tools.survey.analysis.failures import Failure
from cluster.tools.survey.analysis.harm import FIRST_S, OPERATOR_S, Harm
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.analysis.side_effects import affected_hosts
from cluster.tools.survey.costs.pair_costs import pair_terms
from cluster.tools.survey.costs.rates import REPAIRS, Rate, rates_of, repairs_s
from cluster.tools.survey.survey import MeasuredCost
from cluster.tools.survey.yearly.moves import NO_SHIFT, NO_SHIFTS, Shift, Shifts
from fusion.arrays import Floats
from fusion.chaos.faults.kinds import FailureMode, PartyRole, spec_of
from fusion.policy.availability.failover_times import isolation_delay_s, storage_delay_s
from fusion.spec import ClusterSpec, Datacenter

#: Longest time that an operator who has come needs to reboot a guest, beside its boot.
_REBOOT_S = 60.0


@dataclass(frozen=True, eq=False)
class DowntimeCause:
    """Failures that cost ``service`` time: how often, and how many seconds in a year.

    ``each_s`` are possible costs of one of them, and ``rates`` those to which ``a_year`` is
    proportional.
    """

    service: str
    text: str
    a_year: float
    each_s: Floats
    rates: tuple[Rate, ...]
    reason: str

    @cached_property
    def seconds(self) -> float:
        return self.a_year * float(self.each_s.mean())

    @property
    def source(self) -> str:
        return "; ".join(dict.fromkeys(rate.source for rate in self.rates))


def causes_of(
    datacenter: Datacenter, measured: Sequence[MeasuredCost], shifts: Shifts = NO_SHIFTS
) -> list[DowntimeCause]:
    """Return what costs services time. ``shifts`` are the effects of VMs that have moved."""
    found: list[DowntimeCause] = []
    impact = ImpactModel(datacenter)
    for each in measured:
        if len(each.failures) == 1:
            found += _single(impact, each, shifts)
        else:
            found += _pair(datacenter, each, impact.usable_hosts)
    return [cause for cause in found if cause.seconds]


def _single(impact: ImpactModel, measured: MeasuredCost, shifts: Shifts) -> Iterator[DowntimeCause]:
    [failure] = measured.failures
    harms = measured.harms_with(shifts.get(failure, ()))
    for rate in rates_of(impact.datacenter, failure):
        often = rate.a_year * measured.equal
        costs = costs_of(impact, measured, shifts, rate, repairs_s(rate))
        for service, each_s in costs.items():
            yield DowntimeCause(
                service, str(failure), often, each_s, (rate,), harms[service].reason
            )


def costs_of(
    impact: ImpactModel,
    measured: MeasuredCost,
    shifts: Shifts,
    rate: Rate,
    repair_s: Floats | float,
) -> dict[str, Floats]:
    """Return possible costs of a single failure at ``rate``, for each service that it can harm."""
    [failure] = measured.failures
    datacenter = impact.datacenter
    heals_within_s, found = _heals_within_s(datacenter, failure), {}
    own_shifts = shifts.get(failure, {})
    for service, harm in measured.harms_with(own_shifts).items():
        shift = own_shifts.get(service, NO_SHIFT)
        if shift is NO_SHIFT and not (harm.lost_s or harm.stuck):
            continue
        if spec_of(rate.kind).causes(FailureMode.CRASH, PartyRole.VM) and not harm.stuck:
            # It is detected at once, unlike a guest that hangs.
            boots_s = np.full(REPAIRS, impact.specs[failure.part.name].limited_boot_s)
            found[service] = _costs(harm, boots_s, math.inf, shift)
        elif failure.kind.spec.causes(FailureMode.HANG, PartyRole.VM):
            # Its repair is the arrival of the operator, for which no trial waits.
            after_s = min(harm.after_s, _REBOOT_S + impact.specs[failure.part.name].limited_boot_s)
            helped = replace(harm, after_s=after_s, stay_down=False)
            found[service] = _costs(helped, np.full(REPAIRS, repair_s), heals_within_s, shift)
        elif harm.needs_only_reboot:  # the operator need not wait for the repair
            found[service] = np.full(REPAIRS, harm.lost_s + harm.stuck * OPERATOR_S)
        elif harm.resets:
            found[service] = _with_resets(
                datacenter, failure, harm, np.full(REPAIRS, repair_s), shift
            )
        else:
            found[service] = _costs(harm, np.full(REPAIRS, repair_s), heals_within_s, shift)
    return found


def _with_resets(
    datacenter: Datacenter, failure: Failure, harm: Harm, repair_s: Floats, shift: Shift
) -> Floats:
    """Return the costs of a failure after which watchdogs reset hosts.

    Only votes that return before the reset prevent it. Later, the hosts have to boot in any case.
    """
    clusters = _clusters_of(datacenter, failure)
    watchdogs_s = {each.name: each.quorum.watchdog_s for each in clusters if each.quorum}
    watchdog_s = min(watchdogs_s.values(), default=0.0)
    boot_s = max((it.boot_s for it in datacenter.hosts if it.cluster in watchdogs_s), default=0.0)
    if failure.deadly:  # the boot of the dead host is a part of the time after the repair
        least_s = np.where(repair_s + boot_s < watchdog_s, 0.0, watchdog_s + datacenter.renewal_s)
        return _costs(harm, np.maximum(repair_s, least_s), 0.0, shift)
    not_reset = _costs(replace(harm, after_s=0.0), repair_s, watchdog_s, shift)
    reset = _costs(harm, np.maximum(repair_s, watchdog_s + boot_s), 0.0, shift)
    return np.where(repair_s < watchdog_s, not_reset, reset)


def _clusters_of(datacenter: Datacenter, failure: Failure) -> tuple[ClusterSpec, ...]:
    hosts = set(affected_hosts(datacenter, failure))
    names = {host.cluster for host in datacenter.hosts if host.name in hosts}
    return tuple(each for each in datacenter.clusters if each.name in names)


def _costs(harm: Harm, repair_s: Floats, heals_within_s: float, shift: Shift) -> Floats:
    """Return the time that is lost if the repair takes ``repair_s``, at the placements of
    ``shift``.
    """
    which = np.linspace(0, len(shift.lost_s), REPAIRS, endpoint=False).astype(int)
    stuck = np.clip(harm.stuck + shift.stuck[which], 0.0, 1.0)
    lost_s = np.maximum(harm.lost_s + shift.lost_s[which], 0.0)
    lost_s *= np.where(repair_s < heals_within_s, _shares(harm, repair_s), 1.0)
    until_s = np.maximum(lost_s + stuck * (repair_s - harm.lasted_s), 0.0)
    # VMs that have not lost their host need no operator.
    keeps_its_host = harm.stay_down & (repair_s < heals_within_s) & math.isfinite(heals_within_s)
    costs_s = until_s + harm.after_s * ((stuck > 0.0) & (until_s > 0.0) & ~keeps_its_host)
    times_out = harm.can_time_out & (repair_s > harm.times_out_s)
    return np.asarray(np.minimum(costs_s, harm.rebuilt_s) + times_out * harm.reboot_s)


def _shares(harm: Harm, repair_s: Floats) -> Floats:
    """Return the shares of the loss that came first, within ``repair_s``."""
    if not harm.steps or harm.stuck:
        return np.ones(REPAIRS)
    edges = [each for step in harm.steps for each in (step.from_s, step.to_s)]
    lost_s = np.cumsum([each for step in harm.steps for each in (0.0, step.lost_s)])
    return np.asarray(np.interp(FIRST_S + repair_s, edges, lost_s) / max(lost_s[-1], 1e-9))


def _heals_within_s(datacenter: Datacenter, failure: Failure) -> float:
    """Return the time within which the end of ``failure`` helps: later, its VMs have lost their
    host. Those that a death stopped have to be restarted in any case.
    """
    if failure.deadly or failure.is_power_cut or not failure.kind.spec.has_duration:
        return 0.0
    if failure.part.role != "host":
        return math.inf
    ours = replace(datacenter, clusters=_clusters_of(datacenter, failure))
    delay_s = storage_delay_s(ours) if failure.cuts_storage else isolation_delay_s(ours)
    is_cut = failure.kind.spec.cuts_links
    return max(datacenter.lease_s - datacenter.renewal_s, delay_s if is_cut else 0.0)


def _pair(
    datacenter: Datacenter, measured: MeasuredCost, used: Set[str]
) -> Iterator[DowntimeCause]:
    """Yield the cost of failures that meet by chance, and of hosts that fail together.

    A host takes along one of those that VMs can use: else a host without a purpose would make the
    others safer.
    """
    first, second = measured.failures
    text = f"{first}, then {second}"
    hosts = {each.part.name for each in measured.failures if each.part.role == "host"}
    neighbours = len(used) - 1 if len(hosts & used) == 2 else 0
    for one, other in product(rates_of(datacenter, first), rates_of(datacenter, second)):
        for service, harm in measured.harms.items():
            for term in pair_terms(one, other, harm, measured.equal, neighbours):
                yield DowntimeCause(service, text, *term, harm.reason)


def by_service(causes: Iterable[DowntimeCause]) -> defaultdict[str, list[DowntimeCause]]:
    """Return the causes of each service in their order."""
    found = defaultdict[str, list[DowntimeCause]](list)
    for cause in causes:
        found[cause.service].append(cause)
    return found


def mean_repair_s(rate: Rate) -> float:
    return float(repairs_s(rate).mean())
