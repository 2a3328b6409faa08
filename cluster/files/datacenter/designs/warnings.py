"""Warnings on a design: by how much its clusters are too small, and storage that nothing uses."""

from __future__ import annotations

from collections.abc import Iterator

from fusion.base.names import some_of
from fusion.spec import ClusterSpec, Datacenter, HostSpec, VmSpec
from fusion.storage.local_volumes import entry_of
from fusion.units import distinct_sizes, format_mhz, format_size
from fusion.vms.guest.expected import expected_mhz


def warnings(datacenter: Datacenter) -> list[str]:
    too_small = (*memory_shortages(datacenter), *cpu_shortages(datacenter))
    return [*(f"the VMs don't fit: {each}" for each in too_small), *_unused(datacenter)]


def memory_shortages(datacenter: Datacenter) -> Iterator[str]:
    """Yield a clause for each cluster that lacks memory even with all its hosts."""
    for cluster, hosts, vms in _clusters(datacenter):
        needed_bytes = sum(vm.counted_bytes for vm in vms)
        room_bytes = sum(host.vm_memory_bytes for host in hosts)
        if needed_bytes > room_bytes:
            needed, room = distinct_sizes(needed_bytes, room_bytes)
            counted = "used" if cluster.counts_used_memory else "configured"
            yield (
                f"cluster {cluster.name} is short of memory by "
                f"{format_size(needed_bytes - room_bytes)}: its VMs need {needed} ({counted} "
                f"memory), but its hosts provide {room}"
            )


def cpu_shortages(datacenter: Datacenter) -> Iterator[str]:
    """Yield a clause for each cluster that lacks CPU even with all its hosts."""
    for cluster, hosts, vms in _clusters(datacenter):
        needed_mhz = sum(max(expected_mhz(vm), vm.cpu.reservation_mhz) for vm in vms)
        room_mhz = sum(host.vm_cpu_mhz for host in hosts)
        if needed_mhz > room_mhz:
            yield (
                f"cluster {cluster.name} is short of CPU by {format_mhz(needed_mhz - room_mhz)}: "
                f"its VMs need {format_mhz(needed_mhz)}, but its hosts provide "
                f"{format_mhz(room_mhz)}"
            )


def _clusters(datacenter: Datacenter) -> Iterator[tuple[ClusterSpec, list[HostSpec], list[VmSpec]]]:
    """Yield each cluster with the hosts and VMs that run at the launch."""
    for cluster in datacenter.clusters:
        hosts = [host for host in datacenter.hosts if host.cluster == cluster.name and host.start]
        vms = [vm.spec for vm in datacenter.vms if vm.at_launch and vm.spec.cluster == cluster.name]
        yield cluster, hosts, vms


def _unused(datacenter: Datacenter) -> Iterator[str]:
    """Yield a warning if pools or local disks stay empty, because volumes stay on an array."""
    used = {entry_of(it.datastore, it.host) for vm in datacenter.vms for it in vm.spec.volumes}
    stores = (store for array in datacenter.arrays if array.on_hosts for store in array.datastores)
    names = dict.fromkeys(entry_of(store.name, store.host) for store in stores)
    has_array = any(not array.on_hosts for array in datacenter.arrays)
    if has_array and (unused := [name for name in names if name not in used]):
        yield (
            f"no VM has a volume on {some_of(unused)}; to move the old volumes there, add storage "
            "to replaces"
        )
