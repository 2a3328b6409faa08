"""Limits of planners, compared with all ways to place the VMs of tiny clusters."""

from __future__ import annotations

from itertools import combinations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.studies.capacity.fewest import FewestHosts
from fusion.studies.capacity.limits import VCPUS_PER_CORE, HostLimits, Limits
from fusion.studies.capacity.table import table
from tests.fusion.studies.capacity.tiny import CLUSTER, clusters, placements
from tests.fusion.studies.estates import host
from tests.support.examples import examples


def observed(rows, vms, hosts, limits):
    """Return whether each host keeps the limits with the VMs on ``rows``."""
    for row in set(rows):
        there = [vm for vm, on in zip(vms, rows, strict=True) if on == row]
        if (
            sum(vm.request.memory_bytes for vm in there) > limits.memory * hosts.memory_bytes[row]
            or sum(vm.request.vcpus for vm in there) > limits.vcpus[row]
            or (sum(vm.demand_mhz for vm in there) > limits.processors * hosts.cpu_mhz[row]).any()
        ):
            return False
    return True


@examples(60)
@given(clusters(), st.sampled_from([1.0, 0.8, 0.5]), st.sampled_from([1.0, 0.5]), st.data())
def test_vms_fit_if_a_way_to_start_them_keeps_the_limits(cluster, memory, processors, data):
    hosts, vms = cluster
    vcpus = hosts.cores * data.draw(st.sampled_from([0.5, 1.0, 4.0]))
    limits = HostLimits(memory, processors, vcpus)
    known = table(vms, hosts, CLUSTER, limits)
    ways = (
        len(kept)
        for size in range(len(hosts.names) + 1)
        for kept in combinations(range(len(hosts.names)), size)
        for rows in placements(vms, hosts, kept)
        if observed(rows, vms, hosts, limits)
    )
    assert FewestHosts(known.units, known.room).enough().hosts == next(ways, None)


def test_threads_are_no_cores():
    limits = Limits(vcpus_per_core=1.15).of([host(20, 2000.0, 64)])
    assert limits.vcpus == pytest.approx(np.array([23.0]))
    assert limits.vcpus[0] >= 23
    assert limits.resources == [VCPUS_PER_CORE]
