"""Placement of VMs as failures go on: a VM stays where it was restarted.

A host that failed is empty when it returns, and gets VMs of the next one. So members of a service
that stood in one rack may be apart after a while, or the other way round. What a death costs at the
first placement is measured. For later ones it is calculated, which gives the difference.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass

import numpy as np

from cluster.tools.survey.analysis.failures import Failure
from cluster.tools.survey.analysis.harm import FIRST_S, Case, TrialResult, ended_s
from cluster.tools.survey.analysis.hosts import Hosts
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.costs.rates import YEAR_S, rates_of
from cluster.tools.survey.survey import Survey
from fusion.arrays import Floats
from fusion.availability.services.outages import outages
from fusion.base.seeds import generator
from fusion.spec import Datacenter

#: Calculated outages and restarts of VMs in all, and placements for each failure.
_OUTAGES, _RESTARTS, _PLACEMENTS = 2_000, 8_000, 100

#: Time until a VM runs again, where no trial shows it.
_RESTART_S = 25.0

#: What each service loses until the repair, and the share of its users that wait for it.
Losses = Mapping[str, tuple[float, float]]
NOTHING = (0.0, 0.0)

#: A service, and the instant at which each VM that it depends on is back; None if it is not hit.
_Situation = tuple[str, tuple[float | None, ...]]


@dataclass(frozen=True, slots=True)
class Shift:
    """Losses of a service through a failure at later placements, minus those at the first one."""

    lost_s: Floats
    stuck: Floats


#: By the first of the failures that cost each service the same, and by service.
Shifts = Mapping[Failure, Mapping[str, Shift]]

NO_SHIFT, NO_SHIFTS = Shift(np.zeros(1), np.zeros(1)), dict[Failure, Mapping[str, Shift]]()


def shifts_of(survey: Survey, lasts_s: float = YEAR_S) -> Shifts:
    """Return how the effect of failures changes within ``lasts_s`` from the first placement on."""
    datacenter, impact = survey.run.datacenter, survey.impact
    effects = _Effects(datacenter, impact, survey.run.known, survey.run.lasts_s)
    groups = [group for group in survey.classes if effects.known(group[0])]
    deaths = [failure for group in groups for failure in group]
    often = np.array([sum(rate.a_year for rate in rates_of(datacenter, one)) for one in deaths])
    if not often.sum():
        return {}
    hosts = Hosts(datacenter, survey.run.placement)
    tried = [each.alike for each in survey.measured if each.alike and effects.known(each.alike[0])]
    first = {failure: effects.of(failure, hosts) for alike in tried for failure in alike}
    later: dict[Failure, list[Losses]] = {failure: [] for failure in first}
    vms = Counter(survey.run.placement.values())
    restarts = sum(vms[host] for one in deaths for host in impact.hosts_of(one))
    count = min(max(min(_OUTAGES // len(deaths), _RESTARTS // max(restarts, 1)), 10), _PLACEMENTS)
    for _ in _placements(
        hosts, [sorted(impact.hosts_of(one)) for one in deaths], often, lasts_s, count
    ):
        for failure in first:
            later[failure].append(effects.of(failure, hosts))
    found: dict[Failure, Mapping[str, Shift]] = {}
    for alike in tried:
        hit = {name for one in alike for losses in (first[one], *later[one]) for name in losses}
        found[alike[0]] = {name: _shift(name, alike, first, later) for name in sorted(hit)}
    return found


def _shift(
    service: str,
    group: Sequence[Failure],
    first: Mapping[Failure, Losses],
    later: Mapping[Failure, Sequence[Losses]],
) -> Shift:
    before = [first[each].get(service, NOTHING) for each in group for _ in later[each]]
    after = [now.get(service, NOTHING) for each in group for now in later[each]]
    lost_s, stuck = np.subtract(after, before).T
    return Shift(lost_s, stuck)


def _placements(
    hosts: Hosts, deaths: Sequence[Sequence[str]], often: Floats, lasts_s: float, count: int
) -> Iterator[None]:
    """Let ``hosts`` fail one after the other, and yield at ``count`` instants, evenly distributed
    over periods that begin with the first placement.
    """
    rng, yielded, start = generator(1, "survey", "moves"), 0, hosts.placement()
    between_s = YEAR_S / float(often.sum())
    # After as many failures as there are parts, a placement has little to do with the one before.
    step_s = min(max(lasts_s / count, between_s), len(deaths) * between_s)
    while yielded < count:
        hosts.move_to(start)
        next_s = between_s * rng.exponential()
        sample_s = min(step_s, lasts_s) * rng.random()
        while sample_s < lasts_s and yielded < count:
            while next_s < sample_s:
                hosts.fail(deaths[int(rng.choice(len(deaths), p=often / often.sum()))])
                next_s += between_s * rng.exponential()
            yield
            yielded += 1
            sample_s += step_s


class _Effects:
    """Calculated outages of services, from the times that restarts took in trials."""

    def __init__(
        self,
        datacenter: Datacenter,
        impact: ImpactModel,
        known: Mapping[Case, TrialResult],
        lasts_s: float,
    ) -> None:
        self._impact, self._lasts_s = impact, lasts_s
        #: Losses of services so far. Most situations recur at each placement.
        self._known_losses: dict[_Situation, tuple[float, float]] = {}
        #: VMs with a standby, which answer again at once.
        self._protected = {
            planned.spec.name
            for planned in datacenter.vms
            if planned.spec.fault_tolerance is not None
        }
        self._asked: dict[str, set[str]] = {}  # over which traffic, by VM
        self._needing: dict[str, set[str]] = {}  # services, by VM or service
        for service in datacenter.services:
            for group in service.groups:
                for name in (*group.vms, *([group.service] if group.service else [])):
                    self._asked.setdefault(name, set()).add(group.over)
                    self._needing.setdefault(name, set()).add(service.name)
        self._restarts_s: dict[str, dict[str, float]] = {}  # by kind of failure, and VM
        for case, result in known.items():
            (_, failure), *others = case.failures
            for each in result.recoveries if not others else ():
                if ended_s(each) < case.repair_s:
                    took_s = self._restarts_s.setdefault(_kind(failure), {})
                    took_s[each.vm] = ended_s(each) - FIRST_S
        self._usual_s = {
            kind: float(np.mean([*took_s.values()])) for kind, took_s in self._restarts_s.items()
        }

    def known(self, failure: Failure) -> bool:
        """Return whether VMs move to other hosts because of failures like ``failure``."""
        moves = failure.deadly or _kind(failure) in self._restarts_s
        return moves and bool(self._impact.hosts_of(failure))

    def of(self, failure: Failure, hosts: Hosts) -> Losses:
        """Return the effect of ``failure`` at the present placement."""
        hit, homeless = hosts.hit(self._impact.hosts_of(failure))
        hit = [vm for vm in hit if vm not in self._protected]
        waiting = set(homeless)
        took_s = self._restarts_s.get(_kind(failure), {})
        usual_s = self._usual_s.get(_kind(failure), _RESTART_S)
        repair_s = FIRST_S + self._lasts_s
        back_s = {
            vm: repair_s if vm in waiting else FIRST_S + took_s.get(vm, usual_s) for vm in hit
        }
        pools = self._impact.pools
        for vm, each in pools.without(pools.taken_by(failure)).items():  # wherever it runs
            back_s[vm] = max(back_s.get(vm, 0.0), min(FIRST_S + each.until_s, repair_s))
        return self._losses(back_s)

    def _losses(self, back_s: Mapping[str, float]) -> Losses:
        """Return what services lose if VMs are silent from the failure until ``back_s``."""
        dependencies = self._impact.dependencies
        situations = {
            name: (name, tuple(map(back_s.get, dependencies.vms_of(name))))
            for name in self._affected(back_s)
        }
        new = [name for name, it in situations.items() if it not in self._known_losses]
        services = {each.name: each for name in new for each in dependencies.with_needed(name)}
        silent = {
            (vm, over): [(FIRST_S, to_s)]
            for vm, to_s in back_s.items()
            for over in self._asked.get(vm, ())
        }
        repair_s = FIRST_S + self._lasts_s
        for name, outage in outages(list(services.values()), silent, repair_s).items():
            stuck = outage.within(repair_s - 2.0, repair_s - 1.0)
            self._known_losses[situations[name]] = outage.lost_s, stuck
        return {name: self._known_losses[it] for name, it in situations.items()}

    def _affected(self, vms: Iterable[str]) -> set[str]:
        """Return the services that need any of ``vms``, and those that these need."""
        found: set[str] = set()
        new = {name for vm in vms for name in self._needing.get(vm, ())}
        while new:
            found |= new
            new = {name for each in new for name in self._needing.get(each, ())} - found
        with_needed = self._impact.dependencies.with_needed
        return {service.name for name in found for service in with_needed(name)}


def _kind(failure: Failure) -> str:
    return f"{failure.part.role} {failure.words}"
