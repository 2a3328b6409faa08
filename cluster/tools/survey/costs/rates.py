"""Rates of failures, and the time until their repair: those of the file, or defaults."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass
from functools import cache

import numpy as np
from numpy.typing import NDArray

from cluster.tools.survey.analysis.failures import NETWORK, Failure
from fusion.base.seeds import generator
from fusion.chaos.faults.distributions import Duration, Fixed, LogNormal
from fusion.chaos.faults.kinds import FaultKind as Kind
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.plan import OF_HOSTS, Between, FaultPlan, Recurrence
from fusion.spec import Datacenter

YEAR_S, MINUTE_S, HOUR_S = 365.25 * 86_400.0, 60.0, 3_600.0

#: Draws of durations for each mean.
DRAWS = 4_000

#: Different times until a repair, which stand for all.
REPAIRS = 500

#: Share of the deaths of hosts that take another host along: power, updates, faulty firmware.
_TOGETHER = 0.02

ASSUMED = "assumed"
THE_FILE = "failure_rates of the file"

#: Uncertainty of a rate in a file: that of an average of six failures. Few estates have more.
FILE_FACTOR = 2.0


@dataclass(frozen=True, slots=True)
class Rate:
    """Failures of one part in a year, and the time until its repair.

    The rate is within a factor of ``factor`` with 90 %. ``source`` says where it comes from. Rates
    of one ``kind`` are wrong together: if one host fails more often than expected, so do all.
    """

    kind: str
    a_year: float
    repair: Duration
    factor: float
    source: str
    together: float = 0.0  # share of the failures that take an equal part along


HARDWARE, _RACK, _STORAGE = "hardware", "rack", "storage"
_BIRKE = "Birke et al., DSN 2014"
_VISHWANATH = "Vishwanath and Nagappan, SoCC 2010"
_HALF_AN_HOUR = LogNormal(30 * MINUTE_S, 1.0)

#: Defaults by kind of fault, and for racks, the management network, and hosts without storage.
#: One repair in twenty takes over five times the median. The papers, from secondary sources:
#:
#: - Birke et al., "Failure Analysis of Virtual and Physical Machines": 0.26 failures a year per
#:   server and 0.16 per VM, 35 % of them unexpected reboots. Half of the hardware tickets stayed
#:   open for over 8.3 h, and half of the power tickets for over 50 min. The 10 min are assumed.
#: - Vishwanath and Nagappan, "Characterizing Cloud Computing Hardware Reliability": 8 % of more
#:   than 100,000 servers had a part replaced in a year.
#: - Ford et al., "Availability in Globally Distributed Storage Systems": a rack's mean time to
#:   failure was 10.2 years.
#: - Gill et al., "Understanding Network Failures in Data Centers": each year, 5 % of rack switches
#:   and 10 % of the switches above them fail.
DEFAULTS: Mapping[str, Sequence[Rate]] = {
    each[0].kind: each
    for each in (
        (
            Rate(Kind.HOST_CRASH, 0.18, LogNormal(10 * MINUTE_S, 1.0), 3.0, _BIRKE, _TOGETHER),
            Rate(HARDWARE, 0.08, LogNormal(8 * HOUR_S, 1.0), 2.0, _VISHWANATH, _TOGETHER),
        ),
        (Rate(_RACK, 0.1, LogNormal(50 * MINUTE_S, 1.0), 3.0, "Ford et al., OSDI 2010"),),
        (Rate(Kind.HOST_HANG, 0.05, _HALF_AN_HOUR, 5.0, ASSUMED),),
        (Rate(Kind.PARTITION, 0.05, _HALF_AN_HOUR, 5.0, ASSUMED),),
        (Rate(NETWORK, 0.05, _HALF_AN_HOUR, 5.0, "assumed: same as a physical switch"),),
        (Rate(_STORAGE, 0.05, _HALF_AN_HOUR, 5.0, ASSUMED),),
        (Rate(Kind.ARRAY_CRASH, 0.1, _HALF_AN_HOUR, 5.0, "assumed: 99.999 % availability"),),
        (Rate(Kind.ARRAY_HANG, 0.1, LogNormal(1 * MINUTE_S, 1.0), 5.0, ASSUMED),),
        (Rate(Kind.ARRAY_NODE_CRASH, 0.1, _HALF_AN_HOUR, 5.0, "assumed: same as a whole array"),),
        (Rate(Kind.FULL_DATASTORE, 0.05, _HALF_AN_HOUR, 5.0, ASSUMED),),
        (Rate(Kind.VRM_CRASH, 2.0, LogNormal(2 * MINUTE_S, 1.0), 5.0, ASSUMED),),
        (Rate(Kind.GUEST_HANG, 0.1, _HALF_AN_HOUR, 3.0, _BIRKE),),
        (Rate(Kind.GUEST_CRASH, 0.1, _HALF_AN_HOUR, 3.0, _BIRKE),),
        (Rate(Kind.UPLINK_DOWN, 0.05, LogNormal(1 * HOUR_S, 1.0), 5.0, ASSUMED),),
        (Rate(Kind.SWITCH_DOWN, 0.05, _HALF_AN_HOUR, 3.0, "Gill et al., SIGCOMM 2011"),),
        (Rate(Kind.CLOSED_PORT, 0.02, _HALF_AN_HOUR, 5.0, ASSUMED),),
        (Rate(Kind.WRONG_VLAN, 0.02, _HALF_AN_HOUR, 5.0, ASSUMED),),
        (Rate(Kind.BLOCKED_CLIENTS, 0.02, _HALF_AN_HOUR, 5.0, ASSUMED),),
    )
}


#: Kinds that a survey does not try, since their effect is about that of another one.
ALIKE: Mapping[str, Sequence[Kind]] = {
    Kind.HOST_CRASH: (Kind.REBOOT,),
    Kind.ARRAY_CRASH: (Kind.ARRAY_HANG,),
    Kind.ARRAY_NODE_CRASH: (Kind.ARRAY_NODE_HANG, Kind.ARRAY_NODE_LOSS),
    Kind.GUEST_HANG: (Kind.GUEST_CRASH,),
}


def rates_of(datacenter: Datacenter, failure: Failure) -> Sequence[Rate]:
    """Return the rates of ``failure``: those of the file for each kind that it names."""
    if failure.part.role == NETWORK:  # partitions of the file are those of single hosts
        return DEFAULTS[NETWORK]
    plan, name = datacenter.failure_rates or FaultPlan(), _name_of(failure)
    found: list[Rate] = []
    for kind in (failure.kind, *ALIKE.get(name, ())):
        if kind in plan.kinds:
            found += _planned(datacenter, failure, kind, plan.kinds[kind])
        else:
            found += DEFAULTS.get(name if kind is failure.kind else kind, ())
    return found


def _name_of(failure: Failure) -> str:
    if failure.part.role == "rack":
        return _RACK
    return _STORAGE if failure.cuts_storage else failure.kind


def _planned(
    datacenter: Datacenter, failure: Failure, kind: Kind, each: Recurrence
) -> Sequence[Rate]:
    name, share = _name_of(failure), 1.0
    if kind is Kind.HOST_CRASH:
        if name == _RACK and not each.rack_share:
            return DEFAULTS[_RACK]
        size = sum(host.rack == failure.part.name for host in datacenter.hosts)
        share = size * each.rack_share if name == _RACK else 1.0 - each.rack_share
    if isinstance(each.parameters, LinkCut):
        share = _share_of_cuts(datacenter, name, each.parameters, each.ends(OF_HOSTS))
    if not share:
        return ()
    # Nobody repairs a guest: its host restarts it, or it waits for an operator.
    lasts = each.lasts or (Fixed(0.0) if kind is Kind.REBOOT else _HALF_AN_HOUR)
    a_year = share * YEAR_S / _cycle_s(each.after, each.lasts or Fixed(0.0))
    return (Rate(name if kind is failure.kind else kind, a_year, lasts, FILE_FACTOR, THE_FILE),)


def _share_of_cuts(
    datacenter: Datacenter, name: str, cut: LinkCut, between: Sequence[Between]
) -> float:
    """Return the share of the partitions that take a host its storage, or its clients."""
    if not between:
        return 0.0
    if name == _STORAGE:
        arrays = sum(not each.local for each in datacenter.arrays)
        array = between.count(Between.HOST_ARRAY) / max(arrays, 1)
        return (_STORAGE in cut.planes) * array / len(between)
    return ("service" in cut.planes) * between.count(Between.HOST_GATEWAY) / len(between)


@cache
def _cycle_s(after: Duration, lasts: Duration) -> float:
    """Return the mean time from one failure to the next."""
    return float(np.mean(drawn_s(after, "after") + drawn_s(lasts, "lasts")))


@cache
def repairs_s(rate: Rate, which: str = "first") -> NDArray[np.float64]:
    """Return possible times until the repair, with the mean of many more."""
    many_s = np.minimum(np.sort(drawn_s(rate.repair, "repair")), YEAR_S)
    rng = generator(1, "survey", which, rate.kind)
    return rng.permutation(many_s.reshape(REPAIRS, -1).mean(axis=1))


def drawn_s(duration: Duration, purpose: str) -> NDArray[np.float64]:
    """Return draws of ``duration``, none above a century: some distributions have no mean."""
    rng = generator(1, "survey", purpose)
    return np.minimum([duration.draw(rng) for _ in range(DRAWS)], 100 * YEAR_S)
