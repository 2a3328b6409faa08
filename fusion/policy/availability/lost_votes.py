"""Losses of hosts that the quorum of a cluster tolerates, for answers that simulate nothing."""

from __future__ import annotations

from collections.abc import Collection

from fusion.policy.availability.quorum import least_hosts
from fusion.spec import ClusterSpec, Datacenter, Quorum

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
    on = [host.start for host in datacenter.hosts if host.cluster == name]
    quorum = next(each.quorum for each in datacenter.clusters if each.name == name)
    return _advice(quorum or Quorum(), len(on), sum(on))


def quorum_warning(name: str, quorum: Quorum | None, hosts: int, on: int) -> str:
    """Return a warning if a cluster has no quorum with the hosts that are ``on``, or loses it with
    any one of them. It is empty otherwise, and if no other host could lose it.
    """
    if quorum is None or not on or hosts == 1 or on > (least := least_hosts(quorum, hosts)):
        return ""
    has = f"cluster {name} has {on + quorum.arbiter} of {hosts + quorum.arbiter} votes"
    if on < least:
        return (
            f"{has}, and so no quorum: its hosts reset if they have VMs with HA, and nothing "
            f"starts; it needs {least} hosts that are on"
        )
    loss = (
        "any one host: the others then reset if they have"
        if on > 1
        else "the arbiter: its host then resets if it has"
    )
    advice = _advice(quorum, hosts, on)
    return f"{has}, and loses its quorum with {loss} VMs with HA, and nothing restarts; {advice}"


def _advice(quorum: Quorum, hosts: int, on: int) -> str:
    if on < hosts:
        return "add a vote: power on the hosts that are off, since their votes are missing"
    arbiter = quorum.arbiter
    # A further vote raises the majority of an odd number.
    if (hosts + arbiter) % 2:
        how = "two more hosts" if arbiter else "a host and an arbiter (quorum: {arbiter: true})"
        return f"add two votes: {how}"
    return f"add a vote: another host{'' if arbiter else ', or quorum: {arbiter: true}'}"
