"""Rules of host firewalls as text: ``refuse migration from cna-03``."""

from __future__ import annotations

from cluster.api.operations.arguments import words
from cluster.api.operations.security_rules import ACTIONS, DIRECTIONS
from cluster.rpc.v1 import network_pb2 as pb
from fusion.errors import InvalidInput

_EXAMPLE = "for example, 'refuse migration from cna-03'"


def parse_rule(text: str) -> pb.Firewall.Rule:
    """Return the rule in ``text``. Raises ``InvalidInput``.

    The words are an action, planes with commas between them, and peers after ``from`` or ``to``.
    Without planes it is for all of them, and ``any`` stands for all peers.
    """
    parts = text.replace(", ", ",").split()
    if len(parts) not in (3, 4) or parts[-2].lower() not in DIRECTIONS:
        raise InvalidInput(f"RULE: {text!r} has no peer after 'from' or 'to'; {_EXAMPLE}")
    action, *planes, direction, peers = parts
    if action.lower() not in ACTIONS:
        raise InvalidInput(f"RULE: {action!r} is neither allow nor refuse; {_EXAMPLE}")
    return pb.Firewall.Rule(
        direction=DIRECTIONS[direction.lower()],
        planes=words(planes[0].lower(), "RULE") if planes else [],
        peers=[] if peers.lower() == "any" else words(peers, "RULE"),
        allow=action.lower() == "allow",
    )


def rule_text(rule: pb.Firewall.Rule) -> str:
    """Return ``rule`` as ``parse_rule`` reads it."""
    parts = ["allow" if rule.allow else "refuse", ",".join(rule.planes)]
    parts += ["to" if rule.direction == "out" else "from", ",".join(rule.peers) or "any"]
    return " ".join(filter(None, parts))
