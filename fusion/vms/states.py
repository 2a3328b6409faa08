"""States of a virtual machine, and the table of its transitions."""

from enum import StrEnum

from fusion.errors import Refused


def vm_id(number: int) -> str:
    """Return the identity of the ``number``-th VM of a datacenter, such as ``i-00000001``."""
    return f"i-{number:08d}"


def vm_number(identity: str) -> int:
    """Return the number in ``identity``. Raises ``ValueError`` if it is not a VM identity."""
    digits = identity.removeprefix("i-")
    if len(digits) != 8 or not digits.isdecimal() or digits == identity:
        raise ValueError(f"{identity!r} is not a VM ID; IDs look like i-00000001")
    return int(digits)


class VmState(StrEnum):
    """State of a virtual machine."""

    CREATING = "creating"
    STOPPED = "stopped"
    STARTING = "starting"
    RUNNING = "running"
    STOPPING = "stopping"
    REBOOTING = "rebooting"
    PAUSING = "pausing"
    PAUSED = "paused"
    RESUMING = "resuming"
    HIBERNATING = "hibernating"
    HIBERNATED = "hibernated"
    MIGRATING = "migrating"
    FAULT_RESUMING = "fault-resuming"
    DELETING = "deleting"
    UNKNOWN = "unknown"


class VmHealth(StrEnum):
    """The VRM's verdict on whether a VM should be running, and why it is down if it is."""

    UP = "up"
    AT_REST = "at-rest"  # it isn't meant to be running
    STARTING = "starting"  # at the launch or on request
    SILENT = "silent"  # its host isn't reporting, so it may or may not be working
    WAITING = "waiting"  # for a host
    RESTARTING = "restarting"
    FROZEN = "frozen"
    OFF = "off"  # after a failure
    NEEDS = "needs"  # its guest is waiting for other VMs
    GUEST_FAULT = "guest-fault"
    NO_STORAGE = "no-storage"
    UNREACHABLE = "unreachable"  # its port or its host's uplinks keep users out
    DOWN = "down"  # only clients or hosts have seen that, so the VRM itself never says it

    @property
    def is_down(self) -> bool:
        """Whether it should be running, and is known not to work."""
        return self not in (self.UP, self.AT_REST, self.STARTING, self.SILENT)


class VmAction(StrEnum):
    """Cause of a transition: first the requests of operators, then events."""

    START = "start"
    STOP = "stop"
    FORCE_STOP = "force-stop"
    REBOOT = "reboot"
    FORCE_REBOOT = "force-reboot"
    PAUSE = "pause"
    RESUME = "resume"
    HIBERNATE = "hibernate"
    WAKE = "wake"
    MIGRATE = "migrate"
    DELETE = "delete"

    CREATED = "created"
    BOOTED = "booted"
    HALTED = "halted"
    SETTLED = "settled"  # a pause, resume, hibernation or migration is over
    FAILED = "failed"  # the operation under way did not succeed
    CRASHED = "crashed"  # the guest died under the VM
    LOST = "lost"  # its host no longer reports


S, A = VmState, VmAction

TRANSITIONS: dict[VmState, dict[VmAction, VmState]] = {
    S.CREATING: {A.CREATED: S.STOPPED, A.FAILED: S.DELETING},
    S.STOPPED: {A.START: S.STARTING, A.DELETE: S.DELETING},
    S.STARTING: {
        A.BOOTED: S.RUNNING,
        A.FAILED: S.STOPPED,
        A.FORCE_STOP: S.STOPPING,
        A.HALTED: S.STOPPED,
        A.LOST: S.UNKNOWN,
    },
    S.RUNNING: {
        A.STOP: S.STOPPING,
        A.FORCE_STOP: S.STOPPING,
        A.REBOOT: S.REBOOTING,
        A.FORCE_REBOOT: S.REBOOTING,
        A.PAUSE: S.PAUSING,
        A.HIBERNATE: S.HIBERNATING,
        A.MIGRATE: S.MIGRATING,
        A.CRASHED: S.FAULT_RESUMING,
        A.HALTED: S.STOPPED,
        A.LOST: S.UNKNOWN,
    },
    S.STOPPING: {
        A.HALTED: S.STOPPED,
        A.FORCE_STOP: S.STOPPING,
        A.FAILED: S.RUNNING,
        A.LOST: S.UNKNOWN,
    },
    S.REBOOTING: {
        A.BOOTED: S.RUNNING,
        A.FORCE_STOP: S.STOPPING,
        A.FAILED: S.RUNNING,
        A.HALTED: S.STOPPED,
        A.LOST: S.UNKNOWN,
    },
    S.PAUSING: {A.SETTLED: S.PAUSED, A.FAILED: S.RUNNING, A.HALTED: S.STOPPED, A.LOST: S.UNKNOWN},
    S.PAUSED: {
        A.RESUME: S.RESUMING,
        A.FORCE_STOP: S.STOPPING,
        A.HALTED: S.STOPPED,
        A.LOST: S.UNKNOWN,
    },
    S.RESUMING: {A.SETTLED: S.RUNNING, A.FAILED: S.PAUSED, A.HALTED: S.STOPPED, A.LOST: S.UNKNOWN},
    S.HIBERNATING: {
        A.SETTLED: S.HIBERNATED,
        A.FAILED: S.RUNNING,
        A.HALTED: S.STOPPED,
        A.LOST: S.UNKNOWN,
    },
    # It resumes from its image; it does not boot.
    S.HIBERNATED: {A.START: S.RESUMING, A.WAKE: S.RESUMING, A.DELETE: S.DELETING},
    S.MIGRATING: {
        A.CRASHED: S.MIGRATING,  # its guest boots during the migration
        A.SETTLED: S.RUNNING,
        A.FAILED: S.RUNNING,
        A.HALTED: S.STOPPED,
        A.LOST: S.UNKNOWN,
    },
    S.FAULT_RESUMING: {
        A.BOOTED: S.RUNNING,
        A.FORCE_STOP: S.STOPPING,
        A.FAILED: S.STOPPED,
        A.HALTED: S.STOPPED,
        A.LOST: S.UNKNOWN,
    },
    S.DELETING: {A.FAILED: S.STOPPED},
    # Only the next report of its host, or the news that the host has lost the VM, ends this state.
    S.UNKNOWN: {A.HALTED: S.STOPPED},
}

#: Requests that an operator can make, for the hint of a refusal.
REQUESTS = (
    A.START,
    A.STOP,
    A.FORCE_STOP,
    A.REBOOT,
    A.FORCE_REBOOT,
    A.PAUSE,
    A.RESUME,
    A.HIBERNATE,
    A.WAKE,
    A.MIGRATE,
    A.DELETE,
)

#: States that the VRM shows for a frozen VM. It stays migrating until its migration is decided.
MAY_BE_FROZEN = frozenset({VmState.PAUSED, VmState.MIGRATING})

#: States in which a host holds memory for the VM.
ON_HOST = frozenset(S) - {S.CREATING, S.STOPPED, S.HIBERNATED, S.DELETING}

#: States in which the guest executes instructions.
EXECUTING = frozenset(
    {S.STARTING, S.RUNNING, S.STOPPING, S.REBOOTING, S.MIGRATING, S.FAULT_RESUMING}
)

#: States that end automatically.
TRANSIENT = frozenset(
    {
        S.CREATING,
        S.STARTING,
        S.STOPPING,
        S.REBOOTING,
        S.PAUSING,
        S.RESUMING,
        S.HIBERNATING,
        S.MIGRATING,
        S.FAULT_RESUMING,
        S.DELETING,
    }
)


def next_state(vm: str, state: VmState, action: VmAction) -> VmState:
    """Return the state that ``action`` leads to from ``state``.

    Raises ``Refused``, with the actions that ``vm`` accepts now, if the table has no such step.
    """
    step = TRANSITIONS[state].get(action)
    if step is not None:
        return step
    possible = [request.value for request in REQUESTS if request in TRANSITIONS[state]]
    way_out = f"available actions: {', '.join(possible)}" if possible else "wait until it settles"
    if action in REQUESTS:
        raise Refused(f"can't {action} VM {vm} while it is {state}; {way_out}")
    raise Refused(f"VM {vm} is {state}, so '{action}' isn't possible; {way_out}")
