"""Invariant: "must" rules for the hosts of VMs hold when no operation is running.

The invariant reads the records of the VRM in two forms. ``scene.facts`` has them as objects, with
rules, names and settings. ``scene.known`` has a snapshot of them as arrays, which are quick enough
to check after every change. Arrays marked ``[H]`` have one entry for each host, by its row.
"""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, replace
from typing import NamedTuple

import numpy as np

from cluster.roles.vrm.api.inspection import VmFact, VrmInspection
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.scene import NOWHERE
from fusion.arrays import Bools, Ints, some
from fusion.policy.balancing.estimates import automation_of
from fusion.policy.rules import Tenancy, rules_of, sentence, why_broken
from fusion.settings.balancing import Automation, Rule, RuleKind
from fusion.spec import ClusterSpec
from fusion.vms.states import vm_id

#: Plans until a cluster that is balanced has repaired its rules: the first may be interrupted.
PLANS = 2


@dataclass(slots=True)
class _WatchedRule:
    """An enabled "must" rule with its VMs, in the form in which it is checked.

    A rule that keeps VMs apart allows one of them in each *failure domain*. That is a rack if the
    rule ``spreads``, and otherwise a host.

    ``enforced`` is whether a breach counts as a violation. It is true from the start for the rules
    that the datacenter was launched with. For a later rule, and for one of a saved state, it
    becomes true once that rule holds.
    A breach that ``check`` finds clears it until the rule holds again, so it is reported only once.
    """

    cluster: str
    rule: Rule
    vm_numbers: Ints
    allowed_hosts: Bools  # [H]
    domain_of_host: Ints  # [H]
    enforced: bool = False


class _CacheKey(NamedTuple):
    """Values whose change means that the rules, their VMs or the hosts have to be read again."""

    facts: VrmInspection  # another object for each run of the VRM
    rules_revision: int
    vm_count: int
    hosts: object


class MustRules(Invariant):
    """No VM is given a host that a "must" rule excludes.

    Rules that keep VMs apart, or on certain hosts, hold at any time. Rules that keep VMs together
    hold once no task is under way. VMs may break a rule that was added later, or that they broke
    in a saved state, until balancing has moved them.
    """

    name = "mandatory placement rules hold"

    def __init__(self) -> None:
        self._watched: list[_WatchedRule] = []
        self._cache_key: _CacheKey | None = None  # for which ``_watched`` was built
        #: Whether the rules of the launch have been read. Any further rule is an operator's.
        self._has_read_initial_rules = False
        #: Settings of each cluster with rules, and the instant at which they were first seen.
        self._settings: dict[str, tuple[ClusterSpec, float]] = {}

    def check(self, scene: Scene, report: Report) -> None:
        facts = scene.facts
        snapshot = scene.known
        if facts is None or snapshot is None:
            return
        if not (self._watched or facts.rules):
            self._has_read_initial_rules = True
            return
        self._note_settings(scene, facts)
        cache_key = _CacheKey(
            facts=facts,
            rules_revision=facts.rules_revision,
            vm_count=int(np.count_nonzero(snapshot.vm_state)),  # 0 is the state of unused numbers
            hosts=scene.hosts,
        )
        if cache_key != self._cache_key:
            self._watched = self._read_rules(scene, facts)
            self._cache_key = cache_key
            self._has_read_initial_rules = True
        elif not scene.known_vms_changed:
            return
        for watched in self._watched:
            host_rows = snapshot.vm_host_row[watched.vm_numbers]
            host_rows = host_rows[host_rows != NOWHERE]
            if watched.rule.kind is RuleKind.APART:
                vms_per_domain = np.bincount(watched.domain_of_host[host_rows], minlength=1)
                is_broken = some(vms_per_domain > 1)
            elif watched.rule.kind is RuleKind.HOSTS:
                is_broken = not watched.allowed_hosts[host_rows].all()
            else:
                # VMs that belong together migrate one after the other, so only ``finish`` reports.
                watched.enforced = watched.enforced or len(np.unique(host_rows)) <= 1
                continue
            if is_broken and watched.enforced:
                _report(scene, facts, watched, report)
            watched.enforced = not is_broken

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)
        facts = scene.facts
        if facts is None or not self._watched or not all(task.ended for task in facts.tasks()):
            return
        for watched in self._watched:
            _, settings_since_s = self._settings[watched.cluster]
            if watched.enforced:
                vm_numbers = watched.vm_numbers
            else:
                vm_numbers = _due_for_repair(scene, facts, watched, settings_since_s)
            _report(scene, facts, replace(watched, vm_numbers=vm_numbers), report)

    def _note_settings(self, scene: Scene, facts: VrmInspection) -> None:
        """Record since when each cluster with rules has had its present settings."""
        for name in dict.fromkeys(name for name, _ in facts.rules):
            cluster = facts.cluster(name)
            before, since_s = self._settings.get(name, (None, 0.0))
            if cluster is not before:
                self._settings[name] = cluster, since_s if cluster == before else scene.now_s

    def _read_rules(self, scene: Scene, facts: VrmInspection) -> list[_WatchedRule]:
        """Return the enabled "must" rules with their VMs. Earlier ones keep their ``enforced``."""
        was_enforced = {(each.cluster, each.rule): each.enforced for each in self._watched}
        is_launch = not (self._has_read_initial_rules or scene.world.resumed)
        vms = facts.vms()
        host_rows = np.arange(len(scene.names))
        _, rack_of_host = np.unique([host.rack for host in scene.hosts], return_inverse=True)
        return [
            _WatchedRule(
                cluster=cluster,
                rule=rule,
                vm_numbers=_vms_of(rule, cluster, vms),
                allowed_hosts=_allowed_hosts(rule, scene.names),
                domain_of_host=rack_of_host if rule.spreads else host_rows,
                enforced=was_enforced.get((cluster, rule), is_launch),
            )
            for cluster, rule in facts.rules
            if rule.enabled and rule.strength.strict
        ]


def _vms_of(rule: Rule, cluster: str, vms: Sequence[VmFact]) -> Ints:
    """Return the numbers of the VMs of ``cluster`` to which ``rule`` applies."""
    in_cluster = (vm for vm in vms if vm.spec.cluster == cluster)
    numbers = [vm.number for vm in in_cluster if rules_of([rule], vm.spec.name)]
    return np.array(numbers, dtype=np.int64)


def _allowed_hosts(rule: Rule, host_names: Sequence[str]) -> Bools:
    """Return the hosts ``[H]`` that ``rule`` allows while none of its VMs is placed."""
    tenancy = Tenancy.of([rule], host_names)
    rule_index = 0  # the tenancy has no other rule
    return ~tenancy.forbidden(rules=[rule_index])


def _due_for_repair(
    scene: Scene, facts: VrmInspection, watched: _WatchedRule, settings_since_s: float
) -> Ints:
    """Return the VMs of a rule that balancing should have moved by now, without an operator.

    For a rule across racks these are all of its VMs, or none if any of them is not automatic.
    """
    no_vms = watched.vm_numbers[:0]
    cluster = facts.cluster(watched.cluster)
    undisturbed_s = scene.now_s - max(scene.calm_since_s, settings_since_s)
    if not cluster.drs or undisturbed_s < PLANS * cluster.balancing.interval_s:
        return no_vms
    specs = (facts.configuration(vm)[0] for vm in watched.vm_numbers.tolist())
    automation = (automation_of(cluster, spec.name) if spec else None for spec in specs)
    is_automatic = np.array([it is Automation.AUTOMATIC for it in automation], dtype=bool)
    if watched.rule.spreads and not is_automatic.all():
        return no_vms
    automatic_vms: Ints = watched.vm_numbers[is_automatic]
    return automatic_vms


def _report(scene: Scene, facts: VrmInspection, watched: _WatchedRule, report: Report) -> None:
    """Report the VMs that break a rule, if there are any."""
    records = {vm: facts.configuration(vm) for vm in watched.vm_numbers.tolist()}
    placed = {vm: (spec.name, host) for vm, (spec, host) in records.items() if spec and host}
    racks = {host.name: host.rack for host in scene.hosts if host.cluster == watched.cluster}
    clause = why_broken(watched.rule, host_of=dict(placed.values()), rack_of=racks)
    if clause:
        report(*map(vm_id, placed), text=f"{sentence(watched.rule)}, and {clause}")
