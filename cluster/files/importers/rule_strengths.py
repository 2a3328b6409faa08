"""Strength of imported rules, which exports don't state."""

from __future__ import annotations

from cluster.files.importers.inventory import Cluster, ImportedInventory, Rule
from fusion.base.names import some_of
from fusion.settings.unknowns import UnknownKind


def assume_strengths(inventory: ImportedInventory) -> None:
    """Make anti-affinity rules mandatory, unless that would keep a VM from running where it ran."""
    kept, violated = list[str](), list[str]()
    for cluster in inventory.clusters:
        for rule in (rule for rule in cluster.rules if not rule.together):
            if _is_violated(rule, cluster, inventory):
                violated.append(rule.name)
            else:
                rule.strength = "must"
                kept.append(rule.name)
    if kept:
        inventory.assume(
            "clusters",
            f"HA leaves a VM off rather than break an anti-affinity rule ({some_of(kept)}); if "
            "your HA ignores these rules, set strength: should",
        )
    if violated:
        inventory.assume(
            "clusters",
            f"anti-affinity rules that the export already violates ({some_of(violated)}) aren't "
            "enforced (strength: should), so their VMs run where they ran",
        )


def _is_violated(rule: Rule, cluster: Cluster, inventory: ImportedInventory) -> bool:
    """Return whether running VMs of ``rule`` share a host, or will have to."""
    running = [vm for vm in rule.vms if vm.start]
    placed = [vm for vm in running if vm.assumed_host or UnknownKind.INITIAL_HOST not in vm.unknown]
    hosts = sum(host.cluster is cluster and host.start for host in inventory.hosts)
    return len({vm.first_host for vm in placed}) < len(placed) or len(running) > hosts
