"""Other VMs like those of an estate."""

from dataclasses import replace

import numpy as np
import pytest

from fusion.studies.draws import drawn, why_all_equal
from tests.fusion.studies.estates import estate, host, vm


def imported(vcpus, percents):
    """Return an estate in which each VM is a group of its own, with a memory of its own."""
    groups = [
        replace(vm(each, memory_gib=1 + place / 8), name=f"vm-{place}")
        for place, each in enumerate(vcpus)
    ]
    return estate([host(cores=8, memory_gib=64)], groups, [percents])


def test_vms_of_a_group_exchange_their_loads():
    small = estate([host()], [vm()] * 4 + [vm(vcpus=2)] * 4, [[10, 20, 30, 40, 50, 60, 70, 80]])
    loads = drawn(small, np.random.default_rng(1)).load.demand_mhz(0.0)
    assert set(loads[:4]) <= {100, 200, 300, 400}
    assert set(loads[4:]) <= {1000, 1200, 1400, 1600}
    assert why_all_equal(small) == ""


def test_imported_vms_of_one_size_exchange_their_loads():
    small = imported([2, 2, 4, 4, 2], [10, 20, 30, 40, 90])
    found = [drawn(small, np.random.default_rng(seed)).load.demand_mhz(0.0) for seed in range(20)]
    assert {value for loads in found for value in loads[[0, 1, 4]]} == {200, 400, 1800}
    assert {value for loads in found for value in loads[[2, 3]]} == {1200, 1600}
    assert why_all_equal(small) == ""


@pytest.mark.parametrize(
    ("vcpus", "percents", "why"),
    [
        ([1, 2, 4], [10, 20, 30], "no two VMs in a cluster have the same number of vCPUs"),
        ([1, 1, 4], [10, 10, 30], "VMs of the same size have the same load"),
    ],
)
def test_vms_that_could_not_differ(vcpus, percents, why):
    small = imported(vcpus, percents)
    which = np.array([percents.index(each) for each in percents])
    ((rows, part),) = small.load.parts
    small.load.parts = ((rows, part._replace(column=which)),)
    assert why_all_equal(small) == why
