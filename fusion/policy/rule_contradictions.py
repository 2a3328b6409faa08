"""Search for "must" rules that no placement can satisfy together."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import reduce
from itertools import combinations

from fusion.base.name_index import NameIndex
from fusion.policy.rule_checks import Members
from fusion.policy.rules import demand, is_pattern, matching_places
from fusion.settings.balancing import Rule, RuleKind, Strength

#: VMs that a sentence names at most.
_NAMED = 3


@dataclass(frozen=True, slots=True)
class Contradiction:
    """Rules of which not all can hold, or one that cannot, and a sentence that names them."""

    rules: tuple[Rule, ...]
    sentence: str


@dataclass(frozen=True, slots=True)
class _Demand:
    """Hosts that ``rule`` leaves to ``vm``; without a rule, the VM is pinned."""

    vm: str
    hosts: frozenset[str]
    rule: Rule | None


def contradictions(rules: Sequence[Rule], members: Members) -> list[Contradiction]:
    """Return the contradictions among the enabled "must" rules of a cluster with ``members``.

    Patterns apply to the VMs that exist, and to others that may be created later: two patterns are
    compared as if there were VMs of their names.
    """
    first: dict[frozenset[str], Contradiction] = {}
    for found in _all(rules, members):
        first.setdefault(frozenset(rule.name for rule in found.rules), found)
    return list(first.values())


def _all(rules: Sequence[Rule], members: Members) -> Iterator[Contradiction]:
    strict = [rule for rule in rules if rule.enabled and rule.strength.strict]
    if not strict:
        return
    names = [*members.vms, *dict.fromkeys(each for rule in strict for each in _later(rule))]
    index = NameIndex(names)
    vms_of = {
        rule.name: [names[place] for place in matching_places(rule.vms, index)] for rule in strict
    }
    groups = _Groups([rule for rule in strict if rule.kind is RuleKind.TOGETHER], vms_of)
    apart = [rule for rule in strict if rule.kind is RuleKind.APART]
    united = {rule.name: list(_united(rule, vms_of[rule.name], groups)) for rule in apart}
    yield from (found for each in united.values() for found in each)
    demands = _demands(strict, vms_of, members)
    left: dict[str, frozenset[str]] = {}
    for group in groups.of(demands):
        of_group = [each for vm in group for each in demands.get(vm, ())]
        hosts = _common(of_group, members)
        left |= dict.fromkeys(group, hosts)
        if not hosts:
            yield _without_host(_least(of_group, members), groups, members)
    for rule in apart:
        if not united[rule.name]:
            yield from _crowded(rule, left, demands, groups, members)


def _later(rule: Rule) -> Iterator[str]:
    """Yield names of two VMs for each pattern of ``rule``, which stand for later ones."""
    for pattern in filter(is_pattern, rule.vms):
        yield pattern
        yield pattern.replace("*", "*~").replace("?", "~")


class _Groups:
    """VMs that ``rules`` keep together, directly or through others."""

    def __init__(self, rules: Sequence[Rule], vms_of: Mapping[str, Sequence[str]]) -> None:
        self._rules_of: dict[str, list[Rule]] = {}
        self._vms_of = vms_of
        for rule in rules:
            for vm in vms_of[rule.name]:
                self._rules_of.setdefault(vm, []).append(rule)
        self._group_of: dict[str, list[str]] = {}
        for vm in self._rules_of:
            if vm not in self._group_of:
                group = list(self._reached(vm))
                self._group_of |= dict.fromkeys(group, group)

    def _reached(self, vm: str) -> dict[str, tuple[str, Rule] | None]:
        """Return the VMs that share a host with ``vm``, each with the VM and the rule that lead to
        it on the shortest way.
        """
        found: dict[str, tuple[str, Rule] | None] = {vm: None}
        queue, used = deque([vm]), dict[str, None]()
        while queue:
            reached = queue.popleft()
            for rule in self._rules_of.get(reached, ()):
                if rule.name not in used:
                    used[rule.name] = None
                    for other in self._vms_of[rule.name]:
                        if other not in found:
                            found[other] = reached, rule
                            queue.append(other)
        return found

    def of_vm(self, vm: str) -> list[str]:
        return self._group_of.get(vm, [vm])

    def of(self, vms: Iterable[str]) -> list[list[str]]:
        """Return the groups of ``vms``, each once."""
        return list({id(group): group for group in map(self.of_vm, vms)}.values())

    def between(self, one: str, other: str) -> tuple[Rule, ...]:
        """Return the rules that keep two VMs together."""
        ways, rules = self._reached(one), dict[str, Rule]()
        step = ways.get(other)
        while step is not None:
            rules[step[1].name] = step[1]
            step = ways[step[0]]
        return tuple(rules.values())


def _united(rule: Rule, vms: Sequence[str], groups: _Groups) -> Iterator[Contradiction]:
    """Yield the first two VMs that ``rule`` keeps apart and others keep together."""
    first: dict[int, str] = {}
    for vm in vms:
        group = id(groups.of_vm(vm))
        if group in first and len(groups.of_vm(vm)) > 1:
            uniting = groups.between(first[group], vm)
            yield _contradiction(
                (rule, *uniting), f"{_shown(first[group])} and {_shown(vm)} cannot do both"
            )
            return
        first.setdefault(group, vm)


def _demands(
    rules: Sequence[Rule], vms_of: Mapping[str, Sequence[str]], members: Members
) -> dict[str, list[_Demand]]:
    """Return the demands on the hosts of each VM that has any."""
    all_hosts = frozenset(members.hosts)
    index = NameIndex(members.hosts)
    found = {
        vm: [_Demand(vm, frozenset([host]), None)]
        for vm, host in members.vms.items()
        if host in all_hosts
    }
    for rule in rules:
        if rule.kind is RuleKind.HOSTS:
            named = frozenset(index.names[place] for place in matching_places(rule.hosts, index))
            hosts = named if rule.strength is Strength.MUST else all_hosts - named
            for vm in vms_of[rule.name]:
                found.setdefault(vm, []).append(_Demand(vm, hosts, rule))
    return found


def _common(demands: Sequence[_Demand], members: Members) -> frozenset[str]:
    """Return the hosts that satisfy all ``demands``."""
    if not demands:
        return frozenset(members.hosts)
    return reduce(frozenset.intersection, (each.hosts for each in demands))


def _least(demands: list[_Demand], members: Members) -> list[_Demand]:
    """Return a few of ``demands`` that no host satisfies."""
    for pair in combinations(demands, 2):
        if not _common(pair, members):
            return list(pair)
    for each in list(demands):
        others = [other for other in demands if other is not each]
        if not _common(others, members):
            demands = others
    return demands


def _without_host(demands: Sequence[_Demand], groups: _Groups, members: Members) -> Contradiction:
    rules = [each.rule for each in demands if each.rule is not None]
    for each in demands[1:]:
        rules += groups.between(demands[0].vm, each.vm)
    pinned = [
        f"{each.vm} {'has local volumes on' if each.vm in members.local else 'is pinned to'} "
        f"{min(each.hosts)}"
        for each in demands
        if each.rule is None
    ]
    vms = dict.fromkeys(_shown(each.vm) for each in demands)
    return _contradiction(rules, "; ".join([*pinned, f"no host is left for {' and '.join(vms)}"]))


def _crowded(
    rule: Rule,
    left: Mapping[str, frozenset[str]],
    demands: Mapping[str, Sequence[_Demand]],
    groups: _Groups,
    members: Members,
) -> Iterator[Contradiction]:
    """Yield a contradiction if running VMs that ``rule`` names lack separate hosts, or racks."""
    vms = [vm for vm in dict.fromkeys(rule.vms) if not (is_pattern(vm) or vm in members.stopped)]
    place_of = members.racks if rule.spreads else {host: host for host in members.hosts}
    places = frozenset(place_of.values())
    possible = {
        vm: frozenset(place_of[host] for host in left[vm]) if vm in left else places for vm in vms
    }
    if not all(possible.values()) or _have_a_place_each(possible, len(places)):
        return
    of_hosts: list[Rule] = []
    for vm in vms:
        for each in (each for other in groups.of_vm(vm) for each in demands.get(other, ())):
            of_hosts += [*groups.between(vm, each.vm), *([each.rule] if each.rule else [])]
    count = len(frozenset().union(*possible.values()))
    if len(vms) > len(places):
        of_hosts, count = [], len(places)
    noun = rule.across.removesuffix("s")
    yield _contradiction(
        [rule, *of_hosts],
        f"{len(vms)} VMs each need their own {noun}, but the rules allow only {count}",
    )


def _have_a_place_each(possible: Mapping[str, frozenset[str]], count: int) -> bool:
    """Return whether all VMs can have different ones of ``count`` hosts or racks.

    VMs that can have any take those that are left. The others get theirs by augmenting paths
    (Berge, "Two theorems in graph theory", 1957).
    """
    if len(possible) > count:
        return False
    holder: dict[str, str] = {}  # of each host that is taken
    host_of: dict[str, str] = {}
    for vm in possible:
        if len(possible[vm]) == count:
            continue
        taker: dict[str, str] = {}  # of each host, if another VM gives it up
        queue, free = deque([vm]), ""
        while queue and not free:
            wanting = queue.popleft()
            for host in sorted(possible[wanting] - taker.keys()):
                taker[host] = wanting
                if host in holder:
                    queue.append(holder[host])
                else:
                    free = free or host
        if not free:
            return False
        while free:
            new = holder[free] = taker[free]
            host_of[new], free = free, host_of.get(new, "")
    return True


def _contradiction(rules: Sequence[Rule], sentence: str) -> Contradiction:
    named = tuple({rule.name: rule for rule in rules}.values())
    clauses = " and ".join(f"{rule.name!r} ({demand(rule)})" for rule in named)
    if len(named) > 1:
        text = f"rules {clauses} contradict each other: {sentence}; change or disable one of them"
    else:
        text = (
            f"rule {clauses} can't be satisfied: {sentence}; change it, or make it a 'should' rule"
        )
    return Contradiction(named, text)


def _shown(vm: str) -> str:
    """Return the name of a VM, or the pattern that it stands for."""
    return f"a VM {vm.replace('~', '')}" if is_pattern(vm) or "~" in vm else vm
