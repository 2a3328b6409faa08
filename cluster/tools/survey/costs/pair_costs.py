"""Cost of a pair of deaths in a year: with a measured harm, and at most, before any trial."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass
from itertools import product

import numpy as np
from numpy.typing import NDArray

from cluster.tools.survey.analysis.failures import Failure
from cluster.tools.survey.analysis.harm import OPERATOR_S, Harm
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.costs.absences import Absences
from cluster.tools.survey.costs.rates import YEAR_S, Rate, rates_of, repairs_s

#: Seconds in a year, by the rates to which they are proportional.
ByRates = Mapping[tuple[Rate, ...], float]


def pair_terms(
    one: Rate, other: Rate, harm: Harm, equal: int, neighbours: int
) -> Iterator[tuple[float, NDArray[np.float64], tuple[Rate, ...]]]:
    """Yield how often ``equal`` pairs occur in a year, possible costs of one, and the rates behind
    them: first by chance, then because a host's death takes one of its ``neighbours`` with it.
    """
    a, b = repairs_s(one) + harm.absent_s[0], repairs_s(other, "second") + harm.absent_s[1]
    # The second one begins at any instant while the first part is missing.
    meet = one.a_year * other.a_year / YEAR_S * float(a.mean()) * equal
    if meet:
        # A rebuild has the effect of a repair.
        x, y = np.minimum(a, harm.rebuilt_s), np.minimum(b, harm.rebuilt_s)
        # Expected overlap of absences of lengths x and y, if y begins at a uniform instant of x.
        both_s = np.where(y < x, x * y - y * y / 2, x * x / 2) / a.mean()
        yield meet, harm.lost_s * x / a.mean() + harm.stuck * both_s, (one, other)
    if neighbours and one == other:
        common_s = np.minimum(harm.lost_s + harm.stuck * np.minimum(a, b), harm.rebuilt_s)
        yield one.a_year * one.together / neighbours * equal, common_s, (one,)


@dataclass(frozen=True, slots=True)
class Risk:
    """All that the bound of a pair needs of one death: ``services`` are those that it can harm."""

    role: str
    rates: tuple[Rate, ...]
    services: frozenset[str]
    absent_s: float  # after its repair, at most


class PairBounds:
    """Upper bounds of what pairs cost, if each failure of a trial lasts ``lasts_s``.

    The cost grows with each figure of a harm, so the bound is the cost of the worst one that a
    trial can show: all users wait until a part is back, and lose ``extra_s`` besides.
    """

    def __init__(self, impact: ImpactModel, absences: Absences, lasts_s: float) -> None:
        self._impact, self._absences = impact, absences
        # A trial has three periods: until the second failure, until the repair, and after it.
        self.extra_s = 3 * lasts_s + OPERATOR_S
        #: Number of hosts that can die together with a given one.
        self._neighbours = max(len(impact.usable_hosts) - 1, 0)
        self._all = frozenset(each.name for each in impact.datacenter.services)
        self._clusters = {host.name: host.cluster for host in impact.datacenter.hosts}
        self._by_cluster = self._services_by_cluster()
        #: Services that a death can harm, by the clusters of its hosts.
        self._by_clusters = {frozenset[str](): self._all}
        self._risks: dict[Failure, Risk] = {}
        self._costs: dict[tuple[Risk, Risk], ByRates] = {}

    def _services_by_cluster(self) -> dict[str, set[str]]:
        """Return the services that the death of a host of each cluster can harm.

        These are all of that cluster, through restarts, migrations and the quorum. Pools, swapping,
        management and the senders of traffic also reach beyond it.
        """
        datacenter, specs = self._impact.datacenter, self._impact.specs
        found = {each.name: set[str]() for each in datacenter.clusters}
        shared = {each.name for each in datacenter.clusters if each.restart_ratio}
        shared |= {it.cluster for it in datacenter.hosts if it.name in self._impact.pools.hosts}
        shared |= {specs[vm].cluster for vm in datacenter.manager.vms if vm in specs}
        for name in self._all:
            for group in self._impact.dependencies.groups_of(name):
                own = found if group.over else (specs[vm].cluster for vm in group.vms)
                for cluster in shared.union(own):
                    found[cluster].add(name)
        return found

    def _services_at_risk(self, death: Failure) -> frozenset[str]:
        clusters = frozenset(self._clusters[host] for host in self._impact.hosts_of(death))
        if clusters not in self._by_clusters:
            of_each = (self._by_cluster[cluster] for cluster in clusters)
            self._by_clusters[clusters] = frozenset[str]().union(*of_each)
        return self._by_clusters[clusters]

    def risk_of(self, death: Failure) -> Risk:
        if death not in self._risks:
            services = self._services_at_risk(death)
            rates = tuple(rates_of(self._impact.datacenter, death))
            absent_s = self._absences.after_repair_s(death)
            self._risks[death] = Risk(death.part.role, rates, services, absent_s)
        return self._risks[death]

    def most_s(self, first: Risk, second: Risk) -> ByRates:
        """Return the most that one pair adds to the year of each service that it can harm."""
        if not (first.services or second.services):
            return {}
        if (first, second) not in self._costs:
            worst = Harm(self.extra_s, stuck=1.0, absent_s=(first.absent_s, second.absent_s))
            found: dict[tuple[Rate, ...], float] = {}
            neighbours = self._neighbours if first.role == second.role == "host" else 0
            for one, other in product(first.rates, second.rates):
                for a_year, each_s, rates in pair_terms(one, other, worst, 1, neighbours):
                    found[rates] = found.get(rates, 0.0) + a_year * float(each_s.mean())
            self._costs[first, second] = found
        return self._costs[first, second]
