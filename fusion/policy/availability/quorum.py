"""Votes of a cluster with a quorum: one for each host, on or off, and one for its arbiter."""

from __future__ import annotations

from fusion.spec import AdmissionKind, ClusterSpec, Quorum

#: Least number of counts within the time of a watchdog, so that a few late ones reset no host.
LEAST_ROUNDS = 6


def round_s(quorum: Quorum, renewal_s: float) -> float:
    """Return the time between two counts of the votes."""
    return min(renewal_s, quorum.watchdog_s / LEAST_ROUNDS)


def majority(quorum: Quorum, hosts: int) -> int:
    """Return the least number of votes that is more than half of all."""
    return (hosts + quorum.arbiter) // 2 + 1


def least_hosts(quorum: Quorum, hosts: int) -> int:
    """Return how many of ``hosts`` have the quorum if they reach each other, and the arbiter."""
    return majority(quorum, hosts) - quorum.arbiter


def spare_votes(quorum: Quorum | None, hosts: int, on: int) -> int:
    """Return how many of the hosts that are ``on`` can go off without ending the quorum."""
    return on if quorum is None else max(on - least_hosts(quorum, hosts), 0)


def surplus_hosts(cluster: ClusterSpec, hosts: int, on: int) -> int:
    """Return how many of the hosts that are ``on`` power management may switch off; negative if it
    has to switch some on.

    The quorum must survive the failures that admission control tolerates, and at least one.
    """
    if cluster.quorum is None:
        return on
    admission = cluster.admission
    tolerated = {
        AdmissionKind.SLOTS: admission.tolerated_hosts,
        AdmissionKind.SPARE_HOSTS: len(admission.spare_hosts),
    }.get(admission.kind, 0)
    return on - min(least_hosts(cluster.quorum, hosts) + max(tolerated, 1), hosts)
