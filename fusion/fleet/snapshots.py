"""Short pauses of guests for snapshots, in the model of a fleet."""

from __future__ import annotations

import math
from dataclasses import dataclass, replace

from fusion.errors import Refused
from fusion.fleet.domains import Domains
from fusion.fleet.suspension import Suspension
from fusion.hosts.compute.processors import Guest
from fusion.vms.states import VmAction, VmState, vm_id


@dataclass(frozen=True, slots=True)
class SnapshotPause(Suspension):
    """Pause of a guest that is too short to be reported: the VM is shown as running."""

    @property
    def shown(self) -> VmState:
        return VmState.RUNNING if self.handed_over else VmState.PAUSED

    def refusal(self, vm: str, action: VmAction) -> Refused:
        if self.handed_over:
            return Refused(f"a snapshot of VM {vm} is being taken; try again")
        return Suspension.refusal(self, vm, action)


class FleetSnapshots:
    """Pauses of running VMs, during which all requests for them are refused."""

    def __init__(self, domains: Domains) -> None:
        self._domains = domains

    def begin(self, host: str, number: int) -> None:
        """Pause a guest until ``Fleet.restore``. Raises ``Refused`` if the VM does not run."""
        domains = self._domains
        row, key = domains.vm_row(host, number), (domains.host_row(host), number)
        state, suspension = domains.state_of(row), domains.suspended.get(key)
        if suspension is not None:
            raise suspension.refusal(vm_id(number), VmAction.PAUSE)
        if state is not VmState.RUNNING:
            raise Refused(f"VM {vm_id(number)} is {state}, so its host can't take a snapshot of it")
        domains.suspended[key] = SnapshotPause(
            state=VmState.RUNNING,
            guest=Guest.WORKING,
            remaining_s=math.inf,
            why="a snapshot was taken",
            handed_over=True,
        )
        domains.begin_phase(row, VmState.RUNNING, Guest.IDLE, math.inf)

    def end(self, host: str, number: int) -> None:
        """End the pause of a VM that stays frozen for another reason, and is reported so."""
        domains = self._domains
        row, key = domains.vm_row(host, number), (domains.host_row(host), number)
        suspension = domains.suspended.get(key)
        if suspension is not None and suspension.handed_over:
            suspension = domains.suspended[key] = replace(suspension, handed_over=False)
            domains.begin_phase(row, suspension.shown, Guest.IDLE, math.inf)
