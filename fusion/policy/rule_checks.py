"""Checks of rules for the hosts of VMs: mistakes in one rule, given the hosts and VMs."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping, Sequence
from dataclasses import dataclass, field

from fusion.base.names import closest
from fusion.base.violation import Violation
from fusion.policy.rules import is_pattern, matches
from fusion.settings.balancing import Across, Rule, RuleKind, Strength

#: Longest name of a rule, as in FusionCompute.
MOST_CHARACTERS = 255


@dataclass(frozen=True, slots=True)
class Members:
    """Hosts and VMs of the cluster ``name``. VMs have the host to which they are pinned, or an
    empty string. ``elsewhere`` has the clusters of all other hosts and VMs, ``racks`` the racks of
    the hosts. The VMs in ``local`` are bound by their volumes, and ``stopped`` ones need no host.
    """

    name: str
    hosts: Sequence[str]
    vms: Mapping[str, str]
    elsewhere: Mapping[str, str] = field(default_factory=dict)
    racks: Mapping[str, str] = field(default_factory=dict)
    local: Collection[str] = ()
    stopped: Collection[str] = ()

    def not_a_host(self, written: str) -> str:
        """Return a sentence if ``written`` matches no host; empty if it does."""
        return self._not_one("host", written, self.hosts)

    def not_a_vm(self, written: str) -> str:
        """Return a sentence if ``written`` is the name of no VM; patterns match later VMs too."""
        return "" if is_pattern(written) else self._not_one("VM", written, self.vms)

    def _not_one(self, noun: str, written: str, names: Collection[str]) -> str:
        if written in names:
            return ""
        if is_pattern(written):
            if any(matches((written,), name) for name in names):
                return ""
            return (
                f"{written!r} doesn't match any {noun} in cluster {self.name}; change the pattern"
            )
        if written in self.elsewhere:
            return (
                f"{noun} {written} is in cluster {self.elsewhere[written]}, not {self.name}; "
                f"specify a {noun} in {self.name}"
            )
        close = closest(written, names)
        hint = f"did you mean {close}?" if close else f"specify one of its {noun}s"
        return f"{noun} {written!r} not found in cluster {self.name}; {hint}"


def rule_violations(rule: Rule, members: Members) -> Iterator[Violation]:
    """Yield all mistakes in ``rule`` for a cluster with ``members``, without those that involve
    other rules.
    """
    yield from _name_violations(rule.name)
    yield from _form_violations(rule)
    for place, vm in enumerate(rule.vms):
        sentence = members.not_a_vm(vm)
        if sentence:
            yield Violation(f"vms[{place}]", sentence)
    if rule.spreads and len(racks := set(members.racks.values())) == 1:
        yield Violation(
            "across",
            f"all hosts in cluster {members.name} are in {min(racks)}; assign them to racks, or "
            f"use {Across.HOSTS}",
        )
    if rule.kind is not RuleKind.HOSTS:
        return
    unknown = False
    for place, host in enumerate(rule.hosts):
        sentence = members.not_a_host(host)
        if sentence:
            unknown = True
            yield Violation(f"hosts[{place}]", sentence)
    barred = rule.hosts if rule.strength is Strength.MUST_NOT and not unknown else ()
    if barred and all(matches(barred, host) for host in members.hosts):
        yield Violation(
            "hosts",
            f"this excludes every host in cluster {members.name}; leave at least one for the VMs",
        )


def _name_violations(name: str) -> Iterator[Violation]:
    if not name.strip() or len(name) > MOST_CHARACTERS or ":" in name or not name.isprintable():
        shown = f"{name[:40]!r}{'…' if len(name) > 40 else ''}"
        yield Violation(
            "name",
            f"{shown} is not a valid name; use 1 to {MOST_CHARACTERS} printable characters "
            "without a colon",
        )


def _form_violations(rule: Rule) -> Iterator[Violation]:
    """Yield what does not suit the kind of ``rule``."""
    if rule.spreads and rule.kind is not RuleKind.APART:
        yield Violation(
            "across", f"{rule.across} only applies to {RuleKind.APART} rules; remove it"
        )
    if not rule.vms:
        yield Violation("vms", "missing; specify VM names, or a pattern such as db-*")
    if rule.kind is RuleKind.HOSTS:
        if not rule.hosts:
            yield Violation("hosts", "missing; specify host names, or a pattern such as cna-0*")
        return
    if rule.hosts:
        yield Violation(
            "hosts",
            f"a {rule.kind} rule doesn't accept hosts; remove them, or use {RuleKind.HOSTS}",
        )
    if rule.strength in (Strength.MUST_NOT, Strength.SHOULD_NOT):
        opposite = {RuleKind.TOGETHER: RuleKind.APART, RuleKind.APART: RuleKind.TOGETHER}
        plain = rule.strength.removesuffix("-not")
        yield Violation(
            "strength",
            f"{rule.strength} only applies to {RuleKind.HOSTS} rules; use {plain}, or change the "
            f"kind to {opposite[rule.kind]}",
        )
    if len(set(rule.vms)) == 1 and not is_pattern(rule.vms[0]):
        yield Violation(
            "vms", f"a {rule.kind} rule needs more VMs than just {rule.vms[0]}; add another VM"
        )
