"""Waves in which the VMs of an estate move."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from fusion.policy.launch import empty_hosts
from fusion.policy.snapshot import companions
from fusion.settings.balancing import RuleKind
from fusion.spec import Datacenter, PlannedVm


@dataclass(frozen=True, slots=True)
class Wave:
    """VMs that move at the same time."""

    name: str
    vms: tuple[PlannedVm, ...]

    @property
    def memory_bytes(self) -> int:
        """Memory of all its VMs."""
        return sum(vm.spec.memory_bytes for vm in self.vms)


@dataclass(frozen=True, slots=True)
class MovePlan:
    """Waves of VMs, and the new cluster of each present one.

    ``carried`` has each VM as it will be there, but for its volumes, by its present name.
    """

    waves: Sequence[Wave]
    cluster_of: Mapping[str, str]
    carried: Mapping[str, PlannedVm]

    @property
    def vms(self) -> list[PlannedVm]:
        """All VMs that move, in the order of the waves."""
        return [vm for wave in self.waves for vm in wave.vms]

    def reached(self, wave: Wave) -> set[str]:
        """Return the clusters that get VMs in a wave."""
        return {self.cluster_of[vm.spec.cluster] for vm in wave.vms}


def even_waves(estate: Datacenter, moving: Sequence[PlannedVm], count: int) -> list[Wave]:
    """Return up to ``count`` waves with about as much memory each.

    Small clusters move first, and VMs of one host together, so that present hosts become free one
    after the other.
    """
    size, row_of = dict[str, int](), {host.name: row for row, host in enumerate(estate.hosts)}
    for vm in moving:
        size[vm.spec.cluster] = size.get(vm.spec.cluster, 0) + vm.spec.memory_bytes
    first = sorted(
        moving,
        key=lambda vm: (
            size[vm.spec.cluster],
            vm.spec.cluster,
            row_of.get(vm.initial_host, len(row_of)),
        ),
    )
    total, before = max(sum(size.values()), 1), 0
    waves: dict[int, list[PlannedVm]] = {}
    for group in _groups(estate, first):
        memory_bytes = sum(vm.spec.memory_bytes for vm in group)
        number = min((2 * before + memory_bytes) * count // (2 * total), count - 1)
        waves.setdefault(number, []).extend(group)
        before += memory_bytes
    return [Wave(str(number), tuple(vms)) for number, vms in enumerate(waves.values(), 1)]


def named_waves(
    estate: Datacenter,
    moving: Sequence[PlannedVm],
    wave_of: Mapping[str, str],
    names: Sequence[str],
) -> tuple[list[Wave], list[str]]:
    """Return the waves ``names``, given that of each VM by its name; VMs without one are the last.

    VMs that rules keep together move with the first of them; the names of those that move earlier
    for that reason are returned, too.
    """
    last = len(names)
    place = {name: number for number, name in enumerate(names)}
    waves: list[list[PlannedVm]] = [[] for _ in range(last + 1)]
    earlier = []
    for group in _groups(estate, moving):
        wanted = [place.get(wave_of.get(vm.spec.name, ""), last) for vm in group]
        waves[min(wanted)] += group
        earlier += [
            vm.spec.name for vm, wave in zip(group, wanted, strict=True) if wave > min(wanted)
        ]
    named = [*names, "without a wave"]
    return [Wave(name, tuple(vms)) for name, vms in zip(named, waves, strict=True) if vms], earlier


def _groups(estate: Datacenter, vms: Sequence[PlannedVm]) -> list[list[PlannedVm]]:
    """Return the VMs in their order, those together that a rule keeps on one host."""
    if not any(
        rule.kind is RuleKind.TOGETHER and rule.enabled
        for cluster in estate.clusters
        for rule in cluster.rules
    ):
        return [[vm] for vm in vms]
    hosts, request_of = empty_hosts(estate)
    requests = [request_of(vm.spec) for vm in vms]
    rules = () if hosts.tenancy is None else hosts.tenancy.rules
    united = companions(requests, rules)
    group_of = {each.vm: id(group) for group in united.values() for each in group}
    groups: dict[object, list[PlannedVm]] = {}
    for vm in vms:
        groups.setdefault(group_of.get(vm.spec.name, vm.spec.name), []).append(vm)
    return list(groups.values())
