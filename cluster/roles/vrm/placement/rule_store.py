"""Rules for the hosts of VMs: stored, changeable, and counted for every placement."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Sequence
from dataclasses import dataclass, replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Desired, Host, Vm, name_of
from cluster.roles.vrm.placement.ruled_vms import NO_MOVES, Moves, RuledVms
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc import balancing
from cluster.rpc.v1 import balancing_pb2
from fusion.base.names import suggestion
from fusion.errors import InvalidInput, NotFound
from fusion.policy.rule_checks import Members, rule_violations
from fusion.policy.rule_contradictions import contradictions
from fusion.policy.rules import Tenancy, sentence, why_broken
from fusion.policy.snapshot import Companions, PlacementRequest, companions
from fusion.settings.balancing import Rule
from fusion.spec import VmSpec


@dataclass(eq=False)
class RuleStore:
    """The rules of all clusters. Changes are in the store when their method returns.

    ``revision`` rises with every change.
    """

    core: Core

    def __post_init__(self) -> None:
        stored = self.core.store.read("SELECT cluster, name, rule FROM rules ORDER BY number")
        self._rules: dict[tuple[str, str], Rule] = {
            (cluster, name): balancing.rule_from_message(
                balancing_pb2.PlacementRule.FromString(rule)
            )
            for cluster, name, rule in stored
        }
        #: VMs that the launch starts as soon as they have volumes.
        self.launching: dict[Vm, None] = {}
        self.revision = 0
        self.reindex()
        self.core.hooks.hosts_changed.follow(lambda _: self.reindex())

    def reindex(self) -> None:
        """Apply the present rules to the present hosts and VMs of their clusters."""
        self._by_name: dict[str, list[tuple[str, str]]] = {}
        for key in self._rules:
            for name in key[1], "/".join(key):
                self._by_name.setdefault(name, []).append(key)
        self.revision += 1
        self._vms = RuledVms(
            self.core, ((cluster, rule) for (cluster, _), rule in self._rules.items())
        )

    # Changes

    def all(self, cluster: str = "", only: str = "") -> list[tuple[str, Rule]]:
        """Return the rules with their clusters, of one ``cluster`` or of all.

        ``only`` selects by name, or by ``cluster/name``.
        """
        if cluster:
            self.core.inventory.cluster(cluster)
        keys = self._by_name.get(only, ()) if only else self._rules
        return [(key[0], self._rules[key]) for key in keys if cluster in ("", key[0])]

    def count(self) -> int:
        return len(self._rules)

    def add(self, cluster: str, rule: Rule) -> tuple[str, Rule]:
        """Add ``rule`` to ``cluster``, which can be empty if there is only one; return both.

        Raises ``InvalidInput`` and ``NotFound``.
        """
        cluster = self.core.inventory.cluster_or_only(cluster).name
        if (cluster, rule.name) in self._rules:
            raise InvalidInput(
                f"name: cluster {cluster} already has a rule named {rule.name!r}; choose another "
                "name, or remove that rule first"
            )
        members = self.members(cluster)
        for fault in rule_violations(rule, members):
            raise InvalidInput(f"{fault.field}: {fault.sentence}")
        self._check_contradictions(cluster, rule, members)
        self.core.store.write(
            "INSERT INTO rules (cluster, name, rule) VALUES (?, ?, ?)",
            (cluster, rule.name, _stored(cluster, rule)),
        )
        self._rules[cluster, rule.name] = rule
        self.reindex()
        return cluster, rule

    def remove(self, cluster: str, name: str) -> tuple[str, Rule]:
        """Remove a rule; ``cluster`` can be empty if only one has it. Raises ``NotFound``."""
        found = self._find(cluster, name)
        self.core.store.write("DELETE FROM rules WHERE cluster = ? AND name = ?", found)
        rule = self._rules.pop(found)
        self.reindex()
        return found[0], rule

    def enable(self, cluster: str, name: str, *, enabled: bool) -> tuple[str, Rule]:
        """Enable or disable a rule, and return it with its cluster.

        Raises ``NotFound``, and ``InvalidInput`` if it contradicts another one.
        """
        found = self._find(cluster, name)
        rule = replace(self._rules[found], enabled=enabled)
        self._check_contradictions(found[0], rule, self.members(found[0]))
        self._rules[found] = rule
        self.core.store.write(
            "UPDATE rules SET rule = ? WHERE cluster = ? AND name = ?",
            (_stored(found[0], rule), *found),
        )
        self.reindex()
        return found[0], rule

    def members(self, cluster: str, without: Host | None = None) -> Members:
        """Return the hosts and VMs to which rules of ``cluster`` can apply."""
        hosts, vms = self.core.inventory.present_hosts, self.core.inventory.vms.values()
        racks = self._racks(cluster)
        racks.pop(name_of(without), None)
        cluster_of = {host.name: host.spec.cluster for host in hosts}
        return Members(
            cluster,
            [*racks],
            {vm.name: vm.spec.only_host for vm in vms if vm.spec.cluster == cluster},
            cluster_of | {vm.name: vm.spec.cluster for vm in vms},
            racks,
            {vm.name for vm in vms if vm.spec.local_host},
            {vm.name for vm in vms if vm.desired is Desired.STOPPED},
        )

    def _racks(self, cluster: str) -> dict[str, str]:
        """Return the rack of each host of ``cluster``."""
        return {host.name: host.spec.rack for host in self.core.inventory.hosts_of(cluster)}

    def _check_contradictions(self, cluster: str, rule: Rule, members: Members) -> None:
        """Raise ``InvalidInput`` if ``rule``, new or changed, contradicts others of ``cluster``."""
        if not rule.enabled:
            return
        others = [each for name, each in self.all(cluster) if each.name != rule.name]
        for found in contradictions([*others, rule], members):
            if rule in found.rules:
                raise InvalidInput(found.sentence)

    def _find(self, cluster: str, name: str) -> tuple[str, str]:
        if cluster:
            self.core.inventory.cluster(cluster)
        found = [key for key in self._rules if key[1] == name and cluster in ("", key[0])]
        if len(found) > 1:
            raise InvalidInput(
                f"cluster: {' and '.join(key[0] for key in found)} each have a rule named "
                f"{name!r}; specify the cluster"
            )
        if not found:
            known = [rule for of, rule in self._rules if cluster in ("", of)]
            hint = suggestion(name, known, "'fusion drs rule list' shows all rules")
            raise NotFound(f"rule {name!r} not found; {hint}")
        return found[0]

    # Placement

    def rules_of(self, vm: VmSpec) -> tuple[int, ...]:
        """Return the places in the tenancy of the rules that apply to ``vm``."""
        return self._vms.rules_of(vm)

    @property
    def indexed(self) -> Sequence[Rule]:
        """All rules, at the places that ``rules_of`` returns."""
        return self._vms.index.rules

    @property
    def unites(self) -> bool:
        """Return whether any rule keeps VMs together."""
        return self._vms.unites

    def united_with(self, vm: Vm) -> list[Vm]:
        """Return ``vm`` and all that "must" rules keep together with it."""
        return self._vms.united_with(vm)

    def tenancy(self, *, without: Collection[Vm] = (), moving: Moves = NO_MOVES) -> Tenancy | None:
        """Return the VMs of each rule on each host; see ``RuledVms.tenancy``."""
        if not self._vms.index.rules:
            return None
        return self._vms.tenancy(without, {**self.core.balancing.planned_moves(), **moving})

    def awaited(self) -> list[Vm]:
        """Return the VMs that are kept together with others, are to run, and have no host."""
        return self._vms.awaited(self.launching)

    def companions(self, request_of: Callable[[VmSpec], PlacementRequest]) -> Companions:
        """Return the VMs that are to share a host with others of their rules, and have none yet."""
        vms = self.awaited()
        return companions((request_of(vm.spec) for vm in vms), self._vms.index.rules) if vms else {}

    def broken(self) -> list[tuple[str, Rule, str]]:
        """Return the enabled rules that VMs break now, with their clusters and a clause each."""
        found = [(cluster, rule, self.why_broken(cluster, rule)) for cluster, rule in self.all()]
        return [each for each in found if each[2]]

    def why_broken(self, cluster: str, rule: Rule) -> str:
        """Return a clause with VMs that break ``rule`` now; empty if it is kept, or disabled."""
        if not rule.enabled:
            return ""
        vms = self._vms.of_rule(cluster, rule.name)
        host_of = {vm.name: vm.host.name for vm in vms if vm.host is not None}
        return why_broken(rule, host_of, self._racks(cluster) if rule.spreads else None)

    def report_yielding(self, placed: Iterable[tuple[Vm, Host]]) -> None:
        """Emit an event for each "should" rule that yields to have VMs on the hosts that they were
        given, in this order.
        """
        rules = self._vms.index.rules
        yielding = [
            (vm, host, places)
            for vm, host in (placed if rules else ())
            if (places := [k for k in self.rules_of(vm.spec) if not rules[k].strength.strict])
        ]
        tenancy = self.tenancy(without=[vm for vm, _, _ in yielding]) if yielding else None
        if tenancy is None:
            return
        for vm, host, places in yielding:
            for rule in tenancy.broken(places, host.row):
                self.core.events.emit_about(
                    vm,
                    Severity.WARNING,
                    "vm.rule-yielded",
                    f"VM {vm.title} was placed on {host.name} despite {sentence(rule)}",
                    host=host,
                )
            tenancy.add(places, host.row)


def _stored(cluster: str, rule: Rule) -> bytes:
    return balancing.rule_to_message(rule, cluster).SerializeToString()
