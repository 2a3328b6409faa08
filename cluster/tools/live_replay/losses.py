"""Times for which hosts and the VRM were away, as the VRM has recorded them.

Faults end when they are healed, but a process takes a while to start, so that the events of the VRM
have the better instants. They also have deaths that nobody injected.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace
from typing import NamedTuple

from cluster.runtime.parties import VRM, VRM_NODES
from fusion.chaos.faults.kinds import Extent, FailureMode, FaultKind, PartyRole
from fusion.chaos.faults.management import affects_management
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter

_RESTARTED = "vrm.restarted"
_NO_QUORUM = "host.no-quorum"

#: Events of a host whose process the platform or a request has ended. A replay does so as well.
_SWITCHED_OFF = ("host.watchdog-reset", "host.power-off", "host.reboot", "host.remove")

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
        self._softened = [each for each in restarts if affects_management(each, datacenter)]
        self.faults += [*self._deaths(), *restarts]

    @property
    def unexplained(self) -> Iterator[str]:
        """Yield sentences on losses without a fault that no fault can repeat."""
        if self._softened:
            yield (
                f"the VRM process restarted without a fault at {self._softened[0].ends_s:.1f} s; "
                "this is replayed as a management outage"
            )
        if self._silences:
            hosts = sorted({event.host for event in self._silences})
            yield (
                f"{', '.join(hosts)} missed heartbeats without a fault, first at "
                f"{self._silences[0].time_s:.1f} s; this can happen on a busy machine"
            )

    def _extended(self, fault: Fault) -> Iterator[Fault]:
        """Yield ``fault`` until its targets were back: each for itself, if it crashed."""
        if fault.kind.spec.extent is Extent.MACHINE:
            return  # the VRM has the deaths of all its hosts
        if affects_management(fault, self._datacenter):
            yield fault  # no process has to start
        elif fault.kind.spec.causes(FailureMode.CRASH, PartyRole.VRM) and not self._paired:
            yield _lasting(fault, self._next(_RESTARTED, "", fault.at_s))
        elif fault.kind.spec.keeps_hosts_off:
            for host in fault.targets:
                yield self._until_powered(replace(fault, targets=(host,)))
        else:
            yield fault

    def _until_powered(self, crash: Fault) -> Fault:
        """Return the ``crash`` of a host up to the beginning of its next boot, if there was one.

        That can be earlier than its end, where healing took too long for the command.
        """
        (host,) = crash.targets
        boot_s = next((it.boot_s for it in self._datacenter.all_hosts if it.name == host), 0.0)
        signs_s = (
            self._next(it, host, crash.at_s + boot_s) for it in ("host.registered", _NO_QUORUM)
        )
        return _lasting(crash, min((at_s - boot_s for at_s in signs_s if at_s), default=None))

    def _lost_quorum(self, silent: HostEvent) -> bool:
        """Return whether a host fell silent for lack of a quorum, which needs no fault."""
        found_s = self._next(_NO_QUORUM, silent.host, silent.time_s)
        return found_s is not None and found_s - silent.time_s <= _LATE * self._datacenter.renewal_s

    def _next(self, kind: str, host: str, from_s: float) -> float | None:
        """Return the instant of the next event of a ``kind`` from ``from_s`` on."""
        found = (
            each.time_s
            for each in self._events
            if each.time_s >= from_s and (each.kind, each.host) == (kind, host)
        )
        return next(found, None)

    def _deaths(self) -> Iterator[Fault]:
        """Yield crashes of hosts that died although no fault cut their power."""
        for silent in self._events:
            if silent.kind != "host.disconnected" or self._lost_quorum(silent):
                continue
            again_s = self._next("host.reconnected", silent.host, silent.time_s)
            back_s = self._next("host.registered", silent.host, silent.time_s)
            if again_s is not None and (back_s is None or again_s < back_s):
                if not self._explained(silent):
                    self._silences.append(silent)
            elif (at_s := self._death_s(silent, back_s)) is not None:
                crash = Fault(FaultKind.HOST_CRASH, at_s, 2 * self._until_s, (silent.host,))
                yield self._until_powered(crash)

    def _death_s(self, silent: HostEvent, back_s: float | None) -> float | None:
        """Return when a host died that did not report again, if the replay has to crash it.

        While a fault keeps a host silent, the VRM cannot see its death. The host is then taken to
        die just before the last such fault ends.
        """
        last_heard_s = max(silent.time_s - self._detection_s, 0.0)
        if not self._explained(silent):
            return last_heard_s
        away_until_s = self._until_s if back_s is None else back_s
        faults = self._silencing(silent, away_until_s)
        has_lost_power = any(
            fault.kind.spec.causes(FailureMode.POWER_LOSS, PartyRole.HOST) for fault in faults
        )
        switches_s = (self._next(kind, silent.host, silent.time_s) for kind in _SWITCHED_OFF)
        was_switched_off = any(at_s and at_s <= away_until_s + self._late_s for at_s in switches_s)
        healed_s = max(fault.ends_s for fault in faults)
        may_still_return = back_s is None and healed_s + self._detection_s > self._until_s
        if has_lost_power or was_switched_off or may_still_return:
            return None
        return max(last_heard_s, min(healed_s, away_until_s) - _START_S)

    def _restarts(self) -> Iterator[Fault]:
        """Yield crashes of the VRM without a fault. The time for which it was away is unknown."""
        for event in self._events:
            if event.kind == _RESTARTED and not self._explained(event):
                at_s = max(event.time_s - self._late_s, 0.0)
                yield Fault(FaultKind.VRM_CRASH, at_s, event.time_s - at_s, (VRM,))

    def _explained(self, event: HostEvent) -> bool:
        """Return whether a fault of the host or of the VRM was active when it fell silent."""
        return bool(self._silencing(event, event.time_s))

    def _silencing(self, event: HostEvent, until_s: float) -> list[Fault]:
        """Return the faults that can keep the party of ``event`` silent until ``until_s``."""
        from_s = event.time_s - self._detection_s - self._late_s
        return [
            fault
            for fault in self.faults
            if fault.at_s <= until_s
            and fault.ends_s >= from_s
            and {event.host, VRM, *VRM_NODES} & {*fault.targets, *_peers(fault)}
            and not affects_management(fault, self._datacenter)
        ]


def _lasting(fault: Fault, back_s: float | None) -> Fault:
    """Return ``fault`` with an end after which its target is back at ``back_s``, if ever."""
    if back_s is None:
        return fault
    start_s = _START_S if fault.kind.spec.keeps_hosts_off else 0.0
    return replace(fault, lasts_s=max(back_s - start_s - fault.at_s, 0.0))


def _peers(fault: Fault) -> Sequence[str]:
    return fault.parameters.peers if isinstance(fault.parameters, LinkFault) else ()
