"""Failure domains and VMs that a group needs."""

import pytest

from cluster.tools.remedies.spreading import Spread, more_members
from fusion.settings.services import GroupKind, ServiceGroup


def group(kind, size, least):
    return ServiceGroup(kind, "vm-*", tuple(f"vm-{it}" for it in range(size)), least)


@pytest.mark.parametrize("size", range(2, 8))
def test_the_missing_domains_are_the_fewest_that_survive(size):
    for least in range(1, size):
        members = group(GroupKind.AT_LEAST, size, least)
        needed = 1 + Spread(members, True, 1, 1).missing_domains
        for domains in range(1, 9):
            spread = Spread(members, True, domains, domains)
            survives = size - spread.most_lost >= least
            assert survives == (domains >= needed) == (not spread.advice())


@pytest.mark.parametrize(
    ("least", "is_of_racks", "domains", "advice"),
    [
        (3, True, 2, "add a third failure domain and spread the VMs across 3 racks"),
        (3, False, 3, "add a fourth failure domain and spread the VMs across 4 hosts"),
        (4, True, 2, "add 3 failure domains and spread the VMs across 5 racks"),
    ],
)
def test_advice_counts_the_domains_that_are_out_of_use(least, is_of_racks, domains, advice):
    assert Spread(group(GroupKind.AT_LEAST, 5, least), is_of_racks, domains, 2).advice() == advice


def test_a_majority_grows_with_its_group():
    assert more_members(group(GroupKind.MAJORITY, 3, 2), 2).startswith("add 2 VMs ")
    assert more_members(group(GroupKind.AT_LEAST, 3, 2), 2).startswith("add a VM ")
