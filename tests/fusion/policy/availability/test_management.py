"""The active one among the VMs of a VRM."""

import pytest

from fusion.policy.availability.management import ActiveVm, next_active, why_down
from fusion.spec import Manager

MANAGER = Manager(vms=("a", "b"), takeover_s=120.0)


@pytest.mark.parametrize(
    ("before", "working", "now_s", "after"),
    [
        pytest.param((0, None), [True, False], 10, (0, None), id="standby lost"),
        pytest.param((0, None), [False, True], 10, (0, 10), id="active lost"),
        pytest.param((0, 10), [False, True], 129.9, (0, 10), id="takeover lasts"),
        pytest.param((0, 10), [False, True], 130, (1, None), id="taken over"),
        pytest.param((0, 10), [True, True], 20, (0, None), id="early return"),
        pytest.param((0, 10), [False, False], 500, (0, 10), id="both lost"),
        pytest.param((1, None), [True, True], 500, (1, None), id="no failback"),
        pytest.param((1, None), [True, False], 500, (1, 500), id="second loss"),
    ],
)
def test_another_vm_is_active_after_the_takeover(before, working, now_s, after):
    active = next_active(MANAGER, ActiveVm(*before), working, now_s)
    assert active == after
    assert bool(why_down(MANAGER, active, working)) == (active.lost_s is not None)
