"""Statistics from which the faults of a simulated run are drawn."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from typing import Any

from fusion.chaos.faults.distributions import Duration, Exponential, LogNormal
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import (
    ClockOffset,
    ExtraLoad,
    LateActivation,
    LinkCut,
    LinkImpairment,
    LostBandwidth,
    Parameters,
    StolenCpu,
    UplinkFlapping,
    WrongVlan,
)


class Between(StrEnum):
    """The two ends of a fault of links. The last four are those of roles with a standby."""

    HOST_VRM = "host-vrm"
    HOST_HOST = "host-host"
    HOST_ARRAY = "host-array"
    HOST_GATEWAY = "host-gateway"
    VRM_VRM = "vrm-vrm"
    VRM_ARBITER = "vrm-arbiter"
    ARRAY_ARRAY = "array-array"
    ARRAY_ARBITER = "array-arbiter"


#: Links that begin at a host.
OF_HOSTS = (Between.HOST_VRM, Between.HOST_HOST, Between.HOST_ARRAY, Between.HOST_GATEWAY)


@dataclass(frozen=True, slots=True, kw_only=True)
class Recurrence:
    """Statistics of one kind of fault. Each target fails independently: a fault begins ``after``
    some time, ``lasts`` some time, and then the time until the next one begins.

    With probability ``rack_share`` the whole rack of the host is affected. Faults of links affect
    one of the ends of ``between``, drawn each time; with probability ``one_way_share`` they affect
    one direction only, either with equal probability. The sign of a clock's offset is drawn as
    well.
    """

    after: Duration
    lasts: Duration | None = None  # None: the faults have no duration
    parameters: Parameters = None
    rack_share: float = 0.0
    one_way_share: float = 0.0
    between: tuple[Between, ...] = tuple(Between)

    def ends(self, possible: Collection[Between]) -> tuple[Between, ...]:
        """Return the pairs of ends in ``between`` that are ``possible``."""
        return tuple(each for each in self.between if each in possible)


@dataclass(frozen=True, slots=True)
class FaultPlan:
    """Statistics by kind; other kinds do not occur.

    The last ``heal_s`` of a run are without faults, so that the datacenter can recover.
    """

    kinds: Mapping[FaultKind, Recurrence] = field(default_factory=dict)
    heal_s: float = 120.0

    def __hash__(self) -> int:
        return hash((frozenset(self.kinds.items()), self.heal_s))

    def changed(self, kinds: Mapping[FaultKind, Recurrence | None]) -> FaultPlan:
        """Return this plan with other statistics of ``kinds``; ``None`` removes a kind."""
        merged = {**self.kinds, **kinds}
        return FaultPlan({k: each for k, each in merged.items() if each is not None}, self.heal_s)


def plan_fields(kind: FaultKind) -> tuple[str, ...]:
    """Return the fields of ``kind`` in plans, where its parameters are next to the statistics."""
    spec = kind.spec
    fields = ["after", *(["lasts"] if spec.takes_duration else [])]
    if spec.of_links:
        fields += ["between", "planes", "one_way_share"]
    if spec.of_links or spec.by_rack:
        fields.append("rack_share")
    own = tuple(key.field for key in spec.keys)
    return (*fields, *(own if spec.plan_keys is None else spec.plan_keys))


def recurrence(kind: FaultKind, values: Mapping[str, Any]) -> Recurrence:
    """Return the statistics of ``kind`` from the values of its ``plan_fields``."""
    made_of = None if kind.spec.plan_keys == () else kind.spec.parameters
    names = set() if made_of is None else {"planes", *(key.field for key in kind.spec.keys)}
    own = {name: value for name, value in values.items() if name in names}
    others = {name: value for name, value in values.items() if name not in names}
    return Recurrence(parameters=None if made_of is None else made_of(**own), **others)


def plan_values(kind: FaultKind, statistics: Recurrence) -> dict[str, Any]:
    """Return the values of the ``plan_fields`` that have one: the reverse of ``recurrence``."""
    values = {
        name: getattr(statistics if hasattr(statistics, name) else statistics.parameters, name)
        for name in plan_fields(kind)
    }
    return {name: value for name, value in values.items() if value is not None}


def random_plan() -> FaultPlan:
    """Return the plan of ``--faults random``, with the most frequent kinds.

    In 10 minutes it results in about 10 faults on 8 hosts with 5 VMs, and in about 26 on 20 hosts
    with 10 VMs. Those of the network come only in datacenters with a distributed switch, and those
    of nodes only where the VRM or an array has a standby, and those of sites only where there are
    two.
    """
    minute, hour = 60.0, 3600.0
    return FaultPlan(
        {
            FaultKind.HOST_CRASH: Recurrence(
                after=Exponential(30 * minute), lasts=LogNormal(30.0, 0.8), rack_share=0.1
            ),
            FaultKind.HOST_HANG: Recurrence(
                after=Exponential(45 * minute), lasts=LogNormal(12.0, 0.8)
            ),
            FaultKind.REBOOT: Recurrence(after=Exponential(180 * minute)),
            FaultKind.SLOW_HOST: Recurrence(
                after=Exponential(120 * minute),
                lasts=LogNormal(40.0, 0.8),
                parameters=StolenCpu(percent=60.0),
            ),
            FaultKind.CLOCK_OFFSET: Recurrence(
                after=Exponential(180 * minute),
                lasts=LogNormal(40.0, 0.8),
                parameters=ClockOffset(offset_s=30.0),
            ),
            FaultKind.VRM_CRASH: Recurrence(
                after=Exponential(4 * minute), lasts=LogNormal(4.0, 0.8)
            ),
            FaultKind.ARRAY_CRASH: Recurrence(
                after=Exponential(15 * minute), lasts=LogNormal(10.0, 0.8)
            ),
            FaultKind.VRM_NODE_CRASH: Recurrence(
                after=Exponential(15 * minute), lasts=LogNormal(10.0, 0.8)
            ),
            FaultKind.VRM_NODE_HANG: Recurrence(
                after=Exponential(20 * minute), lasts=LogNormal(10.0, 0.8)
            ),
            FaultKind.VRM_NODE_LOSS: Recurrence(
                after=Exponential(20 * minute), lasts=LogNormal(20.0, 0.8)
            ),
            FaultKind.ARRAY_NODE_CRASH: Recurrence(
                after=Exponential(20 * minute), lasts=LogNormal(10.0, 0.8)
            ),
            FaultKind.ARRAY_NODE_HANG: Recurrence(
                after=Exponential(30 * minute), lasts=LogNormal(10.0, 0.8)
            ),
            FaultKind.ARRAY_NODE_LOSS: Recurrence(
                after=Exponential(20 * minute), lasts=LogNormal(20.0, 0.8)
            ),
            FaultKind.PARTITION: Recurrence(
                after=Exponential(30 * minute),
                lasts=LogNormal(20.0, 0.8),
                parameters=LinkCut(),
                one_way_share=0.5,
                rack_share=0.1,
            ),
            FaultKind.SLOW_LINK: Recurrence(
                after=Exponential(45 * minute),
                lasts=LogNormal(40.0, 0.8),
                parameters=LinkImpairment(latency_s=0.4, jitter_s=0.4),
            ),
            FaultKind.LOSSY_LINK: Recurrence(
                after=Exponential(45 * minute),
                lasts=LogNormal(40.0, 0.8),
                parameters=LinkImpairment(loss=0.3, duplication=0.2),
            ),
            FaultKind.GUEST_CRASH: Recurrence(after=Exponential(8 * hour)),
            FaultKind.LOAD_BURST: Recurrence(
                after=Exponential(8 * hour),
                lasts=LogNormal(30.0, 0.8),
                parameters=ExtraLoad(percent=60.0),
            ),
            **_network_faults(minute, hour),
            FaultKind.SITE_LOSS: Recurrence(after=Exponential(hour), lasts=LogNormal(60.0, 0.8)),
            FaultKind.SITE_PARTITION: Recurrence(
                after=Exponential(hour), lasts=LogNormal(60.0, 0.8)
            ),
        },
        heal_s=3 * minute,
    )


def _network_faults(minute: float, hour: float) -> dict[FaultKind, Recurrence]:
    return {
        FaultKind.UPLINK_DOWN: Recurrence(after=Exponential(hour), lasts=LogNormal(20.0, 0.8)),
        FaultKind.UPLINK_FLAPPING: Recurrence(
            after=Exponential(3 * hour),
            lasts=LogNormal(20.0, 0.8),
            parameters=UplinkFlapping(down_s=1.0, up_s=3.0),
        ),
        FaultKind.SLOW_UPLINK: Recurrence(
            after=Exponential(2 * hour),
            lasts=LogNormal(40.0, 0.8),
            parameters=LostBandwidth(percent=90.0),
        ),
        FaultKind.SWITCH_DOWN: Recurrence(
            after=Exponential(40 * minute), lasts=LogNormal(10.0, 0.8)
        ),
        FaultKind.LATE_PORTS: Recurrence(
            after=Exponential(hour),
            lasts=LogNormal(60.0, 0.8),
            parameters=LateActivation(delay_s=3.0),
        ),
        FaultKind.CLOSED_PORT: Recurrence(after=Exponential(20 * hour), lasts=LogNormal(20.0, 0.8)),
        FaultKind.WRONG_VLAN: Recurrence(
            after=Exponential(20 * hour), lasts=LogNormal(20.0, 0.8), parameters=WrongVlan()
        ),
        FaultKind.BLOCKED_CLIENTS: Recurrence(
            after=Exponential(20 * hour), lasts=LogNormal(20.0, 0.8)
        ),
    }
