"""Couplings: all the ways in which a failure in one cluster can affect another cluster."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator, Mapping

from fusion.hosts.chassis import sharing_of
from fusion.networks.switching.addressing import parse_network
from fusion.networks.switching.config import NetworkConfig
from fusion.policy.balancing.packaged import is_custom
from fusion.policy.launch import place_launch
from fusion.policy.swap_room import swap_needs
from fusion.settings.hibernation import NO_PLAN
from fusion.settings.services import Dependencies
from fusion.settings.traffic import TrafficIndex
from fusion.spec import Datacenter, VmSpec, VolumeSpec
from fusion.storage.busy_arrays import loaded_arrays
from fusion.storage.datastores import planned_use
from fusion.vms.boot_needs import NeedMatcher


class Layout:
    """A datacenter that runs for ``lasts_s``, with the cluster of each host and VM."""

    def __init__(self, datacenter: Datacenter, lasts_s: float) -> None:
        self.datacenter = datacenter
        self.lasts_s = lasts_s
        self.vms: Mapping[str, VmSpec] = {vm.spec.name: vm.spec for vm in datacenter.vms}
        self.all_clusters = {cluster.name for cluster in datacenter.clusters}
        self.cluster_of_host = {host.name: host.cluster for host in datacenter.hosts}
        #: Clusters with a volume on each datastore, or with a host that has its disks.
        self.clusters_of_datastore = defaultdict[str, set[str]](set)
        for name, pool in datacenter.pools.items():
            self.clusters_of_datastore[name] = self.clusters_of_hosts(pool.hosts)
        for vm in self.vms.values():
            for volume in datacenter.volumes_of(vm):
                self.clusters_of_datastore[volume.datastore].add(vm.cluster)
        #: Clusters that use any datastore of each array.
        self.clusters_of_array = {
            array.name: {
                it for store in array.datastores for it in self.clusters_of_datastore[store.name]
            }
            for array in datacenter.arrays
        }

    def clusters_of_vms(self, vms: Iterable[str]) -> set[str]:
        return {self.vms[vm].cluster for vm in vms}

    def clusters_of_hosts(self, hosts: Iterable[str]) -> set[str]:
        return {self.cluster_of_host[host] for host in hosts}


#: Function that yields sets of clusters which belong together for one reason.
Coupling = Callable[[Layout], Iterator[set[str]]]


def services(layout: Layout) -> Iterator[set[str]]:
    dependencies = Dependencies(layout.datacenter.services)
    for name in dependencies.by_name:
        yield layout.clusters_of_vms(dependencies.vms_of(name))


def boot_needs(layout: Layout) -> Iterator[set[str]]:
    matcher = NeedMatcher(layout.vms)
    for cluster, need in {(vm.cluster, it) for vm in layout.vms.values() for it in vm.boot_needs}:
        yield {cluster, *layout.clusters_of_vms(matcher.vms_of(need))}


def manager_vms(layout: Layout) -> Iterator[set[str]]:
    """Keep the VMs of the VRM in one cell. The others count on them to run unless a fault hits."""
    datacenter = layout.datacenter
    managers = [vm for vm in datacenter.vms if vm.spec.name in datacenter.manager.vms]
    started = [vm for vm in managers if vm.start] or managers
    always_run = all(vm.lasting and vm.spec.hibernation == NO_PLAN for vm in started)
    yield {vm.spec.cluster for vm in managers} if always_run else layout.all_clusters


def shared_volumes(layout: Layout) -> Iterator[set[str]]:
    for guest_cluster in layout.datacenter.guest_clusters:
        yield layout.clusters_of_vms(guest_cluster.vms)
    yield {vm.cluster for vm in layout.vms.values() if any(it.shared for it in vm.volumes)}


def traffic(layout: Layout) -> Iterator[set[str]]:
    for vm, partners in TrafficIndex.of(layout.datacenter.traffic).partners.items():
        yield layout.clusters_of_vms((vm, *partners))


def switch_settings(layout: Layout) -> Iterator[set[str]]:
    """Join all clusters if frames are mirrored, or if it matters which address a VM gets."""
    network = layout.datacenter.network
    if network is not None and (network.mirrors or _has_rules_on_addresses(network)):
        yield layout.all_clusters


def custom_balancing(layout: Layout) -> Iterator[set[str]]:
    """Join the clusters with a user's policy for DRS, which may keep state for all of them."""
    yield {it.name for it in layout.datacenter.clusters if is_custom(it.balancing)}


def shared_processes(layout: Layout) -> Iterator[set[str]]:
    for hosts in set(sharing_of(layout.datacenter).values()):
        yield layout.clusters_of_hosts(hosts)


def pools(layout: Layout) -> Iterator[set[str]]:
    for name in layout.datacenter.pools:
        yield layout.clusters_of_datastore[name]


def busy_arrays(layout: Layout) -> Iterator[set[str]]:
    """Join the users of arrays with disk loads, many clients, memory images or swapping guests."""
    hibernating = (vm for vm in layout.vms.values() if vm.hibernation != NO_PLAN)
    busy = loaded_arrays(layout.datacenter)
    busy.update(array for vm in (*hibernating, *_swapping_vms(layout)) for array in vm.arrays)
    for array in layout.datacenter.arrays:
        if array.name in busy and not array.local:  # each host has a queue for its own disks
            yield layout.clusters_of_array[array.name]


def filling_datastores(layout: Layout) -> Iterator[set[str]]:
    """Join the users of datastores that lack room for all that their VMs may still write."""
    datacenter = layout.datacenter
    volumes: list[VolumeSpec] = [it.volume for it in datacenter.guest_clusters]
    volumes += [volume for vm in layout.vms.values() for volume in vm.volumes]
    stores = (store for array in datacenter.arrays for store in array.datastores)
    growth_bytes = _growth_bytes(layout)
    for use in planned_use(stores, ((1, volume) for volume in volumes)):
        if use.allocated_bytes + growth_bytes[use.name] >= use.capacity_bytes:
            yield layout.clusters_of_datastore[use.name]


#: Each coupling with the words for it.
COUPLINGS: Mapping[Coupling, str] = {
    services: "services",
    boot_needs: "boot_needs",
    manager_vms: "the VMs in vrm.vms",
    shared_volumes: "shared volumes",
    traffic: "traffic between VMs",
    switch_settings: "port mirrors or security rules",
    custom_balancing: "custom DRS policies",
    shared_processes: "shared processes (hosts_per_process)",
    pools: "pools",
    busy_arrays: "busy arrays",
    filling_datastores: "nearly full datastores",
}


def _has_rules_on_addresses(network: NetworkConfig) -> bool:
    """Return whether a security rule applies to only some of the addresses of a subnet."""
    rules = (rule for group in network.security_groups.values() for rule in group.rules)
    peers = {parse_network(rule.peer_network) for rule in rules if rule.peer_network}
    subnets = [parse_network(subnet.network) for subnet in network.subnets.values()]
    return any(it.start in subnet and len(it) < len(subnet) for it in peers for subnet in subnets)


def _swapping_vms(layout: Layout) -> list[VmSpec]:
    """Return the VMs of the clusters whose launch gives a host more memory to hold than it has."""
    datacenter = layout.datacenter
    if not (datacenter.starts_overfull or any(host.overcommitted for host in datacenter.hosts)):
        return []
    placed_bytes = Counter[str]()
    for vm, row in place_launch(datacenter, {}).row_of.items():
        placed_bytes[datacenter.hosts[row].name] += layout.vms[vm].counted_bytes
    overfull = {it.cluster for it in datacenter.hosts if placed_bytes[it.name] > it.vm_frames_bytes}
    return [vm for vm in layout.vms.values() if vm.cluster in overfull]


def _growth_bytes(layout: Layout) -> Counter[str]:
    """Return the most space that swap files, memory images and clients take, by datastore."""
    datacenter = layout.datacenter
    growth_bytes = swap_needs(((1, vm) for vm in layout.vms.values()), datacenter.clusters)
    for vm in layout.vms.values():
        if vm.hibernation != NO_PLAN and vm.volumes:
            growth_bytes[vm.volumes[0].datastore] += vm.memory_bytes
    for client in datacenter.clients:
        written_bytes = round(client.size_bytes * layout.lasts_s / client.every_s)
        volumes = datacenter.volumes_of(layout.vms[client.vms[0]])
        for datastore in {volume.datastore for volume in volumes if volume.thin}:
            growth_bytes[datastore] += written_bytes
    return growth_bytes
