"""Rules for pools and local datastores in a datacenter file."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes
from cluster.files.datacenter.expansion.pool_expansion import local_datastores, pool, racks_of
from cluster.files.datacenter.schema.pool_schema import Local, Pool
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.base.names import some_of
from fusion.base.not_modelled import STRETCHED_POOL
from fusion.base.valid_names import MAX_NAME_LENGTH
from fusion.hosts.chassis import RESERVED
from fusion.spec import Datacenter, DatastoreSpec
from fusion.storage.local_copies import LEAST_INTERVAL_S
from fusion.storage.pool_spec import LOCAL_ROLE, PoolKind, PoolSpec, volume_key
from fusion.units import MAX_SIZE_BYTES, distinct_sizes, format_duration


def check_pools(file: DatacenterFile, hosts: Sequence[HostPlan], mistakes: Mistakes) -> None:
    """Add all violations to ``mistakes``."""
    storage = file.storage
    if not (storage.pools or storage.local):
        return
    if storage.standby and not storage.arrays:
        mistakes.add(
            "storage.standby",
            "only arrays can have a standby, and this file doesn't have any; remove this key",
        )
    _check_names(file, hosts, mistakes)
    racks = racks_of(hosts)
    for index, entry in enumerate(storage.pools):
        for key, sentence in _violations(entry, pool(entry, racks)):
            mistakes.add(f"storage.pools[{index}].{key}", sentence)
    for index, each in enumerate(storage.local):
        check_used(local_datastores(each)[0], f"storage.local[{index}]", mistakes)
        if why := _why_no_replication(each, storage.local):
            mistakes.add(f"storage.local[{index}].replication", why)


def _why_no_replication(entry: Local, entries: Sequence[Local]) -> str:
    if entry.replication is None:
        return ""
    if entry.replication < LEAST_INTERVAL_S:
        return f"{format_duration(entry.replication)} is too short; it must be at least 1m"
    hosts = [
        host for it in entries if it.name == entry.name and it.replication for host in it.hosts
    ]
    return "" if len(hosts) > 1 else "a single host has nowhere to replicate to; add more hosts"


def check_used(datastore: DatastoreSpec, place: str, mistakes: Mistakes) -> None:
    if 0 < datastore.capacity_bytes < datastore.other_bytes:
        used, capacity = distinct_sizes(datastore.other_bytes, datastore.capacity_bytes)
        mistakes.add(f"{place}.used", f"{used} exceeds the capacity of {capacity}; reduce it")


def _check_names(file: DatacenterFile, hosts: Sequence[HostPlan], mistakes: Mistakes) -> None:
    """Check that names are unique. A pool is both a datastore and a party on the network."""
    parties = {name: plan.place for plan in hosts for name in plan.names}
    parties |= dict.fromkeys(("vrm-1", "vrm-2") * file.vrm.standby, "a VRM node")
    stores: dict[str, str] = {}
    for index, array in enumerate(file.storage.arrays):
        place = f"storage.arrays[{index}]"
        parties[array.name] = place
        if file.storage.standby if array.standby is None else array.standby:
            parties |= {f"{array.name}-{node}": f"a node of {place}" for node in "ab"}
        stores |= {each.name: f"a datastore in {place}" for each in array.datastores}

    def refuse(place: str, name: str, why: str) -> None:
        mistakes.add(f"{place}.name", f"{name!r} {why}; choose another name")

    for index, entry in enumerate(file.storage.pools):
        place = f"storage.pools[{index}]"
        if RESERVED.fullmatch(entry.name):
            refuse(place, entry.name, "is reserved for another datacenter component")
        elif owner := parties.get(entry.name) or stores.get(entry.name):
            refuse(place, entry.name, f"is already used by {owner}")
        parties[entry.name] = stores[entry.name] = place
    if file.storage.local and LOCAL_ROLE in parties:
        refuse(parties[LOCAL_ROLE], LOCAL_ROLE, "is reserved for local datastores")
    for index, each in enumerate(file.storage.local):
        place = f"storage.local[{index}]"
        names = [store.name for store in local_datastores(each)]
        if twice := next((name for name in names if name in stores), ""):
            refuse(place, twice, f"is already used by {stores[twice]}")
        elif len(longest := max(names, key=len)) > MAX_NAME_LENGTH:
            refuse(place, longest, f"is longer than {MAX_NAME_LENGTH} characters")
        stores |= dict.fromkeys(names, f"a datastore in {place}")


def _violations(entry: Pool, spec: PoolSpec) -> Iterator[tuple[str, str]]:
    if spec.minimum > spec.copies:
        yield "minimum", f"{spec.minimum} is greater than copies; it must be at most {spec.copies}"
    if entry.monitors and not spec.striped:
        yield (
            "monitors",
            "in a vsan pool, the hosts that hold each volume vote instead; remove this key",
        )
    elif outside := [host for host in spec.monitors if host not in spec.hosts]:
        why = f"{outside[0]} is not in the pool; choose one of the pool's hosts"
        yield "monitors", f"{why}; {STRETCHED_POOL}"
    domains = len(set(spec.domain_of.values()))
    if domains < spec.least_domains:
        needed = f"{spec.least_domains} {entry.domain}s"
        could_have_witness = spec.is_mirror and entry.domain == "host"
        if could_have_witness:
            needed += " (or 2, with a witness)"
        spans_rooms = entry.domain == "rack" and domains > 1
        advice = STRETCHED_POOL if spans_rooms else f"add {entry.domain}s, or use fewer copies"
        why = (
            f"a {spec.kind} pool with {spec.copies} copies needs {needed}, but this one has "
            f"{domains}"
        )
        yield "hosts", f"{why}; {advice}"
    elif spec.capacity_bytes > MAX_SIZE_BYTES:
        yield "disks", "the total size is too large for a pool; reduce it"
    elif entry.used > spec.capacity_bytes:
        used, capacity = distinct_sizes(entry.used, spec.capacity_bytes)
        yield (
            "used",
            f"{used} exceeds the capacity of {capacity} (total disk space divided by copies); "
            "count only one copy of the data",
        )
    elif entry.used > spec.room_bytes(spec.hosts):
        used, room = distinct_sizes(entry.used, spec.room_bytes(spec.hosts))
        yield (
            "used",
            f"{used} exceeds the {room} that fits with each copy in a different rack; reduce it, "
            "or add hosts to the smaller racks",
        )


def check_controllers(file: DatacenterFile, datacenter: Datacenter, mistakes: Mistakes) -> None:
    """Check that the controllers of each pool belong to different hosts of that pool."""
    for index, entry in enumerate(file.storage.pools):
        for pattern in entry.controllers or ():
            from cluster.files.datacenter.expansion.pool_guests import matching_vms

            place = f"storage.pools[{index}].controllers"
            vms = [it for it in matching_vms(datacenter, [pattern]) if it.pinned_to in entry.hosts]
            chosen = dict(datacenter.pools[entry.name].controllers)
            if not vms:
                why = "doesn't match any VM with belongs_to_host on the pool's hosts"
                mistakes.add(place, f"{pattern!r} {why}")
            elif twice := [vm.pinned_to for vm in vms if chosen[vm.pinned_to] != vm.name]:
                mistakes.add(place, f"host {twice[0]} has several controllers; list only one")


def check_served_at_launch(datacenter: Datacenter, mistakes: Mistakes) -> None:
    """Check that hosts and controllers with ``start: false`` block no VM of the launch."""
    has_controllers = any(pool.controllers for pool in datacenter.pools.values())
    if not datacenter.pools or (all(it.start for it in datacenter.hosts) and not has_controllers):
        return
    from fusion.policy.planned_pools import pools_at_launch

    started = (vm.spec for vm in datacenter.vms if vm.at_launch)
    keys = {volume_key(vm.name, index) for vm in started for index, _ in vm.indexed_volumes()}
    for name, model in pools_at_launch(datacenter).items():
        waits = any(not model.condition_of(key).served for key in keys.intersection(model.volumes))
        if waits and model.spec.kind is not PoolKind.LOCAL:
            mistakes.add(
                "storage.pools",
                f"{name} would be blocked at launch without {some_of(model.missing)}; start more "
                f"of its hosts{' and controllers' * has_controllers}, or don't start its VMs",
            )
