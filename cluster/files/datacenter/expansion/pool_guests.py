"""Settings of pools that follow from the VMs of a datacenter."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence
from dataclasses import replace
from fnmatch import fnmatchcase

from cluster.files.datacenter.schema.pool_schema import Pool
from fusion.settings.platforms import NO_PLATFORM
from fusion.spec import Datacenter, DatastoreSpec, VmSpec
from fusion.storage.controllers import by_host, usual_controllers
from fusion.storage.pool_spec import IDLE_WRITE_RATE


def with_pool_guests(site: Datacenter, entries: Sequence[Pool]) -> Datacenter:
    """Give each pool its controllers, and what its guests hold and write."""
    write_rate = defaultdict[str, float](float)
    idle_rate = 0.0 if site.platform == NO_PLATFORM else IDLE_WRITE_RATE
    for vm in (each.spec for each in site.vms if each.at_launch and each.spec.volumes):
        write_rate[vm.volumes[0].datastore] += idle_rate
        for _, volume, load in vm.disk_loads():
            write_rate[volume.datastore] += load.works.written_bytes_s
    patterns = {entry.name: entry.controllers for entry in entries}

    def completed(store: DatastoreSpec) -> DatastoreSpec:
        if store.pool is None or store.name not in patterns:
            return store
        own = patterns[store.name]
        of_host = usual_controllers(site) if own is None else by_host(matching_vms(site, own))
        pool = replace(
            store.pool,
            controllers=tuple((it, of_host[it]) for it in store.pool.hosts if it in of_host),
            write_rate=write_rate[store.name],
        )
        return replace(store, pool=pool)

    arrays = (replace(it, datastores=tuple(map(completed, it.datastores))) for it in site.arrays)
    return replace(site, arrays=tuple(arrays))


def matching_vms(site: Datacenter, patterns: Sequence[str]) -> list[VmSpec]:
    vms = (vm.spec for vm in site.vms if vm.spec.belongs_to_host)
    return [vm for vm in vms if any(fnmatchcase(vm.name, each) for each in patterns)]
