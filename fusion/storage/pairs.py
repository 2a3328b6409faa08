"""Times of an array with a standby, which has to take over before the leases of hosts end."""

from __future__ import annotations

#: Lease between the nodes, and the interval of their own heartbeats, in heartbeats of hosts. Both
#: are half those of the VRM's nodes: operators can wait, but VMs freeze.
PAIR_LEASE = 3.0
PAIR_INTERVAL = 0.5

#: Time for the answers of the witness and the start of the array, in heartbeats of hosts.
START = 1.0

#: A renewal without an answer for this share of the interval is followed by another. A late answer
#: still counts, since all answers are late on a slow path.
ANSWER_SHARE = 0.25


def takeover_delay_s(takeover_s: float, *, interval_s: float) -> float:
    """Return for how long a standby waits beyond the lease, to take over after ``takeover_s``."""
    return max(takeover_s - PAIR_LEASE * interval_s, 0.0)


def longest_gap_s(*, interval_s: float, renewal_s: float) -> float:
    """Return the time from the loss of the active node until all hosts have renewed again,
    if the standby takes over without a delay.
    """
    return (PAIR_LEASE + START) * interval_s + ANSWER_SHARE * renewal_s


def least_lease_s(*, interval_s: float, renewal_s: float) -> float:
    """Return the shortest lease of hosts that outlasts a takeover just before their renewal."""
    return renewal_s + longest_gap_s(interval_s=interval_s, renewal_s=renewal_s)
