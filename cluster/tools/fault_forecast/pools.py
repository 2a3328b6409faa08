"""Pools and local datastores in the present state of a datacenter."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace

from cluster.api.operations.present_state import Reading
from cluster.files.datacenter.expansion.expansion import with_data_counted_once
from cluster.files.pool_states import state_from_text
from cluster.rpc import convert
from fusion.base.names import some_of
from fusion.chaos.faults.reach import taken_from_pools
from fusion.chaos.faults.schedule import Fault
from fusion.health.host_vms import awaiting_hosts
from fusion.policy.planned_pools import pools_at_launch
from fusion.spec import Datacenter, DatastoreSpec
from fusion.storage.pool_outages import outages_of
from fusion.storage.pool_sentences import why_not_healthy
from fusion.storage.pool_spec import Absence, Condition, Departure, PoolState, volume_key
from fusion.storage.used_data import with_present_data


def with_present_storage(found: Datacenter, running: Datacenter, reading: Reading) -> Datacenter:
    """Return ``found``, the present form of ``running``, with its data and the states of pools."""
    found = with_present_data(found, running)
    if not found.pools:
        return found
    keys, read = _new_keys(found, reading), reading.pools
    own = set(running.hosts_with_disks).intersection(host.name for host in found.hosts)
    states = {}
    for name, text in zip(read.datastore, read.state, strict=True):
        state = state_from_text(text)
        absences = {each.host: each for each in state.absences}
        for host in (it for it in found.pools[name].hosts if it not in own):
            # A launch cannot tell a host that was added again from the one with the disks.
            known = absences.get(host, Absence(host))
            absences[host] = replace(known, departure=Departure.ANNOUNCED, removed=True)
        copies = (
            replace(it, volumes=tuple(new for old in it.volumes for new in keys.get(old, ())))
            for it in state.copies
        )
        states[name] = replace(state, absences=tuple(absences.values()), copies=tuple(copies))
    used = dict(zip(read.datastore, read.used_bytes, strict=True))
    filled = (replace(it, other_bytes=used[it.name]) for it in _on_hosts(found))
    counted = with_data_counted_once(_with_stores(found, filled))
    return with_states(_with_stores(found, _on_hosts(counted)), states)


def silent_in_pools(reading: Reading) -> set[str]:
    """Return the hosts that pools miss. They notice a death earlier than some VRMs do."""
    absences = (each for text in reading.pools.state for each in state_from_text(text).absences)
    return {each.host for each in absences if each.departure is Departure.SILENT}


def _new_keys(found: Datacenter, reading: Reading) -> dict[str, list[str]]:
    """Return the keys that a launch gives each volume; a shared one has one for each VM."""
    launched = {vm.spec.name for vm in found.vms}
    of_guests = {cluster.name for cluster in found.guest_clusters}  # the launch creates these anew
    keys, alike = dict[str, list[str]](), dict[object, list[str]]()
    for vm in (convert.vm_from_message(each.spec) for each in reading.status.vms):
        kept = [
            (n, it) for n, it in vm.indexed_volumes() if not (it.shared and it.name in of_guests)
        ]
        for place, (index, volume) in enumerate(kept if vm.name in launched else ()):
            old = volume_key(vm.name, index)
            keys[old] = alike.setdefault(volume.id or old, [])
            keys[old].append(volume_key(vm.name, volume.index or place))
    return keys


def unseen_losses(datacenter: Datacenter, faults: Iterable[Fault]) -> Iterator[str]:
    """Yield a sentence if ``faults`` destroy disks: a launch has only the volumes of VMs."""
    destroying = (each for each in faults if each.kind.spec.destroys_host_disks)
    if names := sorted(
        {name for each in destroying for name in taken_from_pools(each, datacenter)}
    ):
        yield (
            f"detached volumes and guest clusters' shared volumes on {some_of(names)} aren't "
            "simulated, so their loss wouldn't show; see 'fusion volume list'"
        )


def settled_pools(datacenter: Datacenter) -> tuple[Datacenter, list[str]]:
    """Return ``datacenter`` after all stalls and faults, and sentences on its pools.

    VMs whose volumes are blocked or lost do not start, since a launch would wait for them.
    """
    pools, notes = pools_at_launch(datacenter), list[str]()
    for name, pool in pools.items():
        if destroyed := pool.destroyed:
            notes.append(
                f"in {name}, the destroyed disks on {some_of(destroyed)} are replaced with empty "
                "ones"
            )
            pool.replace_disks(destroyed)
    states = {name: _without_stalls(pool.state()) for name, pool in pools.items()}
    datacenter = with_states(datacenter, states)
    pools = pools_at_launch(datacenter)
    notes += [
        f"datastore {name} is {pool.living_condition}: {why_not_healthy(pool)}"
        for name, pool in pools.items()
        if pool.missing and len(pool.spec.hosts) > 1
    ]
    starting = {vm.spec.name for vm in datacenter.vms if vm.at_launch} - awaiting_hosts(datacenter)
    outages, stopped = outages_of(pools), dict[str, list[str]]()
    for vm in datacenter.vms:
        outage = outages.get(vm.spec.name)
        if outage and (vm.spec.name in starting or outage.condition is Condition.LOST):
            why = f"{outage.condition} volumes on datastore {outage.datastore}"
            stopped.setdefault(why, []).append(vm.spec.name)
    notes += [
        f"treated as stopped because of {why}: {some_of(vms)}" for why, vms in stopped.items()
    ]
    return without_starts(datacenter, (vm for vms in stopped.values() for vm in vms)), notes


def _without_stalls(state: PoolState) -> PoolState:
    return replace(
        state,
        absences=tuple(replace(each, stall_until_s=0.0) for each in state.absences),
        copies=tuple(replace(each, stall_until_s=0.0) for each in state.copies),
    )


def without_starts(datacenter: Datacenter, vms: Iterable[str]) -> Datacenter:
    names = set(vms)
    changed = (
        replace(vm, start=False, paused=False) if vm.spec.name in names else vm
        for vm in datacenter.vms
    )
    return replace(datacenter, vms=tuple(changed))


def with_states(datacenter: Datacenter, states: Mapping[str, PoolState]) -> Datacenter:
    """Return ``datacenter`` with these states of all its datastores on hosts."""
    specs = {name: replace(pool, state=states[name]) for name, pool in datacenter.pools.items()}
    return datacenter.with_pools(specs)


def _on_hosts(datacenter: Datacenter) -> Iterator[DatastoreSpec]:
    return (store for array in datacenter.arrays for store in array.datastores if store.pool)


def _with_stores(datacenter: Datacenter, stores: Iterable[DatastoreSpec]) -> Datacenter:
    new = {store.name: store for store in stores}
    arrays = (
        replace(array, datastores=tuple(new.get(it.name, it) for it in array.datastores))
        for array in datacenter.arrays
    )
    return replace(datacenter, arrays=tuple(arrays))
