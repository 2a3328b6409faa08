"""Surprises in a fault's reach: links that it leaves intact, and other hosts that it affects."""

from __future__ import annotations

from collections.abc import Iterator, Set

from fusion.base.names import some_of
from fusion.chaos.faults.kinds import Extent, FaultMechanism, PartyRole
from fusion.chaos.faults.parameters import LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.uplinks import Uplink
from fusion.chaos.splits.ends import VRM, ends_of, is_towards_all
from fusion.chaos.splits.lanes import MANAGEMENT, STORAGE
from fusion.chaos.splits.reachability import Reachability
from fusion.hosts.chassis import sharing_of
from fusion.spec import Datacenter

SHARED_PROCESS = "because hosts share a process (to separate them, set hosts_per_process: 1)"


def intact_links(fault: Fault, datacenter: Datacenter) -> str:
    """Return a clause on what stays connected, and on what to write; empty for most faults."""
    links = fault.parameters
    if not isinstance(links, LinkFault):
        return "; ".join(_planes_without_nics(fault, datacenter))
    clauses = (
        *_among_targets(fault, links, datacenter),
        *_within_processes(fault, links, datacenter),
        *_to_stretched_arrays(fault, links, datacenter),
        *_of_added_hosts(fault, datacenter),
    )
    return "; ".join(clauses)


def further_hosts(fault: Fault, datacenter: Datacenter) -> tuple[str, ...]:
    """Return the hosts that ``fault`` affects only because they share a process with its own."""
    if isinstance(fault.parameters, LinkFault):
        ends = [fault.targets]
        if not is_towards_all(fault, datacenter):
            ends.append(fault.parameters.peers)
    elif fault.kind.spec.mechanism is FaultMechanism.UPLINK:
        # The targets of a cut between hosts alone can be the side that is still connected.
        ends = [
            cut.targets
            for cut in Reachability.predicted(datacenter, [fault]).cuts_of_nics()
            if isinstance(cut.parameters, LinkFault) and VRM in cut.parameters.peers
        ]
    else:
        ends = [fault.targets] if fault.kind.spec.extent is Extent.PROCESS else []
    sharing = sharing_of(datacenter)
    named = {name for end in ends for name in end}
    return tuple(sorted({host for name in named for host in sharing.get(name, ())} - named))


def also_affected(fault: Fault, datacenter: Datacenter) -> str:
    """Return a clause on the ``further_hosts`` of ``fault``; empty without any."""
    hosts = further_hosts(fault, datacenter)
    return f"it also affects {some_of(hosts)}, {SHARED_PROCESS}" if hosts else ""


def excludes_added_hosts(fault: Fault, datacenter: Datacenter) -> bool:
    """Return whether ``fault`` names all hosts of the file, and does not extend to later ones."""
    if not isinstance(fault.parameters, LinkFault):
        return False
    hosts = {host.name for host in datacenter.hosts if not host.added}
    names_all = hosts <= ends_of(fault)
    return names_all and not is_towards_all(fault, datacenter)


def _of_added_hosts(fault: Fault, datacenter: Datacenter) -> Iterator[str]:
    ends = ends_of(fault)
    added = [host.name for host in datacenter.hosts if host.added and host.name not in ends]
    if added and excludes_added_hosts(fault, datacenter):
        yield (
            f"both sides can still reach {some_of(added)} (to include added hosts, omit peers or "
            "add another fault)"
        )


def _among_targets(fault: Fault, links: LinkFault, datacenter: Datacenter) -> Iterator[str]:
    """Yield a clause if a whole cluster is cut off from all others, and not host from host."""
    only_targets = set(fault.targets) - set(links.peers)
    is_whole = any(hosts <= only_targets for hosts in _groups_of_hosts(datacenter))
    # A host that is cut off from its pool has no use for the other hosts on that plane.
    if is_whole and links.planes != (STORAGE,) and is_towards_all(fault, datacenter):
        yield 'these hosts can still reach each other (to cut those links, add peers: "*")'


def _within_processes(fault: Fault, links: LinkFault, datacenter: Datacenter) -> Iterator[str]:
    """Yield a clause if a process has hosts of both ends."""
    sharing = sharing_of(datacenter)
    peers = set(links.peers)
    for target in fault.targets:
        if reached := [it for it in sharing.get(target, ()) if it != target and it in peers]:
            yield (
                f"{target} can still reach {some_of(reached)}: hosts in one process share links "
                "(to separate them, set hosts_per_process: 1)"
            )
            return


def _to_stretched_arrays(fault: Fault, links: LinkFault, datacenter: Datacenter) -> Iterator[str]:
    """Yield a clause if a cut between racks, such as two rooms, passes an array with two nodes."""
    ends = ends_of(fault)
    here, there = (
        {host.rack for host in datacenter.hosts if host.name in end}
        for end in (set(fault.targets), set(links.peers))
    )
    is_between_racks = bool(here and there) and here.isdisjoint(there)
    has_all_hosts = all(it.name in ends for it in datacenter.hosts if it.rack in here | there)
    if not (is_between_racks and has_all_hosts and STORAGE in links.planes):
        return
    for array in datacenter.arrays:
        unnamed = [node for node in array.nodes if node not in ends]
        if unnamed and array.name not in ends:
            yield (
                f"both sides can still reach {' and '.join(unnamed)} (give the array a rack for "
                "each node, or list each with its hosts in targets or peers)"
            )


def _planes_without_nics(fault: Fault, datacenter: Datacenter) -> Iterator[str]:
    """Yield a clause if a switch fails, or all NICs of a host, and some planes use no NIC."""
    shares = Reachability.predicted(datacenter, [fault]).uplinks.shares
    of_switch = fault.kind.spec.targets_only(PartyRole.PHYSICAL_SWITCH)
    if not shares and not of_switch:
        return
    affected = [
        host
        for host in datacenter.hosts
        if of_switch or all(shares.get(Uplink(host.name, nic.name)) == 0 for nic in host.nics)
    ]
    has_remote_disks = any(not array.local for array in datacenter.arrays)
    needed = (MANAGEMENT, STORAGE) if has_remote_disks else (MANAGEMENT,)
    carried = [{plane for nic in host.nics for plane in nic.planes} for host in affected]
    if unaffected := [plane for plane in needed if any(plane not in planes for planes in carried)]:
        yield (
            f"{' and '.join(unaffected)} traffic continues because no NIC carries it (to include "
            f"it, set planes: [{', '.join(needed)}] in hosts.nics)"
        )


def _groups_of_hosts(datacenter: Datacenter) -> list[Set[str]]:
    """Return all hosts, and those of each cluster, where these are several."""
    clusters: dict[str, set[str]] = {}
    for host in datacenter.hosts:
        clusters.setdefault(host.cluster, set()).add(host.name)
    groups = [{host.name for host in datacenter.hosts}, *clusters.values()]
    return [hosts for hosts in groups if len(hosts) > 1]
