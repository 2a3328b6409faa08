"""Data in use, which follows its volumes from the old datastores to the new ones.

The new datastore of a volume is known only once the whole design is checked: a ``match`` may change
it, and local volumes get their hosts last. So data is kept by volume until then.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Collection, Iterator, Mapping, Sequence

from cluster.files.datacenter.carried import CarriedData, VolumeKey
from cluster.files.datacenter.expansion.expansion import expand
from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes
from cluster.files.datacenter.expansion.pool_expansion import pool, racks_of
from cluster.files.datacenter.expansion.storage_expansion import datastores
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.pool_schema import Local, Pool
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.storage_schema import Datastore
from fusion.base.reasons import short_by
from fusion.settings.platforms import defaults_of
from fusion.spec import Datacenter, VolumeSpec
from fusion.storage.local_volumes import entry_of
from fusion.storage.swap_files import swap_file
from fusion.storage.used_data import densities
from fusion.units import distinct_sizes, format_size


def data_by_volume(old: Datacenter, on: Collection[str]) -> dict[VolumeKey, int]:
    """Return the bytes in use of each volume ``on`` one of these datastores, if they are known."""
    density = densities(old)
    exact, given = defaultdict[str, float](float), Counter[str]()  # so that rounding loses no byte
    found: dict[VolumeKey, int] = {}
    for key, volume in _volumes(old):
        name = volume.datastore
        if entry_of(name, volume.host) not in on or volume.assumed_bytes:
            continue
        if not volume.name:  # the shared volume of a guest cluster has no share of the data
            exact[name] += volume.size_bytes * density.get((name, volume.thin), 0)
        share_bytes = round(exact[name]) - given[name]
        given[name] += share_bytes
        found[key] = share_bytes + (0 if volume.thin else volume.data_bytes)
    return found


def data_without_volumes(old: Datacenter) -> Counter[str]:
    """Return the data on the shared datastores of ``old`` that have no volumes of VMs."""
    with_volumes = {name for name, _ in densities(old)}
    foreign = {each.name: each.foreign_bytes for each in old.unknowns if each.foreign_bytes}
    return +Counter(
        {
            store.name: store.other_bytes - foreign.get(store.name, 0)
            for array in old.arrays
            for store in array.datastores
            if not store.host and store.name not in with_volumes
        }
    )


def with_data(
    file: DatacenterFile,
    hosts: Sequence[HostPlan],
    vms: VmPlans,
    data: CarriedData,
    mistakes: Mistakes,
) -> DatacenterFile:
    """Return ``file`` with ``data`` in the key ``used`` of its datastores, if they have room."""
    in_use, allocated = _arriving(expand(file, hosts, vms), data)

    def filled[Store: (Datastore, Pool, Local)](
        entry: Store, name: str, room_bytes: int, place: str
    ) -> Store:
        # Thick volumes and swap files are part of ``used``, wherever that is known.
        total_bytes = entry.used + allocated[name] if entry.used or in_use[name] else 0
        if total_bytes > room_bytes:
            mistakes.add(place, too_little_room(name, total_bytes, room_bytes))
        is_known = total_bytes or (name in in_use and defaults_of(file.platform))
        return entry.changed(used=total_bytes) if is_known else entry

    def on_each_host(entry: Local, place: str) -> Iterator[Local]:
        for host in entry.hosts:
            yield filled(entry.changed(hosts=[host]), f"{entry.name}.{host}", entry.capacity, place)

    storage, racks = file.storage, racks_of(hosts)
    arrays = []
    for row, array in enumerate(storage.arrays):
        stores = []
        for column, (entry, spec) in enumerate(
            zip(array.datastores, datastores(array), strict=True)
        ):
            place = f"storage.arrays[{row}].datastores[{column}]"
            stores.append(filled(entry, spec.name, spec.capacity_bytes, place))
        arrays.append(array.changed(datastores=stores))
    pools = []
    for row, each in enumerate(storage.pools):
        room_bytes = pool(each, racks).room_bytes(each.hosts)
        place = f"storage.pools[{row}]"
        pools.append(filled(each, each.name, room_bytes, place))
    local = [
        single
        for row, each in enumerate(storage.local)
        for single in on_each_host(each, f"storage.local[{row}]")
    ]
    return file.changed(storage=storage.changed(arrays=arrays, pools=pools, local=local))


def check_local_room(
    file: DatacenterFile,
    hosts: Sequence[HostPlan],
    vms: VmPlans,
    data: CarriedData,
    mistakes: Mistakes,
) -> None:
    """Add a mistake for local datastores that are too small together, wherever the VMs go."""
    _, allocated = _arriving(expand(file, hosts, vms), data)
    local = file.storage.local
    for name in dict.fromkeys(each.name for each in local):
        own = [(host, each) for each in local if each.name == name for host in each.hosts]
        needed_bytes = allocated[name]
        needed_bytes += sum(each.used + allocated[f"{name}.{host}"] for host, each in own)
        room_bytes = sum(each.capacity for _, each in own)
        if needed_bytes > room_bytes:
            row = local.index(own[0][1])
            more = "; to hold all the replicas as well, each host needs "
            more = more + format_size(needed_bytes) if own[0][1].replication else ""
            why = too_little_room(f"{name} across all its hosts", needed_bytes, room_bytes, more)
            mistakes.add(f"storage.local[{row}]", why)


def too_little_room(datastore: str, needed_bytes: int, room_bytes: int, more: str = "") -> str:
    needed, room = distinct_sizes(needed_bytes, room_bytes)
    return short_by(
        needed_bytes - room_bytes,
        f"{datastore} is short by {format_size(needed_bytes - room_bytes)}, "
        f"because they need {needed} and it holds {room}",
        f"add disks or hosts{more}",
        opening="the VMs don't fit: ",
    )


def _volumes(datacenter: Datacenter) -> Iterator[tuple[VolumeKey, VolumeSpec]]:
    for vm in datacenter.vms:
        if not vm.created_s:
            yield from (((vm.spec.name, row), it) for row, it in enumerate(vm.spec.volumes))
    yield from (((each.name, 0), each.volume) for each in datacenter.guest_clusters)


def _arriving(new: Datacenter, data: CarriedData) -> tuple[Counter[str], Counter[str]]:
    """Return by datastore the ``data`` that arrives, and all space that its VMs take."""
    volume_at: Mapping[VolumeKey, VolumeSpec] = dict(_volumes(new))
    last_row = dict(volume_at.keys())
    data_bytes = Counter[VolumeKey]()
    for (name, row), size_bytes in data.of_volumes.items():
        if name in last_row:  # a design may give a VM fewer volumes; the last gets the rest
            data_bytes[name, min(row, last_row[name])] += size_bytes
    in_use, allocated = Counter[str](), Counter[str]()
    for key, size_bytes in data_bytes.items():
        volume = volume_at[key]
        in_use[volume.datastore] += size_bytes
        allocated[volume.datastore] += max(size_bytes, 0 if volume.thin else volume.size_bytes)
    settings = {cluster.name: cluster for cluster in new.clusters}
    for vm in new.vms:
        has_arrived = vm.at_launch and (vm.spec.name, 0) in data.of_volumes
        if has_arrived and (swap := swap_file(vm.spec, settings[vm.spec.cluster])):
            allocated[swap.datastore] += swap.size_bytes
    stores = [store for array in new.arrays for store in array.datastores]
    for name, size_bytes in data.of_datastores.items():
        sharing = [it.name for it in stores if entry_of(it.name, it.host) == name]
        for store in sharing:
            in_use[store] += size_bytes // len(sharing)
            allocated[store] += size_bytes // len(sharing)
    return in_use, allocated
