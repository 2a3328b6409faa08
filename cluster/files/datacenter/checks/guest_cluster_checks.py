"""Rules for guest clusters, their members and their clients."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from cluster.files.datacenter.expansion import service_expansion
from cluster.files.datacenter.expansion.guest_cluster_expansion import members
from cluster.files.datacenter.expansion.plan import Mistakes, VmPlan
from cluster.files.datacenter.expansion.storage_expansion import (
    catalog_of,
    counted_volumes,
    datastores_by_name,
)
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.guest_cluster_schema import GuestCluster
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.storage_schema import Client
from fusion.availability.guest_clusters.spec import (
    LEAST_VOLUME_BYTES,
    MOST_MEMBERS,
    SIGN_S,
    rule_name,
)
from fusion.base.reasons import LackOfRoom
from fusion.base.valid_names import MAX_NAME_LENGTH
from fusion.storage.catalog import Catalog
from fusion.units import format_duration, format_size
from fusion.vms.rules import IDENTITY

#: Key below the place of an entry, and a sentence.
_Found = Iterator[tuple[str, str]]


def check_guest_clusters(file: DatacenterFile, vms: VmPlans, mistakes: Mistakes) -> None:
    """Add all violations to ``mistakes``."""
    if len(vms) < len(file.vms):
        return  # the names of an invalid group are unknown
    plan_of = {name: plan for plan in vms for name in plan.names}
    taken = {name: plan.place for name, plan in plan_of.items()}
    free = _free_bytes(file, vms)
    cluster_of: dict[str, str] = {}  # by member
    for index, entry in enumerate(file.guest_clusters):
        place = f"guest_clusters[{index}]"
        first = taken.setdefault(entry.name, place)
        if first != place:
            mistakes.add(
                f"{place}.name", f"{entry.name!r} is already used in {first}; rename one of them"
            )
        for key, sentence in (
            *_of_settings(entry, file),
            *_of_volume(entry, free, catalog_of(file.storage)),
            *_of_members(entry, vms, cluster_of),
        ):
            mistakes.add(f"{place}.{key}", sentence)
    plans = {plan_of[vm].place: (plan_of[vm], cluster) for vm, cluster in cluster_of.items()}
    for place, (plan, cluster) in plans.items():
        for key, sentence in _of_group(plan):
            mistakes.add(f"{place}.{key}", f"members of guest cluster {cluster} {sentence}")
    for index, group in enumerate(file.site_groups):
        for vm in [vm for vm in service_expansion.members(group.vms, vms) if vm in cluster_of][:1]:
            mistakes.add(
                f"site_groups[{index}].vms",
                f"{vm} is a member of guest cluster {cluster_of[vm]}, whose volume can't be "
                "copied to another site; remove it",
            )
    _check_clients(file, vms, cluster_of, mistakes)


def _of_settings(entry: GuestCluster, file: DatacenterFile) -> _Found:
    rule = rule_name(entry.name)
    if entry.name.startswith("vol-") or entry.name.isdecimal() or IDENTITY.fullmatch(entry.name):
        yield "name", f"{entry.name!r} looks like an ID or an index; choose another name"
    elif len(rule) > MAX_NAME_LENGTH:
        most = MAX_NAME_LENGTH - len(rule_name(""))
        yield "name", f"{entry.name!r} is too long; use at most {most} characters"
    elif any(each.name == rule for cluster in file.clusters for each in cluster.rules):
        yield (
            "name",
            f"its members get a rule named {rule}, which already exists in this file; rename that "
            "rule",
        )
    if entry.takeover < SIGN_S:
        yield (
            "takeover",
            f"{format_duration(entry.takeover)} is so short that a late heartbeat would count as "
            f"a failure; use at least {format_duration(SIGN_S)}",
        )


def _free_bytes(file: DatacenterFile, vms: VmPlans) -> Counter[str]:
    """Return the room that the thick volumes of VMs leave on each datastore."""
    stores = datastores_by_name(file.storage)
    free = Counter({name: each.capacity_bytes for name, each in stores.items()})
    for plan in vms:
        for count, volume in counted_volumes(plan, file.storage):
            free[volume.datastore] -= 0 if volume.thin else volume.size_bytes * count
    return free


def _of_volume(entry: GuestCluster, free: Counter[str], catalog: Catalog) -> _Found:
    volume = entry.volume
    datastore = volume.datastore or next(iter(free))
    if datastore in catalog.host_of or catalog.needs_host(datastore):
        yield (
            "volume.datastore",
            f"{datastore} is local to one host, so it can't hold shared volumes; choose another "
            "datastore",
        )
    elif datastore not in free:
        hint = did_you_mean(datastore, list(free), "available")
        yield "volume.datastore", f"datastore {datastore!r} not found in this file; {hint}"
    elif volume.size < LEAST_VOLUME_BYTES:
        least = format_size(LEAST_VOLUME_BYTES)
        yield "volume.size", f"{format_size(volume.size)} is too small; it must be at least {least}"
    elif not volume.thin and volume.size > free[datastore]:
        yield (
            "volume.size",
            LackOfRoom(
                f"{format_size(volume.size)} doesn't fit on {datastore}, which has "
                f"{format_size(max(free[datastore], 0))} left after other thick volumes; reduce "
                "the size, or set thin: true"
            ),
        )
    elif not volume.thin:
        free[datastore] -= volume.size


def _of_members(entry: GuestCluster, vms: VmPlans, cluster_of: dict[str, str]) -> _Found:
    ours = members(entry.vms, vms)
    patterns = service_expansion.patterns(entry.vms)
    if nobody := [each for each in patterns if not members(each, vms)]:
        hint = did_you_mean(nobody[0], vms.names, "available")
        yield "vms", f"{nobody[0]!r} doesn't match any VM in this file; {hint}"
    elif not 2 <= len(ours) <= MOST_MEMBERS:
        yield (
            "vms",
            f"a guest cluster needs 2 to {MOST_MEMBERS} members, but this one has {len(ours)}",
        )
    elif shared := [vm for vm in ours if vm in cluster_of]:
        other = cluster_of[shared[0]]
        yield (
            "vms",
            f"{shared[0]} is already a member of {other}; a VM can belong to only one guest "
            "cluster",
        )
    else:
        cluster_of.update(dict.fromkeys(ours, entry.name))


def _of_group(plan: VmPlan) -> _Found:
    group = plan.group
    if group.fault_tolerance is not None:
        yield (
            "fault_tolerance",
            "already act as standbys for each other, so they can't use fault tolerance; remove "
            "this key",
        )
    if group.hibernation.idle:
        yield (
            "hibernation.idle",
            "can't hibernate when idle, because standby members are always idle; remove this key",
        )
    reserves = (group.memory_reservation.of(size.memory) >= size.memory for _, size in plan.sizes)
    if "memory_reservation" in group.given and not all(reserves):
        yield "memory_reservation", "reserve all their memory; remove this key, or set it to 100%"


def _check_clients(
    file: DatacenterFile, vms: VmPlans, cluster_of: dict[str, str], mistakes: Mistakes
) -> None:
    known = [entry.name for entry in file.guest_clusters]
    places = {
        f"{entry.name}-{vm}": f"clients[{index}]"
        for index, entry in enumerate(file.clients)
        for vm in vms.named(entry.vms)
    }
    for index, entry in enumerate(file.clients):
        place, cluster = f"clients[{index}]", entry.guest_cluster
        if cluster is None:
            if entry.volume in {cluster_of.get(vm) for vm in vms.named(entry.vms)}:
                mistakes.add(
                    f"{place}.volume",
                    f"{entry.volume} is a guest cluster's volume; use guest_cluster: "
                    f"{entry.volume} instead of vms and volume",
                )
        elif cluster not in known:
            hint = did_you_mean(cluster, known, "available") if known else "add guest_clusters"
            mistakes.add(
                f"{place}.guest_cluster",
                f"guest cluster {cluster!r} not found in this file; {hint}",
            )
        elif (first := places.setdefault(f"{entry.name}-{cluster}", place)) != place:
            mistakes.add(
                f"{place}.name",
                f"{entry.name!r} is already used by the client in {first}; rename one of them",
            )
        else:
            for key in _unfit_keys(entry):
                mistakes.add(
                    f"{place}.{key}",
                    "a guest cluster always appends an entry to its volume before responding; "
                    "remove this key",
                )


def _unfit_keys(entry: Client) -> list[str]:
    given = {
        "volume": bool(entry.volume),
        "overwrites": entry.overwrites,
        "durability": entry.durability != "disk",
    }
    return [key for key, unfit in given.items() if unfit]
