"""State that a host keeps of a VM that it froze automatically."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.errors import Refused
from fusion.hosts.compute.processors import Guest
from fusion.vms.states import VmAction, VmState


@dataclass(frozen=True, slots=True)
class Suspension:
    """State of the VM before the freeze, the time that was left in that state, and the reason as a
    clause.

    A VM that is handed over to another host is shown as migrating. Only the migration may change
    it, since the other host may own it already.
    """

    state: VmState
    guest: Guest
    remaining_s: float
    why: str
    handed_over: bool = False

    @property
    def shown(self) -> VmState:
        """State in which the VM is reported."""
        return VmState.MIGRATING if self.handed_over else VmState.PAUSED

    def allows(self, action: VmAction) -> bool:
        """Return whether ``action`` is possible while the VM is frozen."""
        return action is VmAction.FORCE_STOP and not self.handed_over

    def refusal(self, vm: str, action: VmAction) -> Refused:
        """Return the error for a request of ``action`` while the VM is frozen."""
        if self.handed_over:
            return Refused(
                f"VM {vm} is being handed over to another host; wait until it is running again"
            )
        return Refused(
            f"VM {vm} is frozen by its host because {self.why}, so '{action}' isn't possible; "
            "force-stop it, or wait until it resumes"
        )
