"""Times for which hosts and the VRM were away, as the VRM has recorded them.

Faults end when they are healed, but a process takes a while to start, so that the events of the VRM
have the better instants. They also have deaths that nobody injected.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from cluster.runtime.parties import VRM, VRM_NODES
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.management import strikes_management
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter

#: Faults after which hosts register again, and those after which the VRM starts again.
_OF_HOSTS = (FaultKind.HOST_CRASH, FaultKind.POWER_OFF)
_RESTARTED = "vrm.restarted"

#: Heartbeats by which the VRM detects a loss later than its own limit, at most.
_LATE = 3

#: Time by which a host is back early. Then it can have all VMs that were started there.
_START_S = 0.5


class HostEvent(NamedTuple):
    """Event of the VRM about itself, or about a host."""

    time_s: float
    kind: str
    host: str


class Losses:
    """Compares the ``faults`` of a run until ``until_s`` with the ``events`` of its VRM."""

    def __init__(
        self,
        datacenter: Datacenter,
        events: Sequence[HostEvent],
        faults: Iterable[Fault],
        until_s: float,
    ) -> None:
        self._datacenter = datacenter
        self._events = events
        self._paired = datacenter.standby_vrm  # then a VRM restarts while a node is away
        self._until_s = until_s
        self._detection_s = datacenter.heartbeat_interval_s * datacenter.heartbeat_misses
        self._late_s = datacenter.heartbeat_interval_s * _LATE
        #: Faults with the times for which their targets were away.
        self.faults = [part for fault in faults for part in self._extended(fault)]
        self._silences: list[HostEvent] = []
        restarts = [*self._restarts()]
        self._softened = [each for each in restarts if strikes_management(each, datacenter)]
        self.faults += [*self._deaths(), *restarts]

    @property
    def unexplained(self) -> Iterator[str]:
        """Yield sentences on losses without a fault that no fault can repeat."""
        if self._softened:
            yield (
                f"the process of the VRM restarted without a fault at "
                f"{self._softened[0].ends_s:.1f} s, which is repeated as an outage of management alone"
            )
        if self._silences:
            hosts = sorted({event.host for event in self._silences})
            yield (
                f"{', '.join(hosts)} missed heartbeats without a fault, first at "
                f"{self._silences[0].time_s:.1f} s, as happens on a busy machine"
            )

    def _extended(self, fault: Fault) -> Iterator[Fault]:
        """Yield ``fault`` until its targets were back: each for itself, if it crashed."""
        if fault.kind is FaultKind.NODE_LOSS:
            return  # the VRM has the deaths of all its hosts
        if strikes_management(fault, self._datacenter):
            yield fault  # no process has to start
        elif fault.kind is FaultKind.VRM_CRASH and not self._paired:
            yield self._until(fault, _RESTARTED, "")
        elif fault.kind in _OF_HOSTS:
            for host in fault.targets:
                yield self._until(replace(fault, targets=(host,)), "host.registered", host)
        else:
            yield fault

    def _until(self, fault: Fault, kind: str, host: str) -> Fault:
        """Return ``fault`` up to the next event of a ``kind``, if there is one.

        That can be earlier than its end, where healing took too long for the command.
        """
        back_s = self._next(kind, host, fault.at_s)
        return fault if back_s is None else _lasting(fault, back_s)

    def _next(self, kind: str, host: str, from_s: float) -> float | None:
        """Return the instant of the next event of a ``kind`` from ``from_s`` on."""
        found = (
            each.time_s
            for each in self._events
            if each.time_s >= from_s and (each.kind, each.host) == (kind, host)
        )
        return next(found, None)

    def _deaths(self) -> Iterator[Fault]:
        """Yield crashes of hosts that died without a fault."""
        for silent in self._events:
            if silent.kind != "host.disconnected" or self._explained(silent):
                continue
            at_s = max(silent.time_s - self._detection_s, 0.0)
            again_s = self._next("host.reconnected", silent.host, silent.time_s)
            back_s = self._next("host.registered", silent.host, silent.time_s)
            if again_s is not None and (back_s is None or again_s < back_s):
                self._silences.append(silent)
                continue
            crash = Fault(FaultKind.HOST_CRASH, at_s, 2 * self._until_s, (silent.host,))
            yield crash if back_s is None else _lasting(crash, back_s)

    def _restarts(self) -> Iterator[Fault]:
        """Yield crashes of the VRM without a fault. The time for which it was away is unknown."""
        for event in self._events:
            if event.kind == _RESTARTED and not self._explained(event):
                at_s = max(event.time_s - self._late_s, 0.0)
                yield Fault(FaultKind.VRM_CRASH, at_s, event.time_s - at_s, (VRM,))

    def _explained(self, event: HostEvent) -> bool:
        """Return whether a fault of the host or of the VRM was active when it fell silent."""
        from_s = event.time_s - self._detection_s - self._late_s
        return any(
            fault.at_s <= event.time_s
            and fault.ends_s >= from_s
            and {event.host, VRM, *VRM_NODES} & {*fault.targets, *_peers(fault)}
            for fault in self.faults
            if not strikes_management(fault, self._datacenter)
        )


def _lasting(fault: Fault, back_s: float) -> Fault:
    """Return ``fault`` with an end after which its target is back at ``back_s``."""
    start_s = _START_S if fault.kind in _OF_HOSTS else 0.0
    return replace(fault, lasts_s=max(back_s - start_s - fault.at_s, 0.0))


def _peers(fault: Fault) -> Sequence[str]:
    return fault.parameters.peers if isinstance(fault.parameters, LinkFault) else ()
