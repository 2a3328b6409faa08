"""Migrations between clusters: what the new cluster requires, and the rules that stay behind."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.availability.admission_control import AdmissionControl
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.placement.rule_store import RuleStore
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import InvalidInput, Refused
from fusion.policy.migration_checks import Check
from fusion.policy.rules import sentence
from fusion.settings.balancing import Rule, RuleKind
from fusion.spec import VmSpec
from fusion.vms.validation import check_spec


@dataclass(eq=False)
class ClusterChanges:
    """Checks that only a migration to a host in another cluster needs."""

    inventory: Inventory
    rules: RuleStore
    admission: AdmissionControl

    def spec_on(self, spec: VmSpec, host: Host) -> VmSpec:
        """Return ``spec`` as a member of the cluster of ``host``."""
        if host.spec.cluster == spec.cluster:
            return spec
        return spec.in_cluster(self.inventory.cluster(host.spec.cluster))

    def check_rules(self, vm: Vm, cluster: str) -> Check:
        """Name the rules that won't apply to ``vm`` in ``cluster``. A "must" rule fails the check.

        An anti-affinity rule follows the VM if that cluster has the same one.
        """
        there = [_demand(rule) for _, rule in self.rules.all(cluster) if rule.enabled]
        own = (self.rules.indexed[place] for place in self.rules.rules_of(vm.spec))
        left = [it for it in own if it.kind is not RuleKind.APART or _demand(it) not in there]
        left.sort(key=lambda rule: not rule.strength.strict)
        text = f"VM {vm.name} can't take its rules to cluster {cluster}"
        text += f" ({'; '.join(map(sentence, left))})"
        if left and left[0].strength.strict:
            remedy = f"{text}; disable or remove rule {left[0].name} first"
            return Check("cluster-rules", False, blocked_by(ObstacleKind.RULE, remedy))
        return Check("cluster-rules", True, text if left else "")

    def check_admission(self, spec: VmSpec) -> Check:
        """Check that the cluster of ``spec`` would accept it as a new, running VM."""
        cluster = self.inventory.cluster(spec.cluster)
        hosts = [host.spec for host in self.inventory.hosts_of(cluster.name)]
        try:
            check_spec(spec, hosts)
            self.admission.check(spec)
        except (InvalidInput, Refused) as refusal:
            return Check("admission", False, str(refusal))
        can_protect = len(hosts) > 1 and spec.vcpus <= cluster.protected_vcpus_per_host
        if spec.fault_tolerance is None or can_protect:
            return Check("admission", True)
        why = (
            f"cluster {cluster.name} has no host for VM {spec.name}'s FT standby; run 'fusion vm "
            f"unprotect {spec.name}' first"
        )
        return Check("admission", False, blocked_by(ObstacleKind.SETTING, why))


def _demand(rule: Rule) -> object:
    return rule.kind, set(rule.vms), rule.strength, rule.across
