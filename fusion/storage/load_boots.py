"""Boot times where all VMs of a datacenter boot at once."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from fusion.spec import ArraySpec, Datacenter, VmSpec

#: Share of an array's capacity that boots have at least beside ordinary operations.
FREE_SHARE = 0.8


def longest_boots_s(arrays: Sequence[ArraySpec], vms: Sequence[VmSpec]) -> list[float]:
    """Return the boot time of each VM if all boot at once, and their arrays are slow for that."""
    wanted: defaultdict[str, float] = defaultdict(float)
    for vm in vms:
        for _, volume, load in vm.disk_loads():
            wanted[volume.array] += load.boots.operations_s
    slowness = {
        array.name: max(wanted[array.name] * array.service_s / array.channels / FREE_SHARE, 1.0)
        for array in arrays
    }
    return [
        max(vm.boot_s * slowness[vm.volumes[0].array], vm.limited_boot_s)
        if reads_to_boot(vm)
        else vm.boot_s
        for vm in vms
    ]


def longest_boot_s(arrays: Sequence[ArraySpec], vms: Sequence[VmSpec]) -> float:
    """Return the time within which all of ``vms`` have booted; 0 without any."""
    return max(longest_boots_s(arrays, vms), default=0.0)


def boot_delay_s(arrays: Sequence[ArraySpec], vms: Sequence[VmSpec]) -> float:
    """Return the most by which busy arrays prolong a boot if all of ``vms`` boot at once."""
    boots = zip(vms, longest_boots_s(arrays, vms), strict=True)
    return max((boot_s - vm.limited_boot_s for vm, boot_s in boots), default=0.0)


def launch_boots_s(datacenter: Datacenter) -> float:
    """Return the time that boots can add to a launch: of a host that is off, and of its own VMs."""
    off = {host.name: host.boot_s for host in datacenter.hosts if not host.start}
    own = [vm.spec for vm in datacenter.vms if vm.spec.belongs_to_host and vm.spec.pinned_to in off]
    here_s = max(off.values(), default=0.0) + longest_boot_s(datacenter.arrays, own)
    second = datacenter.second_site
    there_s = launch_boots_s(second.datacenter) if second else 0.0
    return max(here_s, there_s)


def reads_to_boot(vm: VmSpec) -> bool:
    """Return whether the boot of ``vm`` is a load on its array."""
    return bool(vm.volumes) and (vm.volumes[0].disk or vm.disk) is not None
