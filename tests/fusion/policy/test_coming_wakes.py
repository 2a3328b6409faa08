"""Hosts that VMs which wake soon leave to power management."""

from __future__ import annotations

import numpy as np
import pytest

from fusion.policy.coming_wakes import spare_hosts


@pytest.mark.parametrize(
    ("committed", "coming", "spare"), [(0, 0, 3), (5, 0, 2), (5, 15, 1), (5, 20, 0), (30, 30, 0)]
)
def test_the_others_have_room_for_all_vms(committed: int, coming: int, spare: int) -> None:
    assert spare_hosts(np.array([10, 20, 10]), committed, coming) == spare
