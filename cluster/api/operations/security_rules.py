"""Security rules as text: ``allow tcp 80 from 10.0.0.0/8``."""

from __future__ import annotations

import re

from cluster.rpc.v1 import network_pb2 as pb
from fusion.base.names import closest
from fusion.errors import InvalidInput

ACTIONS, _PROTOCOLS = ("allow", "refuse"), ("tcp", "udp", "icmp")
#: Words before a peer, with the direction that they stand for.
DIRECTIONS = {"from": "in", "to": "out"}
_ADDRESS = re.compile(r"[0-9]+(?:\.[0-9]+){3}", re.ASCII)
_PORTS = re.compile(r"[0-9]+(-[0-9]+)?", re.ASCII)

_EXAMPLE = "for example, 'allow tcp 80 from 10.0.0.0/8'"


def parse_rule(text: str) -> pb.SecurityRule:
    """Return the rule in ``text``. Raises ``InvalidInput``.

    The words are an action, a protocol, ports, and a peer after ``from`` or ``to``; all but the
    last may be missing. ``any`` stands for all peers.
    """
    rule = pb.SecurityRule()
    words = text.split()
    words[:-1] = map(str.lower, words[:-1])  # names of groups keep their case
    if len(words) < 2 or words[-2] not in DIRECTIONS:
        raise InvalidInput(f"--rule: {text!r} does not end with a peer; {_EXAMPLE}")
    *words, direction, peer = words
    rule.direction = DIRECTIONS[direction]
    if "/" in peer or _ADDRESS.fullmatch(peer):
        rule.peer_network = peer if "/" in peer else f"{peer}/32"
    elif peer.lower() != "any":
        rule.peer_group = peer
    if words and words[0] in ACTIONS:
        rule.refuse = words.pop(0) == "refuse"
    if words and words[0] in _PROTOCOLS:
        rule.protocol = words.pop(0)
    if words and _PORTS.fullmatch(words[0]):
        rule.ports = words.pop(0)
    if words:
        close = closest(words[0], (*ACTIONS, *_PROTOCOLS))
        hint = f"did you mean {close}?" if close else _EXAMPLE
        raise InvalidInput(f"--rule: unrecognised word {words[0]!r} in {text!r}; {hint}")
    return rule


def rule_text(rule: pb.SecurityRule) -> str:
    """Return ``rule`` as ``parse_rule`` reads it."""
    words = ["refuse" if rule.refuse else "allow", rule.protocol, rule.ports]
    words += ["to" if rule.direction == "out" else "from"]
    words += [rule.peer_group or rule.peer_network or "any"]
    return " ".join(filter(None, words))
