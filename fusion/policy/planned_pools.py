"""Pools and local datastores as a datacenter has them at its launch, for answers without a run."""

from __future__ import annotations

from collections.abc import Mapping

from fusion.policy.swap_room import swap_needs, volumes_at_launch, with_swap_files
from fusion.spec import Datacenter
from fusion.storage.pool_spec import Departure, shared_owner, volume_key
from fusion.storage.replication import Pool


def pools_at_launch(datacenter: Datacenter) -> dict[str, Pool]:
    """Return the model of each datastore on hosts, with the volumes of all VMs by ``volume_key``.

    Hosts that are off, in maintenance or without their controllers are missing.
    """
    specs = datacenter.pools
    if not specs:
        return {}
    started = [(1, vm.spec) for vm in datacenter.vms if vm.at_launch]
    uses = with_swap_files(volumes_at_launch(datacenter), swap_needs(started, datacenter.clusters))
    pools = {it.name: Pool(specs[it.name], it.allocated_bytes) for it in uses if it.name in specs}
    keys: dict[str, list[str]] = {name: [] for name in specs}
    for vm in datacenter.vms:
        for index, volume in vm.spec.indexed_volumes():
            if volume.datastore in keys:
                keys[volume.datastore].append(volume_key(vm.spec.name, index))
    up = {host.name for host in datacenter.hosts if host.start and not host.maintenance}
    running = {vm.name for _, vm in started}
    for name, pool in pools.items():
        serving = up - {host for host, vm in pool.spec.controllers if vm not in running}
        pool.add({key: key for key in keys[name]})
        pool.leave((host for host in pool.spec.hosts if host not in serving), Departure.LATE)
        pool.join(host for host in pool.spec.hosts if host in serving)
    return {name: pools[name] for name in specs}


def add_shared_volumes(pools: Mapping[str, Pool], datacenter: Datacenter) -> dict[str, str]:
    """Add the volumes of guest clusters, once for each member; return the VM of each key."""
    found: dict[str, str] = {}
    for each in datacenter.guest_clusters:
        pool = pools.get(each.volume.datastore)
        if pool is not None:
            members = {f"{vm}/{each.name}": vm for vm in each.vms}
            pool.add(dict.fromkeys(members, volume_key(shared_owner(each.name), 0)))
            found |= members
    return found
