"""Hibernation in the model of a fleet: a guest is paused until its array has decided."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

from fusion.errors import Refused
from fusion.fleet.domains import Domains
from fusion.fleet.suspension import Suspension
from fusion.hosts.compute.processors import Guest
from fusion.vms.states import VmAction, VmState, next_state, vm_id


@dataclass(frozen=True, slots=True)
class HibernationPause(Suspension):
    """Pause of a guest whose memory is written to an image."""

    @property
    def shown(self) -> VmState:
        return VmState.HIBERNATING if self.handed_over else VmState.PAUSED

    def refusal(self, vm: str, action: VmAction) -> Refused:
        if self.handed_over:
            return Refused(f"VM {vm} is hibernating; wait for that to finish, or cancel its task")
        return Suspension.refusal(self, vm, action)


class FleetHibernation:
    """Operations of hibernation on the VMs of a fleet."""

    def __init__(self, domains: Domains) -> None:
        self._domains = domains

    def begin(self, host: str, number: int) -> VmState:
        """Pause the guest of a running VM, and refuse all requests for it until ``end``.

        It may also end by ``Fleet.discard``. Raises ``Refused`` if the VM does not run.
        """
        domains = self._domains
        row, key = domains.vm_row(host, number), (domains.host_row(host), number)
        hibernating = domains.state_after(row, VmAction.HIBERNATE)
        domains.suspended[key] = HibernationPause(
            state=hibernating,
            guest=Guest.WORKING,
            remaining_s=math.inf,
            why="it was about to hibernate",
            handed_over=True,
        )
        return domains.begin_phase(row, hibernating, Guest.IDLE, math.inf)

    def end(self, host: str, number: int) -> VmState:
        """Let a VM run on that does not hibernate; a frozen one stays frozen."""
        domains = self._domains
        row, key = domains.vm_row(host, number), (domains.host_row(host), number)
        running = next_state(vm_id(number), VmState.HIBERNATING, VmAction.FAILED)
        suspension = domains.suspended.get(key)
        if suspension is None:
            return domains.set_phase(row, running, Guest.WORKING, math.inf)
        suspension = domains.suspended[key] = replace(suspension, state=running, handed_over=False)
        return domains.begin_phase(row, suspension.shown, Guest.IDLE, math.inf)
