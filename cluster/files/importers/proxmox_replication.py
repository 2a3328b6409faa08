"""Jobs of ZFS replication in Proxmox VE, as replicated local datastores.

Real jobs are set for each VM, and the file sets replication for a datastore. So the VMs with the
same nodes and interval get datastores of their own, which share the space of their ZFS pool.
"""

from __future__ import annotations

import json
from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from cluster.files.importers import proxmox_schedules
from cluster.files.importers.inventory import Datastore, ImportedInventory, Vm
from cluster.files.importers.tables import cells
from fusion.base.names import some_of
from fusion.errors import InvalidInput
from fusion.settings.unknowns import UnknownKind
from fusion.units import format_duration

COMMAND = "pvesh get /cluster/replication --output-format json"


class Job(NamedTuple):
    """Job of one VM. ``every_s`` is 0 if its ``schedule`` can't be read, or doesn't repeat."""

    guest: str
    target: str
    schedule: str
    every_s: float
    source: str = ""


class _Group(NamedTuple):
    """VMs on one ZFS ``pool`` that are copied among the same ``nodes``."""

    pool: str
    nodes: tuple[str, ...]
    every_s: float


def read_jobs(text: str, source: str) -> list[Job]:
    """Return the jobs that are enabled. Raises ``InvalidInput``."""
    try:
        found = json.loads(text)
    except ValueError, RecursionError:
        found = None
    if isinstance(found, dict):
        found = found.get("data")
    is_list = isinstance(found, list) and all(isinstance(it, dict) for it in found)
    if not is_list or (found and not any(it.get("target") for it in found)):
        raise InvalidInput(
            f"{source} is not a list of replication jobs; create the file with: {COMMAND}"
        )
    enabled = (it for it in found if not (_is_set(it.get("disable")) or it.get("remove_job")))
    return [_job(entry) for entry in enabled]


def _is_set(value: object) -> bool:
    return value is True or bool(cells.decimal(value))


def _job(entry: Mapping[str, Any]) -> Job:
    name = cells.text(entry.get("id"))
    schedule = cells.text(entry.get("schedule")) or proxmox_schedules.DEFAULT
    try:
        every_s = proxmox_schedules.longest_gap_s(schedule)
    except ValueError:
        every_s = 0.0
    guest = cells.text(entry.get("guest")) or name.partition("-")[0]
    target, source = cells.text(entry.get("target")), cells.text(entry.get("source"))
    return Job(guest, target, schedule, every_s, source)


def apply_jobs(
    jobs: Sequence[Job], zfs_pools: Collection[str], inventory: ImportedInventory
) -> None:
    """Move the VMs that have jobs to replicated datastores, and report the jobs that fit none."""
    stores = {it.name: it for it in inventory.datastores if it.is_local and it.capacity_bytes}
    vms_of: dict[_Group, list[Vm]] = {}
    jobs_of: dict[str, list[Job]] = {}
    node_of = {vm.identity: vm.host.name for vm in inventory.vms if vm.host}
    jobs = [_directed(job, node_of.get(job.guest, "")) for job in jobs]
    for job in jobs:
        jobs_of.setdefault(job.guest, []).append(job)
    used = set[Job]()
    for vm in inventory.vms:
        own = jobs_of.get(vm.identity, [])
        if group := _group_of(vm, own, zfs_pools, stores):
            vms_of.setdefault(group, []).append(vm)
            used.update(job for job in own if job.target in group.nodes)
    if unused := [f"{it.guest} to {it.target}" for it in jobs if it.every_s and it not in used]:
        inventory.omitted.append(
            "replication jobs without a VM, a disk or a ZFS pool on both nodes: " + some_of(unused)
        )
    for pool in dict.fromkeys(group.pool for group in vms_of):
        groups = {group: vms for group, vms in vms_of.items() if group.pool == pool}
        _divide(groups, stores, inventory)
    _leave_out([job for job in jobs if not job.every_s], inventory)


def _leave_out(jobs: Sequence[Job], inventory: ImportedInventory) -> None:
    """Report jobs without an interval, and mark the datastores that may be replicated after all."""
    jobs_with: dict[str, list[str]] = {}
    for job in jobs:
        jobs_with.setdefault(job.schedule, []).append(f"{job.guest} to {job.target}")
    for schedule, names in jobs_with.items():
        inventory.omitted.append(
            f"replication jobs with the schedule {schedule[:40]!r}, which can't be read or doesn't "
            f"keep repeating: {some_of(names)}"
        )
    guests = {job.guest for job in jobs}
    for vm in (each for each in inventory.vms if each.identity in guests):
        for datastore in vm.datastores:
            if datastore.is_local and not datastore.replication_s:
                datastore.unknown.add(UnknownKind.REPLICATION)


def _directed(job: Job, node: str) -> Job:
    """Return the job of a VM on ``node``. After a failover, its next run swaps the two nodes."""
    return job._replace(target=job.source) if job.target == node and job.source else job


def _group_of(
    vm: Vm, jobs: Sequence[Job], zfs_pools: Collection[str], stores: Mapping[str, Datastore]
) -> _Group | None:
    """Return the group of a VM. A job shows that its disk is on ZFS, whatever was assumed."""
    if vm.host is None or not vm.volumes:
        return None
    node = vm.host.name
    own = {
        pool: stores[f"{pool}.{node}"] for pool in sorted(zfs_pools) if f"{pool}.{node}" in stores
    }
    fitting = {
        pool: [job for job in jobs if job.target != node and f"{pool}.{job.target}" in stores]
        for pool in own
    }
    if not any(fitting.values()):
        return None
    pool = max(
        own, key=lambda it: (len(fitting[it]), own[it] in vm.datastores, own[it].capacity_bytes)
    )
    vm.volumes = tuple(replace(volume, datastore=own[pool]) for volume in vm.volumes)
    if sum(map(bool, fitting.values())) == 1:
        vm.unknown.discard(UnknownKind.DATASTORE)
    repeating = [job for job in fitting[pool] if job.every_s]
    if not repeating:
        return None
    nodes = tuple(sorted({node, *(job.target for job in repeating)}))
    return _Group(pool, nodes, max(job.every_s for job in repeating))


def _divide(
    groups: Mapping[_Group, Sequence[Vm]],
    stores: Mapping[str, Datastore],
    inventory: ImportedInventory,
) -> None:
    """Replace the datastores of one ZFS pool by a part for each group, and one for other VMs."""
    pool = next(iter(groups)).pool
    grouped = {vm for vms in groups.values() for vm in vms}
    others_of = {
        store: [vm for vm in vms if vm not in grouped]
        for store, vms in inventory.vms_by_datastore().items()
    }
    nodes = sorted({node for group in groups for node in group.nodes})
    has_others = any(others_of[stores[f"{pool}.{node}"]] for node in nodes)
    is_whole = len(groups) == 1 and not has_others
    names = {
        group: pool if is_whole else f"{pool}-copied-{number}"
        for number, group in enumerate(groups, 1)
    }
    wholes = {node: stores[f"{pool}.{node}"] for node in nodes}
    groups_on = {node: [group for group in groups if node in group.nodes] for node in nodes}
    sizes = {
        whole: _size(others_of[whole]) + sum(_size(groups[group]) for group in groups_on[node])
        for node, whole in wholes.items()
    }
    filled = {whole: (whole.used_bytes or 0) / size for whole, size in sizes.items()}
    data_bytes = {vm: round(_size([vm]) * min(filled[vm.datastores[0]], 1.0)) for vm in grouped}
    for node, whole in wholes.items():
        parts = []
        for group in groups_on[node]:
            # The model adds the space of the copies itself.
            copied = (vm for vm in groups[group] if vm.host and vm.host.name != node)
            part = _part(whole, groups[group], sizes[whole], sum(data_bytes[vm] for vm in copied))
            part.name = f"{names[group]}.{node}"
            part.replication_s = group.every_s
            parts.append(part)
        if others_of[whole]:
            parts.append(_part(whole, others_of[whole], sizes[whole], 0))
        place = inventory.datastores.index(whole)
        inventory.datastores[place : place + 1] = parts
    if not is_whole:
        inventory.assume(
            "storage",
            f"{pool} is split in proportion to disk sizes, because its VMs have different "
            f"replication jobs: {', '.join(_described(names))}",
        )


def _part(whole: Datastore, vms: Sequence[Vm], total_bytes: int, copied_bytes: int) -> Datastore:
    """Return the part of ``whole`` for ``vms``, and move those of them that are on its node."""
    used_bytes = (whole.used_bytes or 0) * _size(vms) // total_bytes
    here = [vm for vm in vms if whole in vm.datastores]
    part = replace(
        whole,
        capacity_bytes=whole.capacity_bytes * _size(vms) // total_bytes,
        used_bytes=max(used_bytes - copied_bytes, 0),
        unknown=set(whole.unknown),
        remarks=list(whole.remarks),
    )
    for vm in here:
        vm.volumes = tuple(replace(volume, datastore=part) for volume in vm.volumes)
    return part


def _described(names: Mapping[_Group, str]) -> Iterator[str]:
    for group, name in names.items():
        yield f"{name} every {format_duration(group.every_s)} among {some_of(group.nodes)}"


def _size(vms: Sequence[Vm]) -> int:
    return sum(volume.size_bytes for vm in vms for volume in vm.volumes)
