"""Faults of hosts that stay up: one table for both worlds. Several faults of one host add up."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import NamedTuple, Protocol

from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault


class HostControl(Protocol):
    """Interface of an agent to its hosts. A repeated request changes nothing."""

    def steal_cpu(self, host: str, percent: float) -> None: ...

    def has_stolen_cpu(self, host: str) -> bool: ...

    def set_clock(self, host: str, ahead_s: float) -> None: ...

    def has_wrong_clock(self, host: str) -> bool: ...

    def forget_limits(self, host: str) -> None: ...

    def has_limits(self, host: str) -> bool: ...


class HostEffect(NamedTuple):
    """Effect of a kind of fault.

    ``change`` makes it as strong as a number says; 0 ends it. ``shows`` returns whether it is
    measured. One that is ``lost_with_power`` starts again when the host is switched on.
    """

    change: Callable[[HostControl, str, float], None]
    shows: Callable[[HostControl, str], bool]
    lost_with_power: bool


HOST_EFFECTS = {
    FaultKind.SLOW_HOST: HostEffect(
        lambda hosts, host, percent: hosts.steal_cpu(host, percent),
        lambda hosts, host: hosts.has_stolen_cpu(host),
        lost_with_power=True,
    ),
    FaultKind.CLOCK_OFFSET: HostEffect(
        lambda hosts, host, offset_s: hosts.set_clock(host, offset_s),
        lambda hosts, host: hosts.has_wrong_clock(host),
        lost_with_power=False,
    ),
    FaultKind.LOST_LIMITS: HostEffect(
        lambda hosts, host, faults: hosts.forget_limits(host) if faults else None,
        lambda hosts, host: not hosts.has_limits(host),
        lost_with_power=True,
    ),
}


def total(kind: FaultKind, host: str, faults: Iterable[Fault]) -> float:
    """Return how strong the ``faults`` of a kind are together on ``host``.

    Without a parameter, that is their number.
    """
    found = [fault for fault in faults if fault.kind is kind and host in fault.targets]
    if not kind.spec.keys:
        return float(len(found))
    (key,) = kind.spec.keys
    return sum((getattr(fault.parameters, key.field) for fault in found), 0.0)
