"""Settings of pools that follow from the VMs of a datacenter."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Sequence
from dataclasses import replace
from fnmatch import fnmatchcase

from cluster.files.datacenter.schema.pool_schema import Pool
from fusion.settings.platforms import NO_PLATFORM
from fusion.spec import Datacenter, VmSpec
from fusion.storage.controllers import by_host, usual_controllers
from fusion.storage.pool_spec import IDLE_WRITE_RATE
from fusion.storage.used_data import first_volumes


def with_guest_data(site: Datacenter) -> Datacenter:
    """Tell each pool how fast its guests write, and how much data they are assumed to have."""
    write_rate, assumed_bytes = defaultdict[str, float](float), Counter[str]()
    idle_rate = 0.0 if site.platform == NO_PLATFORM else IDLE_WRITE_RATE
    for vm in (each.spec for each in site.vms if each.at_launch and each.spec.volumes):
        write_rate[vm.volumes[0].datastore] += idle_rate
        for _, volume, load in vm.disk_loads():
            write_rate[volume.datastore] += load.works.written_bytes_s
    for volume in first_volumes(site):
        assumed_bytes[volume.datastore] += volume.assumed_bytes * volume.thin  # thick ones are used
    return site.with_pools(
        {
            name: replace(pool, write_rate=write_rate[name], assumed_bytes=assumed_bytes[name])
            for name, pool in site.shared_pools.items()
        }
    )


def with_controllers(site: Datacenter, entries: Sequence[Pool]) -> Datacenter:
    pools, usual = site.pools, usual_controllers(site)
    for entry in entries:
        stated = entry.controllers
        of_host = usual if stated is None else by_host(matching_vms(site, stated))
        own = tuple((host, of_host[host]) for host in entry.hosts if host in of_host)
        pools[entry.name] = replace(pools[entry.name], controllers=own)
    return site.with_pools(pools)


def matching_vms(site: Datacenter, patterns: Sequence[str]) -> list[VmSpec]:
    vms = (vm.spec for vm in site.vms if vm.spec.belongs_to_host)
    return [vm for vm in vms if any(fnmatchcase(vm.name, each) for each in patterns)]
