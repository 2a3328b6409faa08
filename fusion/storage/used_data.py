"""Share that each volume has of the data in use on its datastore."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Set
from dataclasses import replace
from functools import cache

from fusion.spec import Datacenter, DatastoreSpec, PlannedVm, VolumeSpec
from fusion.storage.data_copies import ASSUMED_SHARE


def densities(estate: Datacenter) -> dict[tuple[str, bool], float]:
    """Return the data that comes with each byte of a volume, by datastore and thinness.

    A file does not say whose the data of a datastore is, so its thin volumes share it by their
    sizes, or else its thick ones. That of clusters which were not imported is left out.
    """
    sizes = Counter[tuple[str, bool]]()
    for volume in first_volumes(estate):
        sizes[volume.datastore, volume.thin] += volume.size_bytes
    foreign = {each.name: each.foreign_bytes for each in estate.unknowns if each.foreign_bytes}
    return {
        key: max(store.other_bytes - foreign.get(store.name, 0), 0) / sizes[key]
        for array in estate.arrays
        for store in array.datastores
        if sizes[key := (store.name, sizes[store.name, True] > 0)]
    }


def with_data_in_volumes(datacenter: Datacenter, stated: Set[str]) -> Datacenter:
    """Give each thin volume of the launch its share of the data, at most its size.

    A thick volume counts as full of data if its datastore is among those that have ``stated`` any.
    """
    density = densities(datacenter)

    @cache  # VMs of a group have equal volumes
    def with_share(volume: VolumeSpec) -> VolumeSpec:
        if not volume.thin:
            return replace(volume, data_bytes=volume.size_bytes * (volume.datastore in stated))
        filled = min(density.get((volume.datastore, True), 0), 1)
        return replace(volume, data_bytes=int(volume.size_bytes * filled))

    def with_shares(vm: PlannedVm) -> PlannedVm:
        volumes = tuple(map(with_share, vm.spec.volumes))
        return replace(vm, spec=replace(vm.spec, volumes=volumes))

    vms = (vm if vm.created_s else with_shares(vm) for vm in datacenter.vms)
    return replace(datacenter, vms=tuple(vms))


def with_assumed_data(vms: Iterable[PlannedVm], stated: Set[str]) -> tuple[PlannedVm, ...]:
    """Have the volumes on datastores that have not ``stated`` their data timed as partly full."""

    @cache  # VMs of a group have equal volumes
    def assumed(volume: VolumeSpec) -> VolumeSpec:
        share = 0 if volume.datastore in stated else ASSUMED_SHARE
        return replace(volume, assumed_bytes=int(volume.size_bytes * share))

    return tuple(
        replace(vm, spec=replace(vm.spec, volumes=tuple(map(assumed, vm.spec.volumes))))
        for vm in vms
    )


def data_in_volumes(datacenter: Datacenter) -> Counter[str]:
    """Return the part of the other data of each datastore that volumes have at the launch."""
    found = Counter[str]()
    for volume in first_volumes(datacenter):
        found[volume.datastore] += volume.thin_data_bytes
    return found


def data_of_no_volume(datacenter: Datacenter) -> Counter[str]:
    """Return the data that stays on each datastore, whatever becomes of its volumes."""
    stores = (store for array in datacenter.arrays for store in array.datastores)
    other_bytes = Counter({store.name: store.other_bytes for store in stores})
    return other_bytes - data_in_volumes(datacenter)


def with_present_data(present: Datacenter, launched: Datacenter) -> Datacenter:
    """Return a later form of a datacenter, with the data where its volumes are by then."""
    before = data_in_volumes(launched)
    after = data_in_volumes(present)

    def updated(store: DatastoreSpec) -> DatastoreSpec:
        left_bytes = max(store.other_bytes - before[store.name], 0)  # it may have been made anew
        return replace(store, other_bytes=left_bytes + after[store.name])

    arrays = (replace(it, datastores=tuple(map(updated, it.datastores))) for it in present.arrays)
    return replace(present, arrays=tuple(arrays))


def first_volumes(datacenter: Datacenter) -> Iterable[VolumeSpec]:
    """Return the volumes of the VMs that exist at the launch."""
    return (each for vm in datacenter.vms if not vm.created_s for each in vm.spec.volumes)
