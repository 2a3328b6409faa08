"""Rules for the hosts of VMs, applied to a table of VMs by rule and host.

Every placement uses them through ``fusion.policy.placement``: starts, restarts, evacuations and
balancing. A "must" rule excludes hosts. A "should" rule only prefers others: where no host
satisfies it, it yields.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from fnmatch import fnmatchcase

import numpy as np

from fusion.arrays import Bools, Ints, some
from fusion.base.name_index import NameIndex
from fusion.base.names import format_names
from fusion.settings.balancing import Rule, RuleKind, Strength
from fusion.spec import HostSpec

#: Row of a VM that is on no host, or on none of a table.
NOWHERE = -1

#: VMs that a clause names at most.
_NAMED = 3


def _nobody() -> Ints:
    return np.zeros(0, dtype=np.int64)


@dataclass(frozen=True, slots=True)
class Tenancy:
    """Numbers of VMs of each rule on each host, ``count`` ``[R, H]``, and the ``rules``.

    ``named`` ``[R, H]`` are the hosts that each rule names; one that spreads VMs over racks names
    all of its cluster. ``rack`` ``[H]`` numbers the racks; without it, each host has its own.
    ``elsewhere`` ``[R]`` are numbers of VMs on hosts that the table leaves out, and
    ``elsewhere_by_rack`` ``[R, K]`` are the same numbers for each rack.
    """

    rules: tuple[Rule, ...]
    named: Bools
    count: Ints
    elsewhere: Ints = field(default_factory=_nobody)
    rack: Ints = field(default_factory=_nobody)
    elsewhere_by_rack: Ints = field(default_factory=_nobody)

    def __post_init__(self) -> None:
        if len(self.elsewhere) != len(self.rules):
            object.__setattr__(self, "elsewhere", np.zeros(len(self.rules), dtype=np.int64))
        if len(self.rack) != self.count.shape[1]:
            object.__setattr__(self, "rack", np.arange(self.count.shape[1]))
        if self.elsewhere_by_rack.ndim != 2:
            racks = int(self.rack.max(initial=-1)) + 1
            no_vms = np.zeros((len(self.rules), racks), dtype=np.int64)
            object.__setattr__(self, "elsewhere_by_rack", no_vms)

    @staticmethod
    def of(rules: Iterable[Rule], hosts: Sequence[str]) -> Tenancy:
        """Return the table of the enabled ``rules`` without any VM."""
        enabled = tuple(rule for rule in rules if rule.enabled)
        index = NameIndex(hosts)
        named = np.zeros((len(enabled), len(hosts)), dtype=np.bool_)
        for row, rule in enumerate(enabled):
            named[row] = rule.spreads
            named[row, matching_places(rule.hosts, index)] = True
        return Tenancy(enabled, named, np.zeros(named.shape, dtype=np.int64))

    def copy(self) -> Tenancy:
        return replace(self, count=self.count.copy(), elsewhere=self.elsewhere.copy())

    def read_only(self) -> Tenancy:
        """Return this table with read-only views of the numbers, which show later changes."""
        count, elsewhere = self.count.view(), self.elsewhere.view()
        count.flags.writeable = elsewhere.flags.writeable = False
        return replace(self, count=count, elsewhere=elsewhere)

    def of_hosts(self, rows: Sequence[int] | Ints) -> Tenancy:
        """Return the table with the hosts ``rows`` alone."""
        count = self.count[:, rows]
        elsewhere = self.elsewhere + self.count.sum(axis=1) - count.sum(axis=1)
        elsewhere_by_rack = self.elsewhere_by_rack
        if any(rule.spreads for rule in self.rules):
            left_out = np.ones(len(self.rack), dtype=np.bool_)
            left_out[rows] = False
            elsewhere_by_rack = elsewhere_by_rack.copy()
            np.add.at(elsewhere_by_rack.T, self.rack[left_out], self.count[:, left_out].T)
        return Tenancy(
            self.rules, self.named[:, rows], count, elsewhere, self.rack[rows], elsewhere_by_rack
        )

    def add(self, rules: Sequence[int], row: int, times: int = 1) -> None:
        """Count a VM with ``rules`` on the host ``row``, which is ``NOWHERE`` if the table does not
        have it; ``times=-1`` removes it.
        """
        if row == NOWHERE:
            self.elsewhere[list(rules)] += times
        else:
            self.count[list(rules), row] += times

    def in_use(self, rule: int) -> bool:
        """Return whether any VM of ``rule`` is on a host."""
        return bool(self.elsewhere[rule] or self.count[rule].any())

    def forbidden(self, rules: Sequence[int], own: int = NOWHERE) -> Bools:
        """Return the hosts ``[H]`` that a VM with ``rules`` must not have.

        ``own`` is the host that holds the VM, and counts it.
        """
        mask = np.zeros(self.count.shape[1], dtype=np.bool_)
        for rule in rules:
            if self.rules[rule].strength.strict:
                mask |= self._broken(rule, own)
        return mask

    def concessions(self, rules: Sequence[int], own: int = NOWHERE) -> Ints:
        """Return for each host ``[H]`` the number of "should" rules that the VM would break.

        One that spreads VMs over racks counts as often as its VMs are more there than in another
        rack.
        """
        number = np.zeros(self.count.shape[1], dtype=np.int64)
        for rule in rules:
            if self.rules[rule].strength.strict:
                continue
            spreads = self.rules[rule].spreads
            number += self._surplus(rule, own) if spreads else self._broken(rule, own)
        return number

    def broken(self, rules: Sequence[int], row: int, own: int = NOWHERE) -> list[Rule]:
        """Return the ``rules`` that a VM breaks on the host ``row``, "must" rules first."""
        broken = [self.rules[rule] for rule in rules if self._broken(rule, own)[row]]
        return sorted(broken, key=lambda rule: not rule.strength.strict)

    def _broken(self, rule: int, own: int) -> Bools:
        """Return the hosts ``[H]`` on which another VM of ``rule`` would break it."""
        broken: Bools
        match self.rules[rule].kind:
            case RuleKind.HOSTS:
                named = self.named[rule]
                wanted = self.rules[rule].strength in (Strength.MUST, Strength.SHOULD)
                broken = ~named if wanted else named
            case RuleKind.APART if not self.rules[rule].spreads:
                broken = self._others(rule, own) > 0
            case RuleKind.APART if self.rules[rule].strength.strict:
                broken = self._in_racks(rule, own)[self.rack] > 0
            case RuleKind.APART:
                broken = self._surplus(rule, own) > 0
            case RuleKind.TOGETHER:
                others = self._others(rule, own)
                broken = (others == 0) & bool(self.elsewhere[rule] or others.any())
        return broken

    def _others(self, rule: int, own: int) -> Ints:
        others: Ints = self.count[rule].copy()
        if own != NOWHERE:
            others[own] -= 1
        return others

    def _in_racks(self, rule: int, own: int) -> Ints:
        """Return the number of other VMs of ``rule`` in each rack ``[K]``."""
        others: Ints = self.elsewhere_by_rack[rule].copy()
        np.add.at(others, self.rack, self._others(rule, own))
        return others

    def _surplus(self, rule: int, own: int) -> Ints:
        """Return for each host ``[H]`` how many more of the other VMs of ``rule`` its rack has than
        the rack with the fewest, of those that the rule names.
        """
        others = self._in_racks(rule, own)
        surplus: Ints = others[self.rack]
        if some(self.named[rule]):
            surplus = np.maximum(surplus - surplus[self.named[rule]].min(), 0)
        return surplus

    def sharing(self, rule: int, hosts: Ints) -> Bools:
        """Return for each of the VMs on ``hosts`` whether it breaks ``rule``, which keeps them
        apart. They are all VMs of the rule.
        """
        if not self.rules[rule].spreads:
            shared: Bools = np.bincount(hosts)[hosts] > 1
            return shared
        racks = self.rack[hosts]
        elsewhere = self.elsewhere_by_rack[rule]
        number = np.bincount(racks, minlength=len(elsewhere)) + elsewhere
        least = 1
        if not self.rules[rule].strength.strict:  # as even as possible, with any number of VMs
            least += int(number[np.unique(self.rack[self.named[rule]])].min(initial=len(hosts)))
        crowded: Bools = number[racks] > least
        return crowded


class RuleIndex:
    """Enabled rules of all clusters in one sequence, and the VMs to which they apply."""

    def __init__(self, rules: Iterable[tuple[str, Rule]]) -> None:
        enabled = [(cluster, rule) for cluster, rule in rules if rule.enabled]
        self.rules = tuple(rule for _, rule in enabled)
        self._clusters = tuple(cluster for cluster, _ in enabled)
        self._place_of = {
            (cluster, rule.name): place for place, (cluster, rule) in enumerate(enabled)
        }
        self._by_name: dict[tuple[str, str], list[int]] = {}
        self._by_pattern: dict[str, list[tuple[int, str]]] = {}
        for place, (cluster, rule) in enumerate(enabled):
            for vms in dict.fromkeys(rule.vms):
                if is_pattern(vms):
                    self._by_pattern.setdefault(cluster, []).append((place, vms))
                else:
                    self._by_name.setdefault((cluster, vms), []).append(place)

    def tenancy(self, hosts: Sequence[HostSpec]) -> Tenancy:
        """Return the table of the rules for ``hosts``, without any VM."""
        empty = Tenancy.of(self.rules, [host.name for host in hosts])
        if not any(rule.spreads for rule in self.rules):
            return empty
        numbers = {rack: row for row, rack in enumerate(dict.fromkeys(each.rack for each in hosts))}
        racks = np.array([numbers[host.rack] for host in hosts], dtype=np.int64)
        named = empty.named.copy()
        for row, rule in enumerate(self.rules):
            if rule.spreads:
                named[row] = [host.cluster == self._clusters[row] for host in hosts]
        return Tenancy(empty.rules, named, empty.count, rack=racks)

    def place_of(self, cluster: str, name: str) -> int:
        """Return the place of the enabled rule ``name`` of ``cluster``."""
        return self._place_of[cluster, name]

    def of_vm(self, cluster: str, name: str) -> tuple[int, ...]:
        """Return the places of the rules that apply to VM ``name`` of ``cluster``, in order."""
        by_name = self._by_name.get((cluster, name), ())
        patterns = self._by_pattern.get(cluster, ())
        by_pattern = (place for place, pattern in patterns if fnmatchcase(name, pattern))
        return tuple(sorted({*by_name, *by_pattern}))

    def of_vms(self, cluster: str, names: Sequence[str]) -> dict[str, tuple[int, ...]]:
        """Return the places of the rules of each VM in ``names`` that has any."""
        found = {
            name: self._by_name[cluster, name] for name in names if (cluster, name) in self._by_name
        }
        index = NameIndex(names)
        for place, pattern in self._by_pattern.get(cluster, ()):
            for name in index.matching(pattern):
                found[name] = [*found.get(name, ()), place]
        return {name: tuple(sorted(set(places))) for name, places in found.items()}


def is_pattern(name: str) -> bool:
    """Return whether ``name`` has wildcards."""
    return any(sign in name for sign in "*?[")


def matches(patterns: Sequence[str], name: str) -> bool:
    """Return whether ``name`` is one of ``patterns``, which may have wildcards."""
    return any(name == pattern or fnmatchcase(name, pattern) for pattern in patterns)


def matching_places(patterns: Sequence[str], names: NameIndex) -> list[int]:
    """Return the places of the ``names`` for which ``matches`` holds, in rising order."""
    places: set[int] = set()
    for pattern in patterns:
        places.update(names.places_of(pattern), names.places_of_name(pattern))
    return sorted(places)


def rules_of(rules: Sequence[Rule], vm: str) -> tuple[int, ...]:
    """Return the places in ``rules`` of those that apply to ``vm``."""
    return tuple(place for place, rule in enumerate(rules) if matches(rule.vms, vm))


def sentence(rule: Rule) -> str:
    """Return ``rule`` with its name, as a clause for messages."""
    return f"rule {rule.name}: {demand(rule)}"


def demand(rule: Rule) -> str:
    """Return the demand of ``rule``: ``db-* must be on different hosts``."""
    place = {
        RuleKind.TOGETHER: "the same host",
        RuleKind.APART: f"different {rule.across}",
        RuleKind.HOSTS: ", ".join(rule.hosts),
    }[rule.kind]
    where = "in" if rule.spreads else "on"
    return f"{', '.join(rule.vms)} {rule.strength.replace('-', ' ')} be {where} {place}"


def why_broken(
    rule: Rule, host_of: Mapping[str, str], rack_of: Mapping[str, str] | None = None
) -> str:
    """Return a clause with VMs that break ``rule``, given the hosts of its VMs; empty without any.

    VMs that are on no host are left out of ``host_of``. ``rack_of`` has the hosts of the cluster.
    """
    if rule.spreads:
        return _why_uneven(rule, host_of, rack_of or {})
    by_host: dict[str, list[str]] = {}
    for vm, host in host_of.items():
        by_host.setdefault(host, []).append(vm)
    match rule.kind:
        case RuleKind.TOGETHER:
            found = [vms[0] for vms in by_host.values()] if len(by_host) > 1 else []
            return _placed(found, host_of)
        case RuleKind.APART:
            shared = next((vms for vms in by_host.values() if len(vms) > 1), [])
            return _placed(shared, host_of)
    wanted = rule.strength in (Strength.MUST, Strength.SHOULD)
    wrong = [vm for vm, host in host_of.items() if matches(rule.hosts, host) is not wanted]
    return _placed(wrong, host_of)


def _why_uneven(rule: Rule, host_of: Mapping[str, str], rack_of: Mapping[str, str]) -> str:
    """Return a clause about the rack that has too many VMs of ``rule``; empty if none has."""
    by_rack: dict[str, list[str]] = {rack: [] for rack in rack_of.values()}
    for vm, host in host_of.items():
        by_rack.setdefault(rack_of.get(host, host), []).append(vm)
    if not by_rack:
        return ""
    fullest = max(by_rack, key=lambda rack: len(by_rack[rack]))
    emptiest = min(by_rack, key=lambda rack: len(by_rack[rack]))
    least = 0 if rule.strength.strict else len(by_rack[emptiest])
    vms = by_rack[fullest]
    if len(vms) <= least + 1:
        return ""
    if len(vms) > _NAMED:
        return f"{len(vms)} of them are in {fullest}, and {len(by_rack[emptiest])} in {emptiest}"
    return f"{', '.join(vms[:-1])} and {vms[-1]} are in {fullest}"


def _placed(vms: Sequence[str], host_of: Mapping[str, str]) -> str:
    """Return the hosts of ``vms``, of many the first ones and their number."""
    return format_names([f"{vm} is on {host_of[vm]}" for vm in vms], _NAMED)
