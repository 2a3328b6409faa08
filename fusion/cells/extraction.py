"""A datacenter with only some of the cells of another, which behave as they do in the whole."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Set
from dataclasses import replace

from fusion.hosts.chassis import chassis_of
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.config import NetworkConfig
from fusion.policy.launch_space import allocated_at_launch
from fusion.settings.services import Dependencies
from fusion.settings.traffic import Traffic
from fusion.spec import ArraySpec, Datacenter, DatastoreSpec


def only_clusters(
    whole: Datacenter, clusters: Collection[str], arrays: Collection[str] = ()
) -> Datacenter:
    """Return ``whole`` with only ``clusters``, which must be all those of one or more cells.

    It keeps the named ``arrays`` even if these clusters don't use them, for faults to target.
    """
    if all(cluster.name in clusters for cluster in whole.clusters):
        return whole
    hosts = tuple(host for host in whole.hosts if host.cluster in clusters)
    vms = tuple(vm for vm in whole.vms if vm.spec.cluster in clusters)
    host_names = {host.name for host in hosts}
    vm_names = {vm.spec.name for vm in vms}
    dependencies = Dependencies(whole.services)
    processes = enumerate(chassis_of(whole))
    part = replace(
        whole,
        clusters=tuple(it for it in whole.clusters if it.name in clusters),
        hosts=hosts,
        separate_hosts=tuple(name for name in whole.separate_hosts if name in host_names),
        process_numbers=tuple(k for k, it in processes if it.hosts[0].name in host_names),
        vms=vms,
        clients=tuple(it for it in whole.clients if vm_names.issuperset(it.vms)),
        services=tuple(
            it for it in whole.services if not vm_names.isdisjoint(dependencies.vms_of(it.name))
        ),
        guest_clusters=tuple(it for it in whole.guest_clusters if vm_names.issuperset(it.vms)),
        traffic=Traffic(
            tuple(it for it in whole.traffic.requests if it.sender in vm_names),
            tuple(it for it in whole.traffic.transfers if it.sender in vm_names),
        ),
        network=whole.network and _network_of(whole.network, host_names),
        manager=replace(whole.manager, vms=tuple(it for it in whole.manager.vms if it in vm_names)),
    )
    return replace(part, arrays=tuple(_arrays_of(whole, part, arrays)))


def heartbeat_arrays(datacenter: Datacenter) -> list[str]:
    """Return the arrays that all hosts send storage heartbeats to, also without a volume there."""
    return [array.name for array in datacenter.arrays if not array.local]


def _network_of(network: NetworkConfig, hosts: Set[str]) -> NetworkConfig:
    wiring = replace(
        network.wiring,
        hosts=tuple(it for it in network.wiring.hosts if it.host in hosts or it.host == GATEWAY),
        cards=tuple(it for it in network.wiring.cards if it.host in hosts),
    )
    firewalls = {host: rules for host, rules in network.firewalls.items() if host in hosts}
    return replace(network, wiring=wiring, firewalls=firewalls)


def _arrays_of(whole: Datacenter, part: Datacenter, named: Collection[str]) -> Iterator[ArraySpec]:
    """Yield the arrays that ``part`` uses, the ``named`` ones, and one in place of all others.

    The VRM can declare a host dead as long as any array answers. One idle array does that as well
    as many, and each further one costs a renewal per host.
    """
    hosts = {host.name for host in part.hosts}
    used = {array for vm in part.vms for array in part.arrays_of(vm.spec)}
    left_out_bytes = allocated_at_launch(whole) - allocated_at_launch(part)
    has_spare = False
    for array in whole.arrays:
        stores = tuple(
            replace(store, other_bytes=store.other_bytes + left_out_bytes[store.name])
            for store in array.datastores
            if store.pool is None or hosts.issuperset(store.pool.hosts)
        )
        is_on_own_hosts = array.on_hosts and bool(stores)
        if is_on_own_hosts or array.name in used:
            yield replace(array, datastores=stores)
        elif not array.local and (array.name in named or not has_spare):
            has_spare = has_spare or array.name not in named
            yield _without_hosts(array) if array.on_hosts else replace(array, datastores=stores)


def _without_hosts(pool: ArraySpec) -> ArraySpec:
    """Return an empty array in place of a pool on the hosts of another cell."""
    store = pool.datastores[0]
    return replace(pool, datastores=(DatastoreSpec(store.name, store.capacity_bytes),))
