"""Arrays with so much work that the VMs on them can delay each other."""

from __future__ import annotations

from collections import defaultdict

from fusion.spec import Datacenter

#: Share of the operations of an array that VMs may use without delaying each other.
LIGHT = 0.25


def loaded_arrays(datacenter: Datacenter) -> set[str]:
    """Return the arrays with a disk load, or with more than light use by clients."""
    specs = {planned.spec.name: planned.spec for planned in datacenter.vms}
    with_disk_loads = {array for vm in specs.values() if vm.disk_loads() for array in vm.arrays}
    writes_s = defaultdict[str, float](float)
    for client in datacenter.clients:
        for array in {array for vm in client.vms for array in datacenter.arrays_of(specs[vm])}:
            writes_s[array] += 1.0 / client.every_s
    with_many_writes = {it.name for it in datacenter.arrays if writes_s[it.name] > LIGHT * it.iops}
    return with_disk_loads | with_many_writes
