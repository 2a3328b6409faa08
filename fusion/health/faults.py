"""Faults that were started on purpose, and the one that most likely led to an outage."""

from __future__ import annotations

import math
from collections.abc import Sequence, Set
from dataclasses import dataclass, field, replace

from fusion.availability.guest_record.entries import DATED_EARLY
from fusion.availability.guest_record.outages import GuestOutage
from fusion.chaos.faults.kinds import (
    FailureMode,
    FaultKind,
    FaultMechanism,
    PartyRole,
    spec_of,
)
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.spans import FaultSpan

#: A service or a host can have its last sign of life this long before a fault.
BEFORE_S = 2.5
#: An outage can begin this long after the end of a fault, for example when a lease ends.
AFTER_S = 10.0
#: ``AFTER_S`` for faults without a duration: a host detects a hung guest after 30 s.
AFTER_INSTANT_S = 35.0
#: Time for which answers that are under way can still arrive after a fault has begun.
_IN_FLIGHT_S = 0.1

WITNESS = PartyRole.ARBITER.value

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
    #: Planned end, if it has a duration.
    due_s: float = field(default=math.inf, compare=False)

    @staticmethod
    def of(span: FaultSpan) -> InjectedFault:
        fault = span.fault
        to_s = math.inf if span.ended_s is None else span.ended_s
        if span.ended_s is not None and fault.has_duration and fault.lasts_s:
            to_s = min(to_s, span.dated.ends_s)  # a span ends only once the healing is complete
        planes = planes_of(fault.parameters)
        peers = tuple(fault.parameters.peers) if isinstance(fault.parameters, LinkFault) else ()
        due_s = span.dated.ends_s if fault.lasts_s and not fault.to_the_end else math.inf
        kind = fault.kind.value
        return InjectedFault(kind, fault.targets, span.began_s, to_s, planes, peers, due_s)

    @property
    def disturbs_requests(self) -> bool:
        """Whether it affects the network over which VMs are asked."""
        of_network = spec_of(self.kind).mechanism in _NETWORK_MECHANISMS
        return of_network and (not self.planes or "service" in self.planes)

    @property
    def can_act_late(self) -> bool:
        """Whether a silence can begin long after it: some requests pass, or links come up early."""
        return self._is_intermittent or self.kind == FaultKind.SWITCH_DOWN

    @property
    def _is_intermittent(self) -> bool:
        return spec_of(self.kind).mode is FailureMode.DEGRADED_NETWORK

    @property
    def healed_s(self) -> float:
        """Its real or planned end. Lost data doesn't come back."""
        destroys_data = spec_of(self.kind).mode is FailureMode.DATA_LOSS
        return math.inf if destroys_data else min(self.to_s, self.due_s)

    @property
    def is_permanent(self) -> bool:
        """Whether it acts without a break until somebody heals it."""
        return self.healed_s == math.inf and not self._is_intermittent

    @property
    def is_severe(self) -> bool:
        """Whether it can cut users off by itself. Other faults slow something down."""
        spec = spec_of(self.kind)
        stops_something = spec.stops_vms or spec.stops_target
        return stops_something or spec.mechanism in (*_NETWORK_MECHANISMS, FaultMechanism.DATASTORE)


def onset_s(faults: Sequence[InjectedFault], last_sign_s: float, missed_s: float) -> float:
    """Return when an outage began between its last good sign and the first missed one.

    That is the start of the first fault between them, or without one the last good sign.
    """
    between = (it for it in faults if last_sign_s - _IN_FLIGHT_S <= it.from_s < missed_s)
    return max(last_sign_s, min((it.from_s for it in between if it.is_severe), default=last_sign_s))


def from_its_cause(
    outage: GuestOutage, faults: Sequence[InjectedFault], renewal_s: float
) -> GuestOutage:
    """Return ``outage`` from its fault on, if its host has dated it from the last renewal."""
    first, to_s = next(outage.periods())
    if first.cause not in DATED_EARLY:
        return outage
    from_s = onset_s(faults, first.from_s, min(first.from_s + renewal_s + _IN_FLIGHT_S, to_s))
    return replace(outage, steps=(replace(first, from_s=from_s), *outage.steps[1:]))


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
        is_mild = not fault.is_severe
        # A fault of the VRM prolongs an outage, but stops no VM.
        is_of_vrm = spec.targets_only(PartyRole.VRM, PartyRole.VRM_NODE)
        apart_s = abs(fault.from_s - from_s)
        return is_late, is_over, is_mild, not is_direct, is_of_vrm, apart_s

    return min(filter(is_near, faults), key=rank, default=None)
