"""Firewalls of hosts."""

from __future__ import annotations

import pytest

from fusion.networks.switching.config import Direction, FirewallRule
from fusion.networks.switching.host_firewall import firewall_violations, passes

IN, OUT = Direction.IN, Direction.OUT
#: Only the VRM manages this host, which does not migrate VMs to cna-3.
CLOSED = (
    FirewallRule(IN, ("management",), ("vrm",), allow=True),
    FirewallRule(IN, ("management",)),
    FirewallRule(OUT, ("migration",), ("cna-3",)),
)


@pytest.mark.parametrize(
    ("caller", "callee", "plane", "passed"),
    [
        ("vrm", "cna-1", "management", True),
        ("cna-2", "cna-1", "management", False),
        ("cna-1", "cna-2", "management", True),
        ("cna-1", "cna-3", "migration", False),
        ("cna-3", "cna-1", "migration", True),
        ("cna-1", "san-1", "storage", True),
    ],
)
def test_the_first_rule_that_fits_decides(caller, callee, plane, passed) -> None:
    assert passes({"cna-1": CLOSED}, caller, callee, plane) is passed


def test_a_wrong_rule_isolates_its_host() -> None:
    everything = {"cna-1": (FirewallRule(IN), FirewallRule(OUT))}
    for plane in ("management", "storage", "migration", "service"):
        for peer in ("vrm", "cna-2", "san-1"):
            assert not passes(everything, peer, "cna-1", plane)
            assert not passes(everything, "cna-1", peer, plane)
            assert passes(everything, peer, "cna-3", plane)


@pytest.mark.parametrize(
    ("rule", "field", "sentence"),
    [
        (FirewallRule(planes=("managment",)), "rules[0].planes", "did you mean management?"),
        (
            FirewallRule(peers=("cna-9",)),
            "rules[0].peers",
            "component 'cna-9' not found; did you mean",
        ),
        (
            FirewallRule(peers=("cnb-*",)),
            "rules[0].peers",
            "'cnb-*' doesn't match any component; change",
        ),
    ],
)
def test_a_mistake_has_its_place_and_a_remedy(rule, field, sentence) -> None:
    (fault,) = firewall_violations([rule], ["vrm", "cna-1", "cna-2"])
    assert fault.field == field
    assert sentence in fault.sentence
