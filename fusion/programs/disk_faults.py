"""Faults that stall or delay the disks of VMs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from fusion.chaos.faults.kinds import FaultKind, FaultSort, PartyRole
from fusion.chaos.faults.parameters import DatastoreFill, LinkFault
from fusion.chaos.faults.reach import RunningVm
from fusion.chaos.faults.schedule import Fault
from fusion.chaos.faults.shared_planes import plane_cuts
from fusion.chaos.faults.uplinks import link_state, uplinks_of
from fusion.spec import Datacenter, PresentDatacenter
from fusion.storage.pool_spec import LOCAL_ROLE

KEEP_WRITING = "this kernel cannot hold syncs, so real programs keep writing until they are frozen"

_OF_STORES = (PartyRole.ARRAY, PartyRole.ARRAY_NODE, PartyRole.DATASTORE)

#: Kinds that stall disks for as long as they last.
_STALLING = (
    *(FaultKind.ARRAY_CRASH, FaultKind.ARRAY_HANG, FaultKind.PARTITION),
    *(FaultKind.UPLINK_DOWN, FaultKind.SWITCH_DOWN),
)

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
    return stops_hosts or fault.kind is FaultKind.DISK_LOSS


def _direct_paths(
    fault: Fault, datacenter: PresentDatacenter, others: Sequence[Fault]
) -> list[StoragePath]:
    effect, network = fault.parameters, datacenter.network
    if isinstance(effect, LinkFault):
        return list(_over_links(fault.targets, effect, datacenter))
    if fault.kind.spec.sort is FaultSort.UPLINK and network is not None:
        active = [(each, 0.0) for each in (fault, *others)]
        state = link_state(active, uplinks_of(datacenter), network.wiring)
        cuts = plane_cuts(datacenter, tuple(it.name for it in datacenter.arrays), state)
        return [path for hosts, cut in cuts for path in _over_links(hosts, cut, datacenter)]
    leaves_room = isinstance(effect, DatastoreFill) and effect.percent < 100
    if fault.kind.spec.targets[0] not in _OF_STORES or leaves_room:
        return []
    array_of = _arrays_by_party(datacenter)
    return [(None, array_of.get(target, target)) for target in fault.targets]


def programs_on(
    paths: Sequence[StoragePath], datacenter: PresentDatacenter, vms: Sequence[RunningVm] | None
) -> tuple[str, ...]:
    """Return the VMs with programs that use one of ``paths``; all, if ``vms`` are unknown."""

    def uses_any(vm: RunningVm) -> bool:
        return any(host in (None, vm.host) and store in vm.stores for host, store in paths)

    return with_programs(datacenter, vms and list(filter(uses_any, vms))) if paths else ()


def with_programs(datacenter: Datacenter, vms: Sequence[RunningVm] | None) -> tuple[str, ...]:
    """Return the ``vms`` that may run a program; of all VMs, if ``vms`` are unknown."""
    programs, planned = datacenter.programs, dict.fromkeys(vm.spec.name for vm in datacenter.vms)
    if programs is None:
        return ()
    names = planned if vms is None else [vm.name for vm in vms]
    # A clone has its source's program.
    return tuple(name for name in names if programs.of(name) or name not in planned)


def can_freeze(fault: Fault, datacenter: PresentDatacenter) -> bool:
    """Return whether ``fault`` can reach programs later on, by freezing or stopping their VMs."""
    if _takes_disks(fault):
        return True
    outlasts_leases = not fault.lasts_s or fault.lasts_s >= datacenter.lease_s
    return fault.kind is FaultKind.FULL_DATASTORE or (fault.kind in _STALLING and outlasts_leases)


def _over_links(
    targets: Sequence[str], links: LinkFault, datacenter: PresentDatacenter
) -> Iterator[StoragePath]:
    array_of, hosts = _arrays_by_party(datacenter), {host.name for host in datacenter.hosts}
    for here, there in ((targets, links.peers), (links.peers, targets)):
        for end in filter(array_of.__contains__, here):
            array = array_of[end]
            if "storage" in links.planes and array != LOCAL_ROLE:
                yield from ((host, array) for host in there if host in hosts)
            # Writes wait for the standby node.
            nodes = {name for name in (end, *there) if array_of.get(name) == array} - {array}
            if "management" in links.planes and end != array and len(nodes) > 1:
                yield None, array


def _arrays_by_party(datacenter: PresentDatacenter) -> dict[str, str]:
    return {name: it.name for it in datacenter.arrays for name in (it.name, *it.nodes)}
