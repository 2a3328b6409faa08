"""Outages: all that users lost together, whatever caused it, with the faults that overlap it."""

from __future__ import annotations

import math
from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from enum import StrEnum

from fusion.availability.services.outages import Step
from fusion.chaos.faults.kinds import FaultKind, FaultSort
from fusion.health.faults import InjectedFault as InjectedFault

#: A loss begins with the last sign of life, up to this time before its fault.
BEFORE_S = 2.5
#: A loss can begin this long after the end of a fault, for example when a lease ends.
AFTER_S = 10.0
#: ``AFTER_S`` for faults without a duration: a host detects a hung guest after 30 s.
AFTER_INSTANT_S = 35.0

#: Faults that can cut users off by themselves. Others slow something down.
_SEVERE = frozenset(
    kind.value
    for kind in FaultKind
    if kind.spec.stops_vms
    or kind.spec.stops_target
    or kind.spec.sort in (FaultSort.LINK, FaultSort.PORT, FaultSort.UPLINK, FaultSort.DATASTORE)
)
_STOP_VMS = frozenset(kind.value for kind in FaultKind if kind.spec.stops_vms)


class LossKind(StrEnum):
    """Kinds of losses, those first that are closest to users."""

    SERVICE = "service"  # not all of its users had answers
    CLIENT = "client"  # a client of a VM had none
    RESTART = "restart"  # a VM was lost, until it ran again
    FREEZE = "freeze"  # hosts had frozen VMs
    HOST = "host"  # a host with VMs was silent, and they stayed there
    SITE = "site"  # the datacenter had no power


@dataclass(frozen=True, slots=True)
class Loss:
    """Period in which ``name`` did not work; one that lasts ends at infinity.

    ``host`` is the host of a VM, where it is known. ``key`` identifies the source for the caller.
    """

    kind: LossKind
    name: str
    from_s: float
    to_s: float = math.inf
    host: str = ""
    key: str = ""

    @property
    def lasts_s(self) -> float:
        return self.to_s - self.from_s


@dataclass(slots=True)
class Outage:
    """Losses that began together, or overlap and have one cause; the likeliest fault is first."""

    losses: list[Loss] = field(default_factory=list)
    faults: list[InjectedFault] = field(default_factory=list)
    to_s: float = -math.inf

    @property
    def from_s(self) -> float:
        return self.losses[0].from_s

    def of(self, kind: LossKind) -> list[Loss]:
        return [loss for loss in self.losses if loss.kind is kind]

    @property
    def worst(self) -> Loss:
        """The longest loss of the kind that is closest to users: the duration of the outage."""
        closest = next(found for kind in LossKind if (found := self.of(kind)))
        return max(closest, key=lambda loss: loss.lasts_s)


def service_losses(name: str, steps: Iterable[Step]) -> list[Loss]:
    """Return the periods in which not all users of a service had answers."""
    found: list[Loss] = []
    for step in steps:
        from_s = found.pop().from_s if found and found[-1].to_s == step.from_s else step.from_s
        found.append(Loss(LossKind.SERVICE, name, from_s, step.to_s))
    return found


def find_outages(
    losses: Iterable[Loss], faults: Sequence[InjectedFault], together_s: float = 3.0
) -> list[Outage]:
    """Return the outages of ``losses``, the oldest first.

    Losses that begin within ``together_s`` of each other are one outage. A later loss joins an
    outage that still lasts if both have the same likeliest fault, or none.
    """
    ordered = sorted(losses, key=lambda loss: loss.from_s)
    # A VM is lost with its host, so its clients have the same cause as its restart.
    restarts: dict[str, list[Loss]] = {}
    for loss in ordered:
        if loss.kind is LossKind.RESTART:
            restarts.setdefault(loss.name, []).append(loss)
    found: list[Outage] = []
    by_cause: dict[InjectedFault | None, Outage] = {}
    last_s, last = -math.inf, Outage()
    for loss in ordered:
        hosts = [
            each.host for each in restarts.get(loss.name, ()) if _overlap(each, loss, together_s)
        ]
        cause = _likeliest(loss, {loss.name, *hosts}, faults)
        same = by_cause.get(cause)
        if loss.from_s - last_s <= together_s:
            outage = last
        elif same is not None and loss.from_s <= same.to_s and (cause or _follows(loss, same)):
            outage = same
        else:
            found.append(outage := Outage())
        outage.losses.append(loss)
        outage.to_s = max(outage.to_s, loss.to_s)
        if cause is not None and cause not in outage.faults:
            outage.faults.append(cause)
        by_cause[cause], last, last_s = outage, outage, loss.from_s
    for outage in found:
        others = [each for each in faults if each not in outage.faults]
        outage.faults += [each for each in others if _overlap(each, outage.worst, 0.0)]
    return found


def _follows(loss: Loss, outage: Outage) -> bool:
    """Return whether ``loss`` is a late effect of an outage whose cause is unknown.

    Hosts freeze VMs a lease after their clients lost answers. Another VM that is lost is news.
    """
    if loss.kind in (LossKind.FREEZE, LossKind.SERVICE):
        return math.isfinite(outage.to_s) or loss.from_s - outage.from_s <= AFTER_INSTANT_S
    return any(each.name == loss.name and each.to_s >= loss.from_s for each in outage.losses)


def _overlap(one: Loss | InjectedFault, other: Loss, slack_s: float) -> bool:
    return one.from_s <= other.to_s + slack_s and other.from_s <= one.to_s + slack_s


def _likeliest(
    loss: Loss, names: set[str], faults: Sequence[InjectedFault]
) -> InjectedFault | None:
    """Return the fault that explains ``loss`` best. ``names`` are those of what was lost."""

    def is_near(fault: InjectedFault) -> bool:
        after_s = AFTER_S if fault.to_s - fault.from_s > 1.0 else AFTER_INSTANT_S
        return fault.from_s <= loss.to_s and loss.from_s <= fault.to_s + after_s

    def rank(fault: InjectedFault) -> tuple[bool, bool, bool, bool, bool, float]:
        is_late = fault.from_s > loss.from_s + BEFORE_S
        is_direct = not names.isdisjoint(fault.targets)
        is_over = fault.to_s < loss.from_s and not (is_direct and fault.kind in _STOP_VMS)
        is_mild = fault.kind not in _SEVERE
        is_of_vrm = fault.kind.startswith("vrm_")  # it prolongs an outage, but stops no VM
        apart_s = abs(fault.from_s - loss.from_s)
        return is_late, is_over, is_mild, not is_direct, is_of_vrm, apart_s

    # A gap of a client that seldom asks begins long before its fault. Other losses do not.
    latest_s = math.inf if loss.kind is LossKind.CLIENT else loss.from_s + AFTER_S
    near = (fault for fault in faults if fault.from_s <= latest_s and is_near(fault))
    return min(near, key=rank, default=None)
