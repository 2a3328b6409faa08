"""The order in which hosts are tried for a standby."""

import numpy as np

from fusion.availability.fault_tolerance.best_hosts import avoided_hosts

NEAR, APART, CROWDED, LEAST = ({"a"}, {"b"}, {"c"}, {"d"})
ORDER = ["abcd", "bcd", "cd", "abd", "bd", "d"]


def test_crowded_hosts_are_worst_then_those_of_partners_then_near_ones() -> None:
    near, apart, crowded, least = map(frozenset, (NEAR, APART, CROWDED, LEAST))
    found = avoided_hosts(near=near, apart=apart, crowded=crowded, least=least)
    assert ["".join(sorted(each)) for each in found] == ORDER


def test_masks_have_the_order_of_names() -> None:
    near, apart, crowded, least = np.eye(4, dtype=np.bool_)
    found = avoided_hosts(near=near, apart=apart, crowded=crowded, least=least)
    assert ["".join(np.array(list("abcd"))[each]) for each in found] == ORDER
