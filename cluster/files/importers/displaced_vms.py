"""Room for running VMs whose own host is missing from the export, is off, or cannot hold them.

The launch chooses their hosts, after all other VMs have their own. Where room is so tight that its
choice might leave one out, the import assigns the hosts itself.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence

from cluster.files.importers.inventory import Cluster, Host, ImportedInventory, Vm
from fusion.settings.unknowns import UnknownKind
from fusion.spec import MOST_MEMORY_RATIO


def make_room(inventory: ImportedInventory, counted_bytes: Mapping[Vm, int]) -> None:
    """Let each running VM find a host. One that exceeds any overcommitment is stopped."""
    _start_hosts_of_pinned_vms(inventory)
    taken = Counter[Host]()
    displaced: dict[Cluster, list[Vm]] = {}
    running = (vm for vm in inventory.vms if vm.start)
    for vm in sorted(running, key=lambda vm: not _is_bound(vm)):
        host = vm.host
        if host is not None and host.start and _has_room(host, vm, taken[host] + counted_bytes[vm]):
            taken[host] += counted_bytes[vm]
        elif not vm.belongs_to_host:  # that one waits for its host
            displaced.setdefault(vm.cluster, []).append(vm)
    for cluster, vms in displaced.items():
        hosts = [host for host in inventory.hosts if host.cluster is cluster and host.start]
        if not _surely_fit(vms, hosts, taken, counted_bytes):
            for vm in sorted(vms, key=lambda vm: -counted_bytes[vm]):
                _assign(vm, hosts, taken, counted_bytes[vm], inventory)
    last = {vm for vms in displaced.values() for vm in vms}
    inventory.vms.sort(key=last.__contains__)
    for vm in (vm for vm in inventory.vms if vm.start and vm in last):
        vm.unknown.add(UnknownKind.INITIAL_HOST)
        if vm.host is not None:
            inventory.assume_of(
                vm, "running VMs whose host is powered off or too small start on another host"
            )


def _start_hosts_of_pinned_vms(inventory: ImportedInventory) -> None:
    """Start hosts that are about to enter maintenance mode, if a running VM cannot leave them."""
    for host, vms in inventory.running_vms_by_host().items():
        if not host.start and any(vm.is_pinned for vm in vms):
            host.start = True
            host.remarks.append("powered on for its running VMs")
            inventory.assume_of(host, "powered-off hosts are powered on if a running VM needs them")


def _is_bound(vm: Vm) -> bool:
    return vm.is_pinned or vm.belongs_to_host


def _has_room(host: Host, vm: Vm, needed_bytes: int) -> bool:
    return vm.vcpus <= host.all_cores and needed_bytes <= MOST_MEMORY_RATIO * host.room_bytes


def _surely_fit(
    vms: Sequence[Vm],
    hosts: Sequence[Host],
    taken: Mapping[Host, int],
    counted_bytes: Mapping[Vm, int],
) -> bool:
    """Return whether ``vms`` fit in any order, whichever host with room each of them gets."""
    if any(map(_is_bound, vms)):
        return False
    sizes = [counted_bytes[vm] for vm in vms]
    roomy = (host for host in hosts if all(vm.fits_on(host) for vm in vms))
    # A VM finds no room only if the others have taken more than this from each host.
    slack = [host.room_bytes - taken[host] - max(sizes) for host in roomy]
    usable = [slack_bytes for slack_bytes in slack if slack_bytes >= 0]
    return bool(usable) and sum(usable) >= sum(sizes) - min(sizes)


def _assign(
    vm: Vm,
    hosts: Sequence[Host],
    taken: Counter[Host],
    needed_bytes: int,
    inventory: ImportedInventory,
) -> None:
    """Put ``vm`` on the host that is then the least full."""
    possible = [it for it in hosts if _has_room(it, vm, taken[it] + needed_bytes)]
    if _is_bound(vm) or not possible:
        vm.start = False
        vm.remarks.append("running in the export, but no host can take it")
        inventory.assume_of(vm, "running VMs are stopped if no host can take them")
        return
    vm.assumed_host = min(possible, key=lambda it: (taken[it] + needed_bytes) / it.room_bytes)
    taken[vm.assumed_host] += needed_bytes
    if vm.reservation_bytes and taken[vm.assumed_host] > vm.assumed_host.room_bytes:
        vm.reservation_bytes = 0
        inventory.leave_out(vm, "memory reservations that don't fit on an assumed host")
    inventory.assume_of(
        vm, "VMs without a usable host go to the emptiest one, because capacity is tight"
    )
