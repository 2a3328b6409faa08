"""Amounts of memory and CPU by which the clusters of a design are too small for their VMs."""

from __future__ import annotations

from collections.abc import Iterator

from fusion.spec import Datacenter
from fusion.units import distinct_sizes, format_mhz, format_size
from fusion.vms.guest.expected import expected_mhz


def shortages(datacenter: Datacenter) -> Iterator[str]:
    """Yield a sentence for each resource that a cluster lacks even with all its hosts."""
    for cluster in datacenter.clusters:
        hosts = [host for host in datacenter.hosts if host.cluster == cluster.name and host.start]
        vms = [vm.spec for vm in datacenter.vms if vm.at_launch and vm.spec.cluster == cluster.name]
        lead = f"the VMs don't fit: cluster {cluster.name} is"
        needed_bytes = sum(vm.counted_bytes for vm in vms)
        room_bytes = sum(host.vm_memory_bytes for host in hosts)
        if needed_bytes > room_bytes:
            needed, room = distinct_sizes(needed_bytes, room_bytes)
            counted = "used" if cluster.counts_used_memory else "configured"
            yield (
                f"{lead} {format_size(needed_bytes - room_bytes)} of memory short, since they "
                f"need {needed} ({counted} memory) and its hosts have {room} for VMs"
            )
        needed_mhz = sum(max(expected_mhz(vm), vm.cpu.reservation_mhz) for vm in vms)
        room_mhz = sum(host.vm_cpu_mhz for host in hosts)
        if needed_mhz > room_mhz:
            yield (
                f"{lead} {format_mhz(needed_mhz - room_mhz)} of CPU short, since they need "
                f"{format_mhz(needed_mhz)} and its hosts have {format_mhz(room_mhz)} for VMs"
            )
