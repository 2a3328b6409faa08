"""Boot times where all VMs of a datacenter boot at once."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

from fusion.spec import ArraySpec, VmSpec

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
        vm.boot_s * (slowness[vm.volumes[0].array] if _reads_to_boot(vm) else 1.0) for vm in vms
    ]


def _reads_to_boot(vm: VmSpec) -> bool:
    return bool(vm.volumes) and (vm.volumes[0].disk or vm.disk) is not None
