"""Specification of guest clusters."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from enum import StrEnum

from fusion.settings.balancing import Rule, RuleKind, Strength
from fusion.settings.services import GroupKind, ServiceGroup
from fusion.spec import ClusterSpec, Datacenter, PlannedVm, VolumeSpec

#: Time after which a member that has written nothing else writes a sign of life.
SIGN_S = 1.0

#: Takeover time with the demo timers.
DEMO_TAKEOVER_S = 5.0

#: Time for which a member leaves a new volume to each one before it.
HEAD_START_S = 2.0

#: Each member has a place for its signs on the volume.
MOST_MEMBERS = 16

LEAST_VOLUME_BYTES = 1 << 20


class Mode(StrEnum):
    """Way in which members share their volume."""

    FAILOVER = "failover"  # one writes, and the others wait for it to fall silent
    TOGETHER = "together"  # all write, in turns


@dataclass(frozen=True, slots=True)
class GuestClusterSpec:
    """VMs by name, and their shared volume, which has the name of the guest cluster."""

    name: str
    vms: tuple[str, ...]
    volume: VolumeSpec
    mode: Mode = Mode.FAILOVER
    takeover_s: float = DEMO_TAKEOVER_S
    head_start_s: float = HEAD_START_S

    @property
    def together(self) -> bool:
        return self.mode is Mode.TOGETHER

    @property
    def silence_s(self) -> float:
        """Time from a member's last sign of life to its eviction: the next sign is overdue for
        ``takeover_s`` by then.
        """
        return SIGN_S + self.takeover_s

    def chooses_leader(self, group: ServiceGroup) -> bool:
        """Return whether the leader of a service's ``group`` is the active member."""
        is_of_members = set(group.vms) <= set(self.vms)
        return group.kind is GroupKind.PRIMARY and is_of_members and not self.together


def rule_name(guest_cluster: str) -> str:
    """Return the name of the rule that keeps the members apart."""
    return f"{guest_cluster}-apart"


def with_guest_clusters(datacenter: Datacenter, added: Sequence[GuestClusterSpec]) -> Datacenter:
    """Return ``datacenter`` with guest clusters, their rules, and the settings of their members."""
    members = {vm for each in added for vm in each.vms}
    cluster_of = {vm.spec.name: vm.spec.cluster for vm in datacenter.vms}

    def with_rules(cluster: ClusterSpec) -> ClusterSpec:
        rules = list(cluster.rules)
        for each in added:
            vms = tuple(vm for vm in each.vms if cluster_of[vm] == cluster.name)
            if len(vms) > 1:
                name = rule_name(each.name)
                rules.append(Rule(name, RuleKind.APART, vms, strength=Strength.SHOULD))
        return replace(cluster, rules=tuple(rules))

    return replace(
        datacenter,
        guest_clusters=tuple(added),
        clusters=tuple(map(with_rules, datacenter.clusters)),
        vms=tuple(_reserving(vm) if vm.spec.name in members else vm for vm in datacenter.vms),
    )


def without_guest_clusters(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` without its guest clusters and their rules."""
    names = {rule_name(each.name) for each in datacenter.guest_clusters}
    clusters = (
        replace(cluster, rules=tuple(rule for rule in cluster.rules if rule.name not in names))
        for cluster in datacenter.clusters
    )
    return replace(datacenter, guest_clusters=(), clusters=tuple(clusters))


def _reserving(vm: PlannedVm) -> PlannedVm:
    """Reserve all memory: a guest that waits for swapped pages can look dead."""
    return replace(vm, spec=replace(vm.spec, memory_reservation_bytes=vm.spec.memory_bytes))
