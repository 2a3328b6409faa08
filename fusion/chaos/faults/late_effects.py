"""Effects of a fault that wait for a timer."""

from __future__ import annotations

from collections.abc import Sequence, Set
from itertools import permutations

from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.parameters import LinkCut
from fusion.chaos.faults.reach import taken_from_pools
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.vrm_links import ARBITER
from fusion.policy.availability.failover_times import self_fencing_s, stall_begins_s
from fusion.policy.availability.quorum import majority
from fusion.spec import Datacenter

_ENDS_WITH_BOOT = (FaultKind.HOST_CRASH, FaultKind.POWER_OFF, FaultKind.REBOOT)


def acts_after_s(
    fault: Fault,
    others: Sequence[Fault],
    absent: Set[str],
    datacenter: Datacenter,
    *,
    is_lasting: bool,
) -> float:
    """Return the time by which ``fault`` has stalled its pools, and has frozen or stopped its VMs.

    Leases and watchdogs count only if it ``is_lasting``: one that is healed in time may rightly
    stop no VM. But a host that has lost its power still has to boot before it votes again.
    At its beginning, the ``others`` are active, and the hosts ``absent`` are not up.
    """
    stalls = any(datacenter.pools[name].stall_s for name in taken_from_pools(fault, datacenter))
    timers_s = [stall_begins_s(datacenter) if stalls else 0.0]
    if is_lasting and _takes_storage(fault, datacenter):
        timers_s.append(datacenter.lease_s)
    keeps_votes_away = is_lasting or fault.kind in _ENDS_WITH_BOOT
    if (is_lasting and _separates_hosts(fault, datacenter)) or (
        keeps_votes_away and _ends_quorum(fault, others, absent, datacenter)
    ):
        timers_s.append(self_fencing_s(datacenter))
    return max(timers_s)


def _takes_storage(fault: Fault, datacenter: Datacenter) -> bool:
    """Return whether ``fault`` stops an array, cuts a host off from one or from the disks of
    another host, or stops or cuts off a node of an array, whose other node may not take over.
    """
    links = fault.parameters
    if not isinstance(links, LinkCut) or "storage" not in links.planes:
        spec = fault.kind.spec
        return spec.stops_target and spec.targets[0] in (PartyRole.ARRAY, PartyRole.ARRAY_NODE)
    hosts, nodes = {host.name for host in datacenter.hosts}, {*datacenter.array_nodes}
    storage = {*(array.name for array in datacenter.arrays), *datacenter.hosts_with_disks}
    return any(
        (hosts & {*one} and storage & {*other}) or nodes & {*one}
        for one, other in permutations((fault.targets, links.peers))
    )


def _separates_hosts(fault: Fault, datacenter: Datacenter) -> bool:
    """Return whether ``fault`` cuts links on which hosts find that they are not alone."""
    links, hosts = fault.parameters, {host.name for host in datacenter.hosts}
    return (
        isinstance(links, LinkCut)
        and "management" in links.planes
        and all(hosts & {*side} for side in (fault.targets, links.peers))
    )


def _ends_quorum(
    fault: Fault, others: Sequence[Fault], absent: Set[str], datacenter: Datacenter
) -> bool:
    """Return whether ``fault`` may take the quorum from the remaining hosts of a cluster."""
    faults = (fault, *others)
    stopped = {name for it in faults if it.kind.spec.stops_target for name in it.targets}
    for cluster in datacenter.clusters:
        if cluster.quorum is None:
            continue
        hosts = {host.name for host in datacenter.hosts if host.cluster == cluster.name}
        voters = hosts | {ARBITER} if cluster.quorum.arbiter else hosts
        votes = voters.difference(absent, *(_lost_votes(each, voters) for each in faults))
        is_short = len(votes) < majority(cluster.quorum, len(hosts))
        if is_short and _lost_votes(fault, voters) and not hosts <= stopped:
            return True
    return False


def _lost_votes(fault: Fault, voters: Set[str]) -> Set[str]:
    """Return the ``voters`` that ``fault`` stops, or leaves on the smaller side of a cut."""
    links, struck = fault.parameters, voters & {*fault.targets}
    if isinstance(links, LinkCut) and "management" in links.planes:
        return min(struck, voters & {*links.peers}, key=len)
    return struck if fault.kind.spec.stops_target else set()
