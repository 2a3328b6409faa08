"""History of a running datacenter, as the sources of accounts remember it."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence
from typing import NamedTuple

from fusion.availability.guest_record.record import GuestRecord
from fusion.availability.services.outages import downtime_steps
from fusion.availability.services.states import ServiceState
from fusion.health.accounts.waits import Wait
from fusion.health.recent_outages import EndedOutage, ended_outages


class History(NamedTuple):
    """Observations from the launch to ``now_s``; ``Facts`` describes the fields."""

    now_s: float
    states: Mapping[str, Sequence[ServiceState]]
    record: GuestRecord
    waits: Sequence[Wait]
    gaps: Mapping[str, Sequence[tuple[float, float]]]

    @property
    def is_complete(self) -> bool:
        """Whether the record has all outages of guests. Otherwise the waits stand for it."""
        return not self.record.why_incomplete(self.now_s, math.inf)

    @property
    def has_downtime(self) -> bool:
        """Whether a guest has failed, a service was down, or a client has missed answers."""
        has_failures = any(it.failures for own in self.record.outages.values() for it in own)
        has_outages = any(it.state.is_outage for own in self.states.values() for it in own)
        has_cuts = any(wait.cuts_off for wait in self.waits)
        return has_failures or has_outages or has_cuts or any(self.gaps.values())

    @property
    def recent_outages(self) -> list[EndedOutage]:
        """The outages of services that have ended, and have not expired."""
        downtimes = {name: downtime_steps(states) for name, states in self.states.items()}
        return [
            it.as_of(self.now_s) for it in ended_outages(downtimes) if self.now_s < it.expires_s
        ]

    @property
    def not_working(self) -> set[str]:
        """The VMs with an open outage or wait, whether or not an operator has ordered it."""
        outages = (it for own in self.record.outages.values() for it in own)
        waiting = {it.vm for it in self.waits if it.to_s >= self.now_s}
        return waiting | {it.vm for it in outages if it.to_s >= self.now_s}

    @property
    def may_be_down(self) -> bool:
        """Whether any account may be open now. If not, none is, whatever has happened before."""
        if not self.is_complete or any(wait.cuts_off and wait.is_open for wait in self.waits):
            return True
        return self._is_any_service_down() or self._may_any_vm_be_silent()

    def _is_any_service_down(self) -> bool:
        for states in self.states.values():
            past = [state for state in states if state.at_s < self.now_s]
            if past and past[-1].state.is_outage:
                return True
        return False

    def _may_any_vm_be_silent(self) -> bool:
        now_s = self.now_s
        outages = [it for own in self.record.outages.values() for it in own if it.to_s >= now_s]
        has_failure = any(outage.failures for outage in outages)
        has_gap = any(to_s >= now_s for own in self.gaps.values() for _, to_s in own)
        # A gap that has ended counts on while an outage or a wait that it overlaps lasts.
        has_prolonged_gap = any(self.gaps.get(vm) for vm in self.not_working)
        return has_failure or has_gap or has_prolonged_gap
