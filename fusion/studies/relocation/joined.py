"""Datacenter with further VMs, which come from another one."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

from fusion.arrays import Floats
from fusion.policy.bounds import attached
from fusion.policy.rules import RuleIndex
from fusion.settings.balancing import RuleKind
from fusion.spec import Datacenter, HostSpec, PlannedVm, Vnic
from fusion.storage.swap_files import swap_bytes
from fusion.studies.relocation.disks import DiskSpace, Stored
from fusion.studies.relocation.waves import MovePlan


@dataclass(frozen=True, slots=True)
class Site:
    """Datacenter with the demand ``[T]`` of its running VMs, by name."""

    datacenter: Datacenter
    demand_mhz: Mapping[str, Floats]


@dataclass(frozen=True, slots=True)
class Joined:
    """``datacenter`` with the VMs that moved there.

    ``name_of`` has their names there by their present ones. ``without_storage`` are VMs whose disks
    find no room, with the reasons. ``missing_networks`` are networks that no host there has, with
    the number of VMs that need them, and ``bound`` is the number of VMs that rules, pins or
    local volumes tie to present hosts.

    ``stored`` has the disks of VMs by their present names. Those that only a larger pool would hold
    are in the datacenter too, as further hosts need room for them.
    """

    datacenter: Datacenter
    name_of: Mapping[str, str]
    without_storage: Mapping[str, str]
    missing_networks: Mapping[str, int]
    bound: int
    stored: Mapping[str, Stored]


def join(there: Datacenter, estate: Datacenter, plan: MovePlan, storage: float = 1.0) -> Joined:
    """Return ``there`` with VMs of ``estate``, whose disks are placed in the order of the ``plan``.

    ``storage`` is the share of each datastore that thick volumes may have. The clusters ``there``
    have the rules of the VMs already.
    """
    moving, cluster_of = plan.vms, plan.cluster_of
    networks = _Networks(there.hosts)
    space, without = DiskSpace(there, storage, estate), dict[str, str]()
    stored = dict[str, Stored]()
    settings = {each.name: each for each in there.clusters}
    arriving, missing = dict[str, PlannedVm](), Counter[str]()
    for planned in moving:
        cluster = cluster_of[planned.spec.cluster]
        vm = planned.spec
        arrived = replace(plan.carried[vm.name].spec, volumes=vm.volumes)
        disks = space.place(
            arrived, cluster, swap_bytes(arrived, settings[cluster]) * planned.at_launch
        )
        if disks.lack:
            without[vm.name] = disks.lack
            if not disks.full:
                continue
        stored[vm.name] = disks
        cards = arrived.vnics
        if cards:
            unknown = networks.missing(cluster, vm.networks)
            missing.update(unknown)
            cards = tuple(_card(card, unknown) for card in cards)
        spec = replace(arrived, volumes=disks.volumes, vnics=cards)
        arriving[vm.name] = replace(plan.carried[vm.name], spec=spec, group=spec.name)
    # Copies and restarts follow the order of the VMs, which the file after the move keeps.
    vms = (arriving[vm.spec.name] for vm in estate.vms if vm.spec.name in arriving)
    name_of = {each: plan.carried[each].spec.name for each in stored}
    tied = _tied_to_hosts(estate) & name_of.keys()
    return Joined(
        datacenter=replace(there, vms=(*there.vms, *vms)),
        name_of=name_of,
        without_storage=without,
        missing_networks=missing,
        bound=len(tied | {vm.spec.name for vm in moving if vm.spec.only_host}),
        stored=stored,
    )


class _Networks:
    """Networks that at least one host of each cluster has."""

    def __init__(self, hosts: Sequence[HostSpec]) -> None:
        self._hosts = hosts
        self._has: dict[tuple[str, str], bool] = {}

    def missing(self, cluster: str, networks: Sequence[str]) -> list[str]:
        """Return the ``networks`` that no host of ``cluster`` has."""
        for each in networks:
            if (cluster, each) not in self._has:
                self._has[cluster, each] = any(
                    host.cluster == cluster and attached(host, (each,)) for host in self._hosts
                )
        return [each for each in networks if not self._has[cluster, each]]


def _card(card: Vnic, missing: Sequence[str]) -> Vnic:
    return replace(card, network="") if card.network in missing else card


def _tied_to_hosts(estate: Datacenter) -> set[str]:
    """Return the VMs that have rules for certain hosts."""
    tied: set[str] = set()
    for cluster in estate.clusters:
        rules = [it for it in cluster.rules if it.enabled and it.kind is RuleKind.HOSTS]
        if rules:
            names = [vm.spec.name for vm in estate.vms if vm.spec.cluster == cluster.name]
            index = RuleIndex((cluster.name, rule) for rule in rules)
            tied.update(vm for vm, places in index.of_vms(cluster.name, names).items() if places)
    return tied
