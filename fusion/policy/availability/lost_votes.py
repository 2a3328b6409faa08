"""Losses of hosts that the quorum of a cluster tolerates, for answers that simulate nothing."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import replace

from fusion.base.names import format_names
from fusion.policy.availability.quorum import least_hosts
from fusion.spec import ClusterSpec, Datacenter, Quorum

#: Name of this limit beside those of resources.
QUORUM = "quorum"

#: Number of hosts that advice names.
_NAMED = 5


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


def quorum_warning(name: str, quorum: Quorum | None, hosts: int, on: int) -> str:
    """Return a warning if a cluster has no quorum with the hosts that are ``on``, or loses it with
    any one of them. It is empty otherwise, and if no other host could lose it.
    """
    if quorum is None or not on or hosts == 1 or on > (least := least_hosts(quorum, hosts)):
        return ""
    has = f"cluster {name} has {on + quorum.arbiter} of {hosts + quorum.arbiter} votes"
    if on < least:
        return (
            f"{has}, so it has no quorum: hosts with HA VMs will reset, and nothing can start; it "
            f"needs {least} hosts powered on"
        )
    loss = (
        "any one host: the others then reset if they have"
        if on > 1
        else "the witness (arbiter): its host then resets if it has"
    )
    advice = _advice(quorum.arbiter, hosts, on - 1, hosts - on)
    return f"{has}, and will lose quorum if it loses {loss} HA VMs, and nothing restarts; {advice}"


def missing_quorums(datacenter: Datacenter, off: Collection[str]) -> str:
    """Return a message on the clusters that begin without a quorum since hosts are ``off``."""
    hosts = tuple(replace(host, start=host.name not in off) for host in datacenter.hosts)
    now = datacenter.with_hosts(hosts)
    return "; ".join(
        f"cluster {name} has no quorum, so its VMs cannot start or stay up; "
        f"{more_votes(now, name, ())}"
        for name in without_quorum(now, ())
    )


def more_votes(datacenter: Datacenter, name: str, lost: Collection[str]) -> str:
    """Return advice on how a cluster keeps its quorum without the hosts ``lost``.

    A host that does not ``start`` may be off, or only cut off.
    """
    hosts = [host for host in datacenter.hosts if host.cluster == name]
    arbiter = any(it.quorum.arbiter for it in datacenter.clusters if it.name == name and it.quorum)
    others = [host for host in hosts if host.name not in lost]
    absent = [host.name for host in others if not host.start]
    racks = {host.rack for host in hosts if host.name in lost}
    is_rack = len(racks) == 1 and len(hosts) - len(others) > 1
    is_rack = is_rack and not any(host.rack in racks for host in others)
    where = f" outside rack {min(racks)}" if is_rack else ""
    return _advice(
        arbiter, len(hosts), len(others) - len(absent), len(absent), names=absent, where=where
    )


def _advice(
    arbiter: bool, hosts: int, left: int, absent: int, *, names: Sequence[str] = (), where: str = ""
) -> str:
    """Return how ``left`` of ``hosts`` get a majority, if ``absent`` ones can return."""
    # A new vote also raises the total, so one that returns is worth two new ones.
    new = max(hosts + arbiter - 2 * (left + arbiter) + 1, 1)
    returning = min(absent, (new + 1) // 2)
    new = max(new - 2 * returning, 0)
    steps = []
    if returning:
        some = "a powered-off host" if returning == 1 else f"{returning} powered-off hosts"
        steps.append(
            f"bring {format_names(names[:returning], _NAMED) or some} back into the cluster"
        )
    if new:
        how = ("another host" if new == 1 else f"{new} more hosts") + where
        if not arbiter:
            fewer = f"{new - 1} of them and " if new > 1 else ""
            how += f", or {fewer}quorum: {{arbiter: true}} in the cluster's entry"
        steps.append(f"add {how}" if returning else how)
    count = returning + new
    return f"add {'a vote' if count == 1 else f'{count} votes'}: {', and '.join(steps)}"
