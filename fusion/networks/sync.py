"""When a host that lacks the latest switch configuration counts as out of sync."""

from __future__ import annotations

from fusion.hosts.states import HostState

#: Heartbeat intervals that a host may lag. It normally applies a change within two, and the VRM
#: normally finds a crashed host dead within six.
TOLERATED_LAG = 6

_NOT_FORWARDING = (HostState.POWERED_OFF, HostState.BOOTING, HostState.FAULTY)


def may_forward(state: HostState) -> bool:
    """Return whether a host may be forwarding frames. The others fetch all changes on return."""
    return state not in _NOT_FORWARDING


def is_out_of_sync(state: HostState, lag: int) -> bool:
    """Return whether a host that has lacked a change for ``lag`` intervals is out of sync.

    An isolated host is known to be running and unable to fetch the change, so it gets no grace.
    """
    return may_forward(state) and (lag > TOLERATED_LAG or state is HostState.ISOLATED)
