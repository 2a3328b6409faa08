"""The facts from which accounts are made."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field

from fusion.availability.guest_record.outages import GuestOutage
from fusion.availability.guest_record.places import Place
from fusion.availability.services.silences import Periods
from fusion.availability.services.states import ServiceState
from fusion.health.accounts.waits import Wait
from fusion.health.faults import InjectedFault
from fusion.spec import Datacenter


@dataclass(frozen=True, slots=True, kw_only=True)
class Facts:
    """Observations from ``from_s`` to ``now_s``, by one clock. Open periods end at infinity."""

    datacenter: Datacenter
    from_s: float = 0.0
    now_s: float
    #: Changes of each service, as the gateway has measured them.
    states: Mapping[str, Sequence[ServiceState]] = field(default_factory=dict)
    #: As the VRM has recorded them.
    waits: Sequence[Wait] = ()
    #: Outages of each guest, also ordered ones; None if the record of guests is incomplete.
    guests: Mapping[str, Sequence[GuestOutage]] | None = None
    #: Hosts on which each guest has worked, as far as they are recorded.
    places: Mapping[str, Sequence[Place]] = field(default_factory=dict)
    #: Periods in which clients had no answers, by VM. Only the accounts of VMs use them.
    gaps: Mapping[str, Periods] = field(default_factory=dict)
    #: Downtime of VMs, also without a failure as in a reboot. See also ``cut_off_periods``.
    downtimes: Mapping[str, Periods] = field(default_factory=dict)
    #: The parts of ``downtimes`` in which users could not reach a working guest.
    cuts: Mapping[str, Periods] = field(default_factory=dict)
    faults: Sequence[InjectedFault] = ()
    #: Periods in which a process of the emulator was late, on several machines.
    lags: Sequence[tuple[float, float]] = ()

    @property
    def slack_s(self) -> float:
        """Time by which clients, hosts and the VRM may see one change apart."""
        return 0.5 + 2 * max(self.datacenter.heartbeat_interval_s, 1.0)

    @property
    def notice_s(self) -> float:
        """Time within which the VRM knows of a change, also of one that only a renewal shows."""
        return 2 * self.slack_s + self.datacenter.renewal_s


def cut_off_periods(waits: Sequence[Wait], datacenter: Datacenter) -> dict[str, Periods]:
    """Return when the VRM knew VMs to be unreachable. Clients date past outages better."""
    asked = {vm for client in datacenter.clients for vm in client.vms}
    found: dict[str, list[tuple[float, float]]] = {}
    for wait in waits:
        if wait.cuts_off and (wait.is_open or wait.vm not in asked):
            found.setdefault(wait.vm, []).append((wait.from_s, wait.to_s))
    return {**found}
