"""Faults that stall or delay the disks of VMs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fusion.chaos.faults.kinds import FailureMode, FaultMechanism, PartyRole
from fusion.chaos.faults.parameters import DatastoreFill, LinkFault
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.splits.ends import pairs_of
from fusion.chaos.splits.lanes import MANAGEMENT, STORAGE
from fusion.chaos.splits.reachability import Reachability
from fusion.spec import Datacenter, PresentDatacenter

_OF_STORES = (PartyRole.ARRAY, PartyRole.ARRAY_NODE, PartyRole.DATASTORE)

#: A host, or None for all, with an array or a datastore.
StoragePath = tuple[str | None, str]


def impaired_paths(
    fault: Fault, datacenter: PresentDatacenter, others: Sequence[Fault] = ()
) -> list[StoragePath]:
    """Return the paths to storage that ``fault`` stalls or delays, while ``others`` are active.

    A pool stalls for all hosts if it loses one of its own.
    """
    paths = _direct_paths(fault, datacenter, others)
    return paths + [
        (None, name)
        for name, pool in datacenter.pools.items()
        if pool.stall_s
        and any(
            (host, name) in paths or (_takes_disks(fault) and host in fault.targets)
            for host in pool.hosts
        )
    ]


def _takes_disks(fault: Fault) -> bool:
    spec = fault.kind.spec
    stops_hosts = spec.stops_target and spec.targets == (PartyRole.HOST,)
    return stops_hosts or spec.destroys_host_disks


def _direct_paths(
    fault: Fault, datacenter: PresentDatacenter, others: Sequence[Fault]
) -> list[StoragePath]:
    effect = fault.parameters
    if isinstance(effect, LinkFault):
        return list(_over_links([fault], datacenter))
    if fault.kind.spec.mechanism is FaultMechanism.UPLINK:  # cards stand in for each other
        of_uplinks = [each for each in others if each.kind.spec.mechanism is FaultMechanism.UPLINK]
        return list(_over_links([fault, *of_uplinks], datacenter))
    pools = filter(None, map(datacenter.pools.get, fault.targets))
    full_share = min((pool.full_share or 1.0 for pool in pools), default=1.0)
    leaves_room = isinstance(effect, DatastoreFill) and effect.percent / 100 < full_share
    if fault.kind.spec.targets[0] not in _OF_STORES or leaves_room:
        return []
    array_of = _arrays_by_party(datacenter)
    return [(None, array_of.get(target, target)) for target in fault.targets]


def can_freeze(fault: Fault, datacenter: PresentDatacenter) -> bool:
    """Return whether ``fault`` can reach programs later on, by freezing or stopping their VMs."""
    if _takes_disks(fault):
        return True
    spec = fault.kind.spec
    cuts_paths = spec.of_links_or_uplinks and spec.mode is FailureMode.DISCONNECTION
    stalls_disks = spec.stops_array or cuts_paths
    outlasts_leases = not fault.lasts_s or fault.lasts_s >= datacenter.lease_s
    return spec.mode is FailureMode.NO_SPACE or (stalls_disks and outlasts_leases)


def _over_links(faults: Sequence[Fault], datacenter: Datacenter) -> Iterator[StoragePath]:
    """Yield the paths that ``faults`` impair, whichever nodes and hosts serve while they last."""
    at_once = [fault.at_its_worst for fault in faults]
    second_nodes = {pair: nodes[1] for pair, nodes in pairs_of(datacenter).items()}
    links = Reachability(datacenter, at_once)
    after_takeovers = Reachability(datacenter, at_once, active_nodes=second_nodes)
    storage = links.lanes(STORAGE), after_takeovers.lanes(STORAGE)
    for array in (each for each in datacenter.arrays if not each.local):
        for host in datacenter.hosts:
            if any(lanes.is_faulty(host.name, array.name) for lanes in storage):
                yield host.name, array.name
        waits_for_standby = array.standby and links.lanes(MANAGEMENT).is_faulty(*array.nodes)
        is_split = array.name in links.pools and links.pools[array.name].is_split
        if waits_for_standby or is_split:
            yield None, array.name


def _arrays_by_party(datacenter: PresentDatacenter) -> dict[str, str]:
    return {name: it.name for it in datacenter.arrays for name in (it.name, *it.nodes)}
