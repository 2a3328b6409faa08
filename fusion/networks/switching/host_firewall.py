"""Firewalls of hosts: rules for connections with other parties, by plane (white paper 3.7.4)."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

from fusion.base.violation import Violation
from fusion.chaos.faults.parameters import PLANES
from fusion.networks.checks import unknown
from fusion.networks.switching.config import Direction, FirewallRule
from fusion.policy.rules import is_pattern, matches


def refusal(
    rules: Iterable[FirewallRule], direction: Direction, plane: str, peer: str
) -> FirewallRule | None:
    """Return the rule that refuses a connection, ``None`` if it passes.

    The first rule that fits decides. Connections that no rule fits pass, and so do the answers to
    all that passed.
    """
    rule = next((rule for rule in rules if _fits(rule, direction, plane, peer)), None)
    return None if rule is None or rule.allow else rule


def _fits(rule: FirewallRule, direction: Direction, plane: str, peer: str) -> bool:
    return (
        direction is rule.direction
        and (not rule.planes or plane in rule.planes)
        and (not rule.peers or matches(rule.peers, peer))
    )


def passes(
    firewalls: Mapping[str, Sequence[FirewallRule]], caller: str, callee: str, plane: str
) -> bool:
    """Return whether the firewalls of both parties let ``caller`` connect to ``callee``."""
    return (
        refusal(firewalls.get(caller, ()), Direction.OUT, plane, callee) is None
        and refusal(firewalls.get(callee, ()), Direction.IN, plane, caller) is None
    )


def firewall_violations(
    rules: Sequence[FirewallRule], parties: Collection[str]
) -> Iterator[Violation]:
    """Yield the mistakes in the rules of a host, given the names of all other ``parties``."""
    for index, rule in enumerate(rules):
        for plane in rule.planes:
            if plane not in PLANES:
                yield unknown(f"rules[{index}].planes", "plane", plane, PLANES)
        for peer in rule.peers:
            if not is_pattern(peer) and peer not in parties:
                yield unknown(f"rules[{index}].peers", "component", peer, parties)
            elif not any(matches((peer,), name) for name in parties):
                sentence = f"{peer!r} doesn't match any component; change the pattern"
                yield Violation(f"rules[{index}].peers", sentence)
