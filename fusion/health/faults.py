"""Faults that were started on purpose, and the one that most likely led to an outage."""

from __future__ import annotations

import math
from collections.abc import Sequence, Set
from dataclasses import dataclass, field

from fusion.chaos.faults.kinds import (
    FailureMode,
    FaultKind,
    FaultMechanism,
    FaultSpec,
    PartyRole,
    spec_of,
)
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.spans import FaultSpan

#: An outage begins with the last sign of life, up to this time before its fault.
BEFORE_S = 2.5
#: An outage can begin this long after the end of a fault, for example when a lease ends.
AFTER_S = 10.0
#: ``AFTER_S`` for faults without a duration: a host detects a hung guest after 30 s.
AFTER_INSTANT_S = 35.0

_NETWORK_MECHANISMS = (FaultMechanism.LINK, FaultMechanism.PORT, FaultMechanism.UPLINK)


@dataclass(frozen=True, slots=True)
class InjectedFault:
    """A fault that was started on purpose. Its kind is a text, since records outlive versions."""

    kind: str
    targets: tuple[str, ...]
    from_s: float
    to_s: float = math.inf
    #: Planes of a fault of links; empty for other faults.
    planes: tuple[str, ...] = ()
    #: Other end of these links; empty if it is unknown, as in records.
    peers: tuple[str, ...] = field(default=(), compare=False)

    @staticmethod
    def of(span: FaultSpan) -> InjectedFault:
        fault = span.fault
        to_s = math.inf if span.ended_s is None else span.ended_s
        if span.ended_s is not None and fault.has_duration and fault.lasts_s:
            to_s = min(to_s, span.dated.ends_s)  # a span ends only once the healing is complete
        planes = planes_of(fault.parameters)
        peers = tuple(fault.parameters.peers) if isinstance(fault.parameters, LinkFault) else ()
        return InjectedFault(fault.kind.value, fault.targets, span.began_s, to_s, planes, peers)

    @property
    def disturbs_requests(self) -> bool:
        """Whether it affects the network over which VMs are asked."""
        of_network = spec_of(self.kind).mechanism in _NETWORK_MECHANISMS
        return of_network and (not self.planes or "service" in self.planes)

    @property
    def can_act_late(self) -> bool:
        """Whether a silence can begin long after it: some requests pass, or links come up early."""
        is_intermittent = spec_of(self.kind).mode is FailureMode.DEGRADED_NETWORK
        return is_intermittent or self.kind == FaultKind.SWITCH_DOWN


def _is_severe(spec: FaultSpec) -> bool:
    """Return whether a fault can cut users off by itself. Others slow something down."""
    stops_something = spec.stops_vms or spec.stops_target
    return stops_something or spec.mechanism in (*_NETWORK_MECHANISMS, FaultMechanism.DATASTORE)


def planes_of(parameters: object) -> tuple[str, ...]:
    """Return the planes in the parameters of a fault of links; none for other faults."""
    return tuple(parameters.planes) if isinstance(parameters, LinkFault) else ()


def likeliest_fault(
    faults: Sequence[InjectedFault], names: Set[str], from_s: float, to_s: float
) -> InjectedFault | None:
    """Return the fault that best explains an outage. ``names`` are those of what was lost."""

    def is_near(fault: InjectedFault) -> bool:
        after_s = AFTER_S if fault.to_s - fault.from_s > 1.0 else AFTER_INSTANT_S
        return fault.from_s <= min(to_s, from_s + AFTER_S) and from_s <= fault.to_s + after_s

    def rank(fault: InjectedFault) -> tuple[bool, bool, bool, bool, bool, float]:
        spec = spec_of(fault.kind)
        is_late = fault.from_s > from_s + BEFORE_S
        is_direct = not names.isdisjoint(fault.targets)
        is_over = fault.to_s < from_s and not (is_direct and spec.stops_vms)
        is_mild = not _is_severe(spec)
        # A fault of the VRM prolongs an outage, but stops no VM.
        is_of_vrm = spec.targets_only(PartyRole.VRM, PartyRole.VRM_NODE)
        apart_s = abs(fault.from_s - from_s)
        return is_late, is_over, is_mild, not is_direct, is_of_vrm, apart_s

    return min(filter(is_near, faults), key=rank, default=None)
