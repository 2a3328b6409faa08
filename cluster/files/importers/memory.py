"""Memory that imported VMs take of their hosts, and the settings with which they fit there."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping

from cluster.files.importers.displaced_vms import make_room
from cluster.files.importers.host_memory import fully_measured_hosts, set_host_memory
from cluster.files.importers.inventory import Host, ImportedInventory, Vm
from cluster.files.importers.migrations import fill_used_memory, states_used_memory
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.platforms import limits_configured_memory
from fusion.spec import LEAST_RESERVATION, MOST_MEMORY_RATIO, Constant, CpuQos, VmSpec


def fit_memory(inventory: ImportedInventory) -> None:
    """Decide how each cluster counts memory, and let running VMs fit on their hosts."""
    _count_used_memory(inventory)  # before assumed figures join the measured ones
    fully_measured = fully_measured_hosts(inventory)
    fill_used_memory(inventory)
    _fit_reservations(inventory)
    counted_bytes = {vm: memory_spec(vm).counted_bytes for vm in inventory.vms if vm.start}
    set_host_memory(inventory, fully_measured, counted_bytes)
    make_room(inventory, counted_bytes)
    _overcommit(inventory, counted_bytes)


def memory_spec(vm: Vm) -> VmSpec:
    """Return a specification with the memory that the file will give ``vm``, and nothing else."""
    used_bytes = round(vm.used_percent / 100 * vm.memory_bytes)
    return VmSpec(
        name=vm.name,
        cluster=vm.cluster.name,
        vcpus=vm.vcpus,
        vcpu_mhz=vm.mhz,
        memory_bytes=vm.memory_bytes,
        cpu=CpuQos(shares=1),
        workload=Constant(0.0),
        memory=GuestMemory().using(used_bytes, vm.memory_bytes),
        memory_reservation_bytes=vm.reservation_bytes,
        counts_used_memory=vm.cluster.counts_used_memory,
    )


def _count_used_memory(inventory: ImportedInventory) -> None:
    """Count used memory where the platform allows it, and the export has measured it."""
    running = [vm for vm in inventory.vms if vm.start]
    measured = {
        vm.cluster
        for vm in running
        if vm.used_bytes > 0 or (vm.host is not None and states_used_memory(vm.host))
    }
    if not measured or limits_configured_memory(inventory.platform):
        return
    unmeasured = {vm.cluster for vm in running} - measured
    for cluster in inventory.clusters:
        cluster.counts_used_memory = cluster not in unmeasured
        if cluster in unmeasured:
            inventory.assume_of(cluster, "configured memory is counted where usage wasn't measured")


def assume_used_memory(inventory: ImportedInventory) -> None:
    """State that used memory counts, if it does in any cluster of the file."""
    if not any(cluster.counts_used_memory for cluster in inventory.clusters):
        return
    inventory.assume(
        "clusters",
        "VMs count only the memory they were using in the export (memory_overcommit: {counts: "
        "used})",
    )


def _overcommit(inventory: ImportedInventory, counted_bytes: Mapping[Vm, int]) -> None:
    """Let the VMs of a cluster take more memory than their hosts have, as far as in the export."""
    for host, vms in inventory.running_vms_by_host().items():
        memory_bytes = sum(counted_bytes[vm] for vm in vms)
        # Used memory beyond that of the host is no free room, so its ratio has finer steps.
        steps = 100 if host.cluster.counts_used_memory else 10
        needed_steps = -(-steps * memory_bytes // host.room_bytes)
        ratio = min(needed_steps / steps, MOST_MEMORY_RATIO)
        host.cluster.memory_ratio = max(host.cluster.memory_ratio, ratio)
    for cluster in inventory.clusters:
        if cluster.memory_ratio > 1:
            cluster.remarks.append("a host in the export has overcommitted memory")


def _fit_reservations(inventory: ImportedInventory) -> None:
    """Name the memory reservations that the emulator raises, and leave out those with which
    running VMs would no longer fit on their host, the smallest first.
    """
    reserving = [vm for vm in inventory.vms if vm.reservation_bytes]
    least, taken = f"{100 * LEAST_RESERVATION:.0f} %", Counter[Host]()
    for vm in sorted(reserving, key=lambda vm: -vm.reservation_bytes / vm.memory_bytes):
        vm.reservation_bytes = min(vm.reservation_bytes, vm.memory_bytes)
        raised_bytes = memory_spec(vm).reserved_bytes
        if vm.start and vm.host is not None:
            if taken[vm.host] + raised_bytes > vm.host.memory_bytes:
                vm.reservation_bytes = 0
                how = "on their host" if vm.cluster.counts_used_memory else f"at {least} or more"
                inventory.leave_out(vm, f"memory reservations that don't fit {how}")
                continue
            taken[vm.host] += raised_bytes
        if raised_bytes > vm.reservation_bytes:
            inventory.assume_of(
                vm,
                f"smaller memory reservations are raised to {least} of the VM's memory",
                is_minor=True,
            )
