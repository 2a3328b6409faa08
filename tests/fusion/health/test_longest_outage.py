"""The longest outage of a VM, which summaries give as the time within which it returned."""

import pytest

from fusion.health.vm_fates.downtime import VmDowntime
from fusion.health.vm_fates.finding import fates_at


@pytest.mark.parametrize(("gap_s", "longest_s"), [(0.001, 40.0), (0.09, 40.0), (0.11, 28.0)])
def test_a_moment_of_work_before_the_restart_is_no_return(gap_s, longest_s):
    downtime = VmDowntime("db", stalls=((10.0, 38.0),), restarts=((38.0 + gap_s, 50.0),))
    [fate] = fates_at(60.0, [downtime], [])
    assert fate.longest_s == longest_s
