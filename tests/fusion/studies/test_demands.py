"""Periods in which the processors of hosts must suffice."""

import numpy as np
import pytest

from fusion.studies.demands import LEAST_PERIODS, demand_of, demands, periods
from fusion.studies.load import Load, Samples
from tests.fusion.studies.estates import HOUR_S, estate, host, vm

DAY_S = 24 * HOUR_S


@pytest.mark.parametrize("days", [1, 7, 92])
def test_a_peak_of_half_an_hour_counts_in_full_however_long_the_loads_are(days):
    percents = np.full((48 * days, 1), 10, np.uint8)
    percents[-5] = 90
    load = Load(np.array([1000.0]), [(np.arange(1), Samples(percents, HOUR_S / 2, np.arange(1)))])
    found = demands(estate([host()], [vm()], [[0]], load=load), days * DAY_S)["vm-1"]
    assert len(found) == 48 * days
    assert found.max() == pytest.approx(900)
    assert found.argmax() == 48 * days - 5


def test_short_studies_have_shorter_periods_and_very_long_ones_end_earlier():
    assert periods(HOUR_S) == periods(DAY_S) == LEAST_PERIODS
    assert periods(DAY_S + 1) == LEAST_PERIODS + 1
    assert periods(3650 * DAY_S) == 48 * 62
    assert periods(3650 * DAY_S, loads_s=500 * DAY_S) == 48 * 366
    small = estate([host()], [vm()], [[10], [30]])
    assert demand_of(small, np.arange(1), 2 * HOUR_S)[0].tolist() == [100.0] * 24 + [300.0] * 24


def test_vms_demand_nothing_before_they_start_and_after_they_end():
    short = estate(
        [host()],
        [vm()],
        [[50]],
        vm_starts_s=np.array([1.25 * HOUR_S]),
        vm_ends_s=np.array([2 * HOUR_S]),
    )
    found = demand_of(short, np.arange(1), DAY_S)[0]
    assert found[:5].tolist() == [0, 0, 250, 500, 0]
