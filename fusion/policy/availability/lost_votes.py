"""Losses of hosts that the quorum of a cluster tolerates, for answers that simulate nothing."""

from __future__ import annotations

from collections.abc import Collection

from fusion.policy.availability.quorum import least_hosts
from fusion.spec import ClusterSpec, Datacenter

#: Name of this limit beside those of resources.
QUORUM = "quorum"


def fewest_voters(cluster: ClusterSpec, losses: int) -> int:
    """Return the least size of a cluster that keeps its quorum after so many ``losses``."""
    return 2 * losses + 1 - cluster.quorum.arbiter if cluster.quorum and losses else 0


def without_quorum(datacenter: Datacenter, lost: Collection[str]) -> dict[str, list[str]]:
    """Return the clusters that lack their quorum without the hosts ``lost``, each with the hosts
    that are left. Clusters of which none is left do not count.
    """
    found = {}
    for cluster in datacenter.clusters:
        if cluster.quorum is None:
            continue
        hosts = [host for host in datacenter.hosts if host.cluster == cluster.name]
        left = [host.name for host in hosts if host.start and host.name not in lost]
        if 0 < len(left) < least_hosts(cluster.quorum, len(hosts)):
            found[cluster.name] = left
    return found


def more_votes(datacenter: Datacenter, name: str) -> str:
    """Return advice on how a cluster keeps its quorum after the loss of one more host."""
    hosts = [host for host in datacenter.hosts if host.cluster == name]
    quorum = next(each.quorum for each in datacenter.clusters if each.name == name)
    if not all(host.start for host in hosts):
        return "add a vote: power on the hosts that are off, since their votes are missing"
    arbiter = quorum is not None and quorum.arbiter
    # A further vote raises the majority of an odd number.
    if (len(hosts) + arbiter) % 2:
        how = "two more hosts" if arbiter else "a host and an arbiter (quorum: {arbiter: true})"
        return f"add two votes: {how}"
    return f"add a vote: another host{'' if arbiter else ', or quorum: {arbiter: true}'}"
