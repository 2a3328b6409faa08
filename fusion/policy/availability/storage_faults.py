"""The response to a host that lives, and has lost the storage of a VM."""

from __future__ import annotations

from collections.abc import Collection, Iterable

from fusion.policy.availability.restart_plan import ha_restarts
from fusion.spec import ClusterSpec, StorageFault, VmSpec


def is_ended_by_vsan(
    vm: VmSpec, missed: Iterable[str], pools_with_witness: Collection[str]
) -> bool:
    """Return whether a vSAN of two hosts ends ``vm``, whose host misses the arrays ``missed``.

    It does so on the losing side of a split, with or without HA, and whatever the cluster says.
    """
    has_lost = any(array in pools_with_witness and array in vm.arrays for array in missed)
    return has_lost and not (vm.local_host or vm.belongs_to_host)


def restart_delay_s(
    vm: VmSpec, cluster: ClusterSpec, missed: Iterable[str], pools_with_witness: Collection[str]
) -> float | None:
    """Return the time after which such a VM is taken from its host; None if it waits there."""
    if is_ended_by_vsan(vm, missed, pools_with_witness):
        return 0.0
    restarts = cluster.storage_fault is StorageFault.RESTART and ha_restarts(vm, cluster)
    return cluster.storage_fault_delay_s if restarts and not vm.local_host else None
