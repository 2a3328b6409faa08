"""States and events that libvirt reports when a VM changes its state on a host."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

from cluster.frontends.libvirt.machines import Event, State
from cluster.roles.agent.vms.vm_copy import Beginning
from fusion.vms.states import VmState as S

#: An event with its detail, in libvirt's numbers.
Report = tuple[Event, int]


class Present(NamedTuple):
    """A VM as its host has it."""

    state: S
    beginning: Beginning = Beginning.BOOT
    frozen: bool = False


class Shown(NamedTuple):
    """State and reason in libvirt's numbers, after the events that lead there."""

    state: State
    reason: int
    events: Sequence[Report] = ()


BOOTED, MIGRATED, RESTORED, UNPAUSED = 1, 2, 3, 5
BY_USER, SAVED_SOON, IO_ERROR = 1, 3, 5
SHUT_DOWN, DESTROYED, CRASHED, SAVED = 1, 2, 3, 5

#: States of VMs that the host did not have before.
_BEGUN = {
    Beginning.BOOT: Shown(State.RUNNING, BOOTED, [(Event.STARTED, 0)]),
    Beginning.ARRIVAL: Shown(State.RUNNING, MIGRATED, [(Event.STARTED, 1), (Event.RESUMED, 1)]),
    Beginning.WAKE: Shown(State.RUNNING, RESTORED, [(Event.STARTED, 2)]),
}

#: States after which a VM is off, with the reason and events.
_STOPPED = {
    S.STOPPING: Shown(State.OFF, SHUT_DOWN, [(Event.SHUTDOWN, 0), (Event.STOPPED, 0)]),
    S.FAULT_RESUMING: Shown(State.OFF, CRASHED, [(Event.STOPPED, 2)]),
}
_DESTROYED = Shown(State.OFF, DESTROYED, [(Event.STOPPED, 1)])
#: The end of a migration, and the beginning of hibernation.
HANDED_OVER = Shown(State.PAUSED, 2)
STORED = Shown(State.OFF, SAVED, [(Event.STOPPED, 4)])

#: Events of a VM that has left for another host.
LEFT: Sequence[Report] = [(Event.STOPPED, 3), (Event.UNDEFINED, 0)]

_PAUSED = Shown(State.PAUSED, BY_USER, [(Event.SUSPENDED, 0)])
_FROZEN = Shown(State.PAUSED, IO_ERROR, [(Event.SUSPENDED, 2)])
_RESUMED = Shown(State.RUNNING, UNPAUSED, [(Event.RESUMED, 0)])
_RECOVERED = _RESUMED._replace(reason=BOOTED)
_OTHERS = {
    S.REBOOTING: Shown(State.RUNNING, BOOTED, [(Event.REBOOTED, 0)]),
    S.STOPPING: Shown(State.SHUTTING_DOWN, 1),
    S.HIBERNATING: Shown(State.PAUSED, SAVED_SOON, [(Event.SUSPENDED, 0)]),
    S.FAULT_RESUMING: Shown(State.CRASHED, 1, [(Event.CRASHED, 0)]),
}


def shown(before: S | None, now: Present, last: Shown) -> Shown:
    """Return how a VM looks ``now``; ``last`` is how it looked until then.

    ``before`` is its last state on this host, None if the host did not have it.
    """
    if now.state is S.STOPPED:
        return last if before is None else _STOPPED.get(before, _DESTROYED)
    if before in (None, S.STOPPED):
        begun = _BEGUN[now.beginning]
        then = shown(S.RUNNING, now, begun)  # it may be frozen already
        return then._replace(events=[*begun.events, *then.events])
    if now.state is S.PAUSED:
        return _FROZEN if now.frozen else _PAUSED
    if now.state in _OTHERS:
        return _OTHERS[now.state]
    match last.state:
        case State.PAUSED if now.state is not S.RESUMING:
            return _RESUMED
        case State.PAUSED | State.RUNNING:
            return last._replace(events=())
        case State.CRASHED:
            return _RECOVERED
        case _:
            return Shown(State.RUNNING, BOOTED)
