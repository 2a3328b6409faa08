"""Replicated local volumes on hosts to buy, which have the same datastores as the present ones."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from math import ceil
from typing import NamedTuple

from cluster.files.datacenter.expansion.plan import HostPlan
from cluster.files.datacenter.loader import CheckedFile
from fusion.policy.availability.restart_plan import vms_with_ha
from fusion.policy.balancing.disk_hosts import LOCAL_VOLUMES
from fusion.spec import Datacenter, PlannedVm
from fusion.storage.local_copies import Replicas, copy_bytes, has_room_for_copy
from fusion.storage.local_volumes import entry_of
from fusion.storage.swap_files import swap_file
from fusion.studies.capacity.fewest import Enough
from fusion.studies.capacity.local_needs import why_stranded
from fusion.studies.headroom import FewestHosts
from fusion.studies.loss_results import Lack
from fusion.studies.tolerance import Obstacle
from fusion.units import distinct_sizes, format_count


def with_replicated_datastores(checked: CheckedFile, added: HostPlan) -> CheckedFile:
    """Return a file whose ``added`` hosts have the replicated datastores of their cluster."""
    storage = checked.file.storage
    hosts = {host for plan in checked.hosts if plan.cluster == added.cluster for host in plan.names}
    by_size = sorted(storage.local, key=lambda entry: entry.capacity)
    largest = {it.name: it for it in by_size if it.replication and hosts.intersection(it.hosts)}
    if not largest:
        return checked
    new = [entry.changed(hosts=list(added.names), used=0) for entry in largest.values()]
    file = checked.file.changed(storage=storage.changed(local=[*storage.local, *new]))
    return replace(checked, file=file)


class _Space(NamedTuple):
    """Space that a cluster's VMs need on a replicated datastore, which each host has."""

    name: str
    disk_bytes: int
    swap_bytes: int
    capacity_bytes: int

    @property
    def fewest_hosts(self) -> int:
        """Number of hosts that hold the disks and swap files without any copy."""
        return ceil((self.disk_bytes + self.swap_bytes) / self.capacity_bytes)

    def shortage(self, hosts: int) -> str:
        """Return a clause if one of so many ``hosts`` cannot hold all disks after a failure."""
        needed_bytes = self.disk_bytes + self.swap_bytes // max(hosts - 1, 1)
        if has_room_for_copy(needed_bytes, self.capacity_bytes):
            return ""
        needed, has = distinct_sizes(needed_bytes, self.capacity_bytes)
        return f"datastore {self.name} needs {needed} on each host, but has {has}"


def with_copies_judged(answer: FewestHosts, present: Datacenter) -> FewestHosts:
    """Return ``answer``, which knows no local datastores, with the needs of replicated VMs."""
    replicas = Replicas(present)
    first = (vm for vm in present.vms if vm.spec.cluster == answer.cluster and not vm.created_s)
    vms = [vm for vm in first if replicas.interval_s(vm.spec)]
    running = {vm.spec.name for vm in vms if vm.at_launch}
    if not running or answer.enough is None:
        return answer
    spaces = _spaces(present, vms)
    fullest = max(spaces, key=lambda space: space.fewest_hosts)
    if (hosts := fullest.fewest_hosts) > answer.enough:
        why = f"the disks on datastore {fullest.name} need {format_count(hosts, 'host')}"
        answer = replace(answer, enough=hosts, at_least=hosts, kept=(), places={})
        answer = replace(answer, limit=LOCAL_VOLUMES, disks=[why])
    for space in spaces:
        if shortage := space.shortage(answer.with_a_spare or answer.hosts):
            return _without_failures(answer, Obstacle(Lack.COPY, (), clause=shortage))
    if without_ha := running.difference(vms_with_ha(present)):
        return _without_failures(answer, Obstacle(Lack.HA_FOR_COPY, (), len(without_ha)))
    return answer


def _without_failures(answer: FewestHosts, obstacle: Obstacle) -> FewestHosts:
    return replace(
        answer,
        with_a_spare=None,
        tolerating=answer.tolerating and Enough(None, answer.hosts + 1),
        kept_with_spares=(),
        places_with_spares={},
        later={months: it._replace(if_hosts_fail=None) for months, it in answer.later.items()},
        disks_with_spares=[why_stranded(obstacle)],
        limit_with_spares=LOCAL_VOLUMES,
    )


def _spaces(present: Datacenter, vms: Sequence[PlannedVm]) -> list[_Space]:
    """Return what ``vms`` of one cluster need of each datastore, at its largest present size."""
    cluster = next(each for each in present.clusters if each.name == vms[0].spec.cluster)
    disk_bytes, swap_bytes, capacity_bytes = Counter[str](), Counter[str](), Counter[str]()
    for planned in vms:
        vm, host = planned.spec, planned.spec.local_host
        for name, size_bytes in copy_bytes(vm, host).items():
            disk_bytes[entry_of(name, host)] += size_bytes
        if planned.at_launch and (file := swap_file(vm, cluster)):
            swap_bytes[entry_of(file.datastore, host)] += file.size_bytes
    hosts = {host.name for host in present.hosts if host.cluster == cluster.name}
    for store in (store for array in present.arrays for store in array.datastores):
        if store.host in hosts:
            entry = entry_of(store.name, store.host)
            capacity_bytes[entry] = max(capacity_bytes[entry], store.capacity_bytes)
    return [_Space(it, size, swap_bytes[it], capacity_bytes[it]) for it, size in disk_bytes.items()]
