"""Faults of guests as their hosts detect them, and the configured responses."""

from __future__ import annotations

from dataclasses import dataclass
from enum import IntEnum, StrEnum

#: Silence of a guest after which its host regards it as hung. A crash is known at once.
HANG_DETECTED_S = 30.0


class GuestFault(IntEnum):
    """Fault of a guest whose VM still has its processors and its memory."""

    HANG = 1  # it uses one vCPU, and neither answers nor writes
    CRASH = 2  # it has halted
    DISK_TIMEOUT = 3  # its file systems are read-only, so it runs and does not answer
    STUN = 4  # it hangs for a limited time, and then continues with its memory
    AWAITS_NEEDS = 5  # it has booted, and answers once the VMs of its ``boot_needs`` work
    MISSED_NEEDS = 6  # it has given up that wait

    @property
    def is_monitored(self) -> bool:
        """Whether VM monitoring detects it. With the others, a guest still gives signs of life."""
        return self not in _UNMONITORED

    @property
    def symptom(self) -> GuestFault:
        """The fault as hosts report it. They cannot know that a hang will end."""
        return GuestFault.HANG if self is GuestFault.STUN else self

    @property
    def clause(self) -> str:
        """Predicate of a sentence about the guest."""
        return _CLAUSES[self.symptom]

    def can_follow(self, earlier: GuestFault) -> bool:
        """Return whether a guest that has the ``earlier`` fault can suffer this one."""
        return earlier in _CAN_FOLLOW[self]


_UNMONITORED = (GuestFault.DISK_TIMEOUT, GuestFault.AWAITS_NEEDS, GuestFault.MISSED_NEEDS)

_CLAUSES = {
    GuestFault.HANG: "is hung",
    GuestFault.CRASH: "has crashed",
    GuestFault.DISK_TIMEOUT: "has exceeded its disk timeout",
    GuestFault.AWAITS_NEEDS: "is waiting for the VMs it needs",
    GuestFault.MISSED_NEEDS: "has given up waiting for the VMs it needs",
}

#: A stun follows no lasting fault, since its end would end that fault too.
_CAN_FOLLOW = {
    GuestFault.STUN: (GuestFault.STUN,),
    **dict.fromkeys(_UNMONITORED, ()),
    GuestFault.HANG: (GuestFault.STUN, *_UNMONITORED),
    GuestFault.CRASH: (GuestFault.STUN, *_UNMONITORED, GuestFault.HANG),
}


#: End of the event about a guest that nothing restarts.
STAYS_DOWN = "it will stay that way until an operator reboots or stops the VM"


class GuestFaultResponse(StrEnum):
    """Response to a detected fault of a guest."""

    RESTART = "restart"  # its host boots it again
    STOP = "stop"  # the VRM stops the VM, and high availability does not restart it
    LEAVE = "leave"  # it stays as it is, for an examination
    FAILOVER = "failover"  # high availability restarts the VM on another host


@dataclass(frozen=True, slots=True)
class FaultyGuest:
    """A guest that does not work; its host may not have detected that."""

    fault: GuestFault
    detected: bool
    #: Instant since which it does not work; of a guest that hung and then crashed, the earlier one.
    since_s: float
    #: Time for which a hanging guest has yet to execute until its host detects that.
    undetected_s: float = HANG_DETECTED_S


@dataclass(frozen=True, slots=True)
class Detection:
    """A fault that a host has just detected, and its response."""

    host: str
    vm: int
    fault: GuestFault
    response: GuestFaultResponse
