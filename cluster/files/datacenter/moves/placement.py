"""The hosts and datastores that a study has chosen, as keys of a file."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from itertools import groupby

from cluster.files.datacenter.designs.flat import FlatFile, VmEntry
from cluster.files.datacenter.designs.trees import Tree, entries, put
from cluster.files.datacenter.schema.pool_schema import Local, Pool
from cluster.files.datacenter.schema.storage_schema import Datastore, Storage
from cluster.files.yaml_text import size
from fusion.spec import PlannedVm
from fusion.storage.local_volumes import entry_of


def put_hosts(flat: FlatFile, placed: Mapping[str, PlannedVm]) -> None:
    """Give the VMs of ``flat`` the hosts that they have in ``placed``, which is by their names."""
    for entry in flat.vms:
        hosts = [placed[it].spec.local_host or placed[it].initial_host for it in entry.names]
        if all(hosts):
            entry.values["initial_host"] = hosts if len(set(hosts)) > 1 else hosts[0]


def put_disks(flat: FlatFile, placed: Mapping[str, PlannedVm], *, has_switch: bool) -> None:
    """Give the VMs of ``flat`` the datastores and networks that they have in ``placed``."""

    def datastores(name: str) -> tuple[str, ...]:
        own = (volume for volume in placed[name].spec.volumes if not volume.shared)
        return tuple(entry_of(volume.datastore, volume.host) for volume in own)

    def uniform(entry: VmEntry) -> Iterator[VmEntry]:
        is_uniform = len(set(map(datastores, entry.names))) == 1
        return iter([entry]) if is_uniform else flat.divided(entry)

    flat.vms = [part for entry in flat.vms for part in uniform(entry)]
    for entry in flat.vms:
        entry.put_volumes(datastores(entry.names[0]))
        cards = list(
            zip(entries(entry.values, "nics"), placed[entry.names[0]].spec.vnics, strict=True)
        )
        for values, card in cards:
            put(values, "network", card.network)
        # Without a switch, a NIC needs a network.
        put(entry.values, "nics", [values for values, card in cards if card.network or has_switch])


def put_used(tree: Tree, storage: Storage) -> None:
    """Write the key ``used`` of each datastore of ``tree`` as it is in ``storage``."""
    used = {store.name: _used(store) for array in storage.arrays for store in array.datastores}
    used |= {pool.name: _used(pool) for pool in storage.pools}
    if not entries(tree, "storage.arrays") and any(used.values()) and storage.arrays:
        [array] = storage.arrays  # the default one
        datastores = [
            {"name": it.name, "capacity": size(it.capacity or 0)} for it in array.datastores
        ]
        tree.setdefault("storage", {})["arrays"] = [{"name": array.name, "datastores": datastores}]
    for entry in (*entries(tree, "storage.arrays.datastores"), *entries(tree, "storage.pools")):
        put(entry, "used", used[entry["name"]])
    if storage.local:
        tree["storage"]["local"] = list(_local_entries(storage.local))


def _used(entry: Datastore | Pool | Local) -> str:
    return size(entry.used) if "used" in entry.given else ""


def _local_entries(local: list[Local]) -> Iterator[Tree]:
    """Yield one entry for each run of hosts whose datastores are alike."""
    runs = groupby(local, lambda each: (each.name, each.capacity, _used(each), each.replication))
    for (name, capacity_bytes, used, replication_s), run in runs:
        hosts = [host for each in run for host in each.hosts]
        entry: Tree = {"name": name, "hosts": hosts, "capacity": size(capacity_bytes)}
        put(entry, "used", used)
        put(entry, "replication", replication_s and f"{replication_s:g}s")
        yield entry
