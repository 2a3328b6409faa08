"""Faults of guests, which follow their VMs from host to host: one rule for every process that has
guests.

A fault affects a VM on the host where its guest works, and waits while it does not work: through
boots, pauses, hand-overs, failovers and the silence of a host. A crash or a hang acts on each VM
once. A hang with a duration is a stun: it ends with its fault, on whichever host has the VM by
then. Load, writing and sending last until the fault ends, on every host that gets the VM.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Mapping
from contextlib import suppress
from typing import Protocol

from fusion.chaos.faults.kinds import FaultKind, FaultMechanism
from fusion.chaos.faults.parameters import ExtraLoad, MemoryHog, NetworkHog
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError
from fusion.fleet.view import CODE_OF, FleetView
from fusion.vms.states import VmState

_STOPPED = CODE_OF[VmState.STOPPED]
_WORKING = (CODE_OF[VmState.RUNNING], CODE_OF[VmState.MIGRATING])

#: Location of a VM: its host, and its number there.
Place = tuple[str, int]


class GuestControl(Protocol):
    """Interface of an agent to its guests. A repeated request changes nothing."""

    @property
    def view(self) -> FleetView: ...

    def crash_guest(self, host: str, vm: int) -> None: ...

    def hang_guest(self, host: str, vm: int) -> None: ...

    def stun_guest(self, host: str, vm: int) -> None: ...

    def stunned_guests(self) -> Iterable[Place]: ...

    def end_stun(self, host: str, vm: int) -> None: ...

    def add_load(self, host: str, vm: int, percent: float) -> None: ...

    def hog_memory(self, host: str, vm: int, rate_bytes_s: float) -> None: ...


class AffectedTargets(Protocol):
    """Targets that each fault has affected, by its name, shared by all processes."""

    def affected(self, fault: str) -> Collection[str]: ...

    def mark_affected(self, fault: str, target: str) -> None: ...


#: Lets a VM, by its number, send more bits per second, until set to 0.
NetworkLoad = Callable[[int, float], None]


class GuestFaults:
    """Applies faults to the guests of one process, as often as it is called."""

    def __init__(
        self,
        guests: GuestControl,
        marks: AffectedTargets,
        hog_network: NetworkLoad = lambda vm, rate_bps: None,
    ) -> None:
        """``hog_network`` is only needed with a distributed switch."""
        self._guests = guests
        self._marks = marks
        self._hog_network = hog_network
        self._sent: dict[Place, float] = {}  # bits per second that VMs here send more
        self._loaded: set[str] = set()  # VMs that have had any additional load

    def apply(self, active: Mapping[str, Fault]) -> list[str]:
        """Apply the ``active`` faults that affect guests of this process; return their names.

        A crash or a hang counts once it has affected a guest.
        """
        ours = {
            name: fault
            for name, fault in active.items()
            if fault.kind.spec.mechanism is FaultMechanism.GUEST
        }
        for fault in ours.values():
            if not fault.kind.spec.breaks_guest:
                self._loaded.update(fault.targets)
        self._end_stuns(ours.values())
        if not (ours or self._loaded):
            return []
        places = self._places(self._loaded.union(*(fault.targets for fault in ours.values())))
        self._set_loads(ours.values(), places)
        return [name for name, fault in ours.items() if self._affect_guests(name, fault, places)]

    def _end_stuns(self, faults: Iterable[Fault]) -> None:
        """Let the stunned guests continue that none of the active ``faults`` stuns."""
        stunned = list(self._guests.stunned_guests())
        if not stunned:
            return
        targets = {vm for fault in faults if fault.is_timed for vm in fault.targets}
        still_stunned = {place for places in self._places(targets).values() for place in places}
        for place in stunned:
            if place not in still_stunned:
                self._guests.end_stun(*place)

    def _set_loads(self, faults: Iterable[Fault], places: Mapping[str, dict[Place, bool]]) -> None:
        """Set the additional load, writes and traffic of every guest to the sum of all faults."""
        loads: defaultdict[str, float] = defaultdict(float)
        hogs: defaultdict[str, float] = defaultdict(float)
        sent: defaultdict[str, float] = defaultdict(float)
        for fault in faults:
            for vm in fault.targets:
                match fault.parameters:
                    case ExtraLoad(percent=percent):
                        loads[vm] += percent
                    case MemoryHog(rate_bytes_s=rate_bytes_s):
                        hogs[vm] += rate_bytes_s
                    case NetworkHog(rate_bps=rate_bps):
                        sent[vm] += rate_bps
        self._set_traffic(sent, places)
        for vm in sorted(self._loaded & places.keys()):
            for place in places[vm]:
                with suppress(FusionError):  # the VM has just left
                    self._guests.add_load(*place, loads[vm])
                    self._guests.hog_memory(*place, hogs[vm])

    def _set_traffic(
        self, sent: Mapping[str, float], places: Mapping[str, dict[Place, bool]]
    ) -> None:
        """Set the additional traffic of guests. It ends by itself when a VM leaves its host."""
        before = self._sent
        self._sent = {place: rate for vm, rate in sent.items() for place in places.get(vm, ())}
        here = {place for found in places.values() for place in found}
        for place in {**before, **self._sent}:
            rate_bps = self._sent.get(place, 0.0)
            if place in here and rate_bps != before.get(place, 0.0):
                self._hog_network(place[1], rate_bps)

    def _affect_guests(
        self, name: str, fault: Fault, places: Mapping[str, dict[Place, bool]]
    ) -> bool:
        """Record the guests that work under ``fault``, and let them crash or hang if that is the
        fault. Return whether the fault affects this process.
        """
        affected, is_acting = self._marks.affected(name), False
        for vm in fault.targets:
            here: Collection[Place] = places.get(vm, {})
            working = [place for place in here if places[vm][place]]
            if vm in affected:
                is_acting |= bool(here)
                continue
            if fault.kind.spec.breaks_guest:
                here = working = [place for place in working if self._break(fault, place)]
            is_acting |= bool(here)
            if working:
                self._marks.mark_affected(name, vm)
        return is_acting

    def _break(self, fault: Fault, place: Place) -> bool:
        try:
            if fault.kind is FaultKind.GUEST_CRASH:
                self._guests.crash_guest(*place)
            elif fault.is_timed:
                self._guests.stun_guest(*place)
            else:
                self._guests.hang_guest(*place)
        except FusionError:  # the guest does not work yet
            return False
        return True

    def _places(self, wanted: Collection[str]) -> dict[str, dict[Place, bool]]:
        """Return the locations of the ``wanted`` VMs that have not stopped, and whether their
        guests work.
        """
        view = self._guests.view
        found: defaultdict[str, dict[Place, bool]] = defaultdict(dict)
        for row, name in enumerate(view.vms.names):
            if name in wanted and (state := int(view.vms.state[row])) != _STOPPED:
                place = view.hosts.names[view.vms.host_row[row]], int(view.vms.number[row])
                found[name][place] = state in _WORKING
        return dict(found)
