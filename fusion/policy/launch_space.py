"""Space that a datacenter takes on its datastores at the launch."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

from fusion.policy.swap_room import swap_needs
from fusion.spec import Datacenter, VolumeSpec
from fusion.storage.datastores import Datastore, planned_use
from fusion.storage.used_data import first_volumes


def counted_volumes(datacenter: Datacenter) -> list[tuple[int, VolumeSpec]]:
    """Return the volumes of the launch, each after the count 1, as sums over groups take them."""
    shared = (cluster.volume for cluster in datacenter.guest_clusters)
    return [(1, volume) for volume in (*first_volumes(datacenter), *shared)]


def swap_at_launch(datacenter: Datacenter) -> Counter[str]:
    running = (vm.spec for vm in datacenter.vms if vm.start and not vm.created_s)
    return swap_needs(((1, spec) for spec in running), datacenter.clusters)


def allocated_at_launch(datacenter: Datacenter) -> Counter[str]:
    """Return the bytes of thick volumes, swap files and all other data, by datastore."""
    stores = (store for array in datacenter.arrays for store in array.datastores)
    uses = planned_use(stores, counted_volumes(datacenter))
    return Counter({use.name: use.allocated_bytes for use in uses}) + swap_at_launch(datacenter)


def pools_without_writes(datacenter: Datacenter) -> dict[str, float]:
    """Return the pools that are too full for writes from the launch on, each with its use."""
    stores = (it for array in datacenter.arrays for it in array.datastores)
    limited = [it for it in stores if it.pool and it.pool.full_share]
    allocated = allocated_at_launch(datacenter) if limited else Counter[str]()
    launched = (Datastore(replace(it, other_bytes=allocated[it.name])) for it in limited)
    return {it.name: it.use().allocated for it in launched if it.stops_writes}


def frozen_at_launch(datacenter: Datacenter) -> set[str]:
    """Return the VMs that have a volume on one of those pools."""
    full = pools_without_writes(datacenter)
    vms = (vm.spec for vm in datacenter.vms if full)
    return {vm.name for vm in vms if any(it.datastore in full for it in datacenter.volumes_of(vm))}


def with_full_datastores(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with a mark on each datastore that the launch fills completely."""
    allocated = allocated_at_launch(datacenter)
    arrays = []
    for array in datacenter.arrays:
        stores = (
            replace(store, is_full_at_launch=0 < store.capacity_bytes <= allocated[store.name])
            for store in array.datastores
        )
        arrays.append(replace(array, datastores=tuple(stores)))
    return replace(datacenter, arrays=tuple(arrays))
