"""Answers about capacity, compared with all ways to place the VMs of tiny clusters."""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations

import numpy as np
import pytest
from hypothesis import given

from fusion.policy.launch import empty
from fusion.policy.placement import PlacementRequest
from fusion.studies.capacity.fewest import FewestHosts
from fusion.studies.capacity.fit import fit
from fusion.studies.capacity.table import Vm, table
from tests.fusion.studies.capacity.tiny import CLUSTER, PERIODS, clusters, placements
from tests.fusion.studies.estates import GIB, host
from tests.support.examples import examples


def subsets(count):
    """Return all sets of hosts, the smallest first."""
    return [each for size in range(count + 1) for each in combinations(range(count), size)]


@examples(100)
@given(clusters())
def test_vms_fit_if_the_vrm_could_start_all_of_them(cluster):
    hosts, vms = cluster
    known = table(vms, hosts, CLUSTER)
    found = fit(known.units.at_launch, known.room)
    assert found.certain
    ways = list(placements(vms, hosts, range(len(hosts.names))))
    assert (found.host is not None) == bool(ways)
    if found.host is not None:
        host_of = {
            vm.request.vm: int(row)
            for member, row in zip(known.members, found.host, strict=True)
            for vm in member.vms
        }
        assert tuple(host_of[vm.request.vm] for vm in vms) in ways


def survives(vms, hosts, rows, kept, losses=1):
    """Return whether the VMs of any lost hosts can start on others, while the rest stay."""
    for lost in combinations(kept, losses):
        now = hosts.working_copy()
        now = replace(now, kept_back=None)
        others = [row for row in kept if row not in lost]
        staying = [(vm, row) for vm, row in zip(vms, rows, strict=True) if row not in lost]
        moving = [vm for vm, row in zip(vms, rows, strict=True) if row in lost]
        chosen = [vm for vm, _ in staying]
        fixed = tuple(row for _, row in staying)
        everywhere = placements([*chosen, *moving], now, others)
        if not any(each[: len(fixed)] == fixed for each in everywhere):
            return False
    return True


@examples(40)
@given(clusters(most_vms=4))
def test_the_fewest_hosts(cluster):
    hosts, vms = cluster
    known = table(vms, hosts, CLUSTER)
    search = FewestHosts(known.units, known.room)
    enough = search.enough()
    ways = {kept: list(placements(vms, hosts, kept)) for kept in subsets(len(hosts.names))}
    assert enough.hosts == next((len(kept) for kept in ways if ways[kept]), None)
    spare = next(
        (
            len(kept)
            for kept, found in ways.items()
            if any(survives(vms, hosts, rows, kept) for rows in found)
        ),
        None,
    )
    assert search.tolerating(1).hosts == spare


@examples(40)
@given(clusters(most_hosts=4, most_vms=3))
def test_two_hosts_may_fail_at_once(cluster):
    hosts, vms = cluster
    known = table(vms, hosts, CLUSTER)
    found = FewestHosts(known.units, known.room).tolerating(2)
    if found.host is not None:
        row_of = {
            vm.request.vm: int(row)
            for member, row in zip(known.members, found.host, strict=True)
            for vm in member.vms
        }
        rows = [row_of[vm.request.vm] for vm in vms]
        assert survives(vms, hosts, rows, found.kept.tolist(), losses=2)


def protected(memory_gib, **changed):
    request = PlacementRequest("ft", "c", 1, memory_gib * GIB, 1000.0, 0.0, **changed)
    return Vm(request, np.zeros(PERIODS), protected=True)


def cluster_of(*memory_gib):
    specs = [replace(host(8, 1000.0, gib), name=f"h-{gib}") for gib in memory_gib]
    return empty(specs, np.zeros(len(specs), dtype=np.bool_))


@pytest.mark.parametrize(
    ("hosts", "vms", "enough", "with_a_spare"),
    [
        ([8, 8, 8], [6], 2, 2),  # the VM runs on alone
        ([8, 8, 8], [6, 6], None, None),
        ([8, 8, 8], [4, 4], 2, 2),
        ([8, 4, 8], [6], 2, 2),
        ([8, 4, 4], [6], None, None),
        ([16, 16, 16], [1, 1, 1], 3, None),  # a host may have two of them or of their standbys
    ],
)
def test_protected_vms_need_two_hosts(hosts, vms, enough, with_a_spare):
    members = [
        replace(vm, request=replace(vm.request, vm=f"ft-{number}"))
        for number, vm in enumerate(map(protected, vms))
    ]
    known = table(members, cluster_of(*hosts), CLUSTER)
    search = FewestHosts(known.units, known.room)
    found = search.enough()
    assert (found.hosts, search.tolerating(1).hosts) == (enough, with_a_spare)


@pytest.mark.parametrize("sizes_gib", [[96, 128, 192], range(96, 192)], ids=["few", "many"])
def test_many_vms_are_packed_almost_perfectly(sizes_gib):
    """Needs that complement each other fill hosts of a few or of many sizes."""
    draw = np.random.default_rng(1)
    hosts = cluster_of(*draw.choice(sizes_gib, 40).tolist())
    vms = [
        Vm(
            PlacementRequest(f"vm-{number}", "c", 1, int(gib) * GIB, 1000.0, 0.0),
            np.array([busy, 250.0 - busy]),
        )
        for number, (gib, busy) in enumerate(
            zip(draw.choice([2, 4, 8], 600), draw.integers(50, 200, 600), strict=True)
        )
    ]
    known = table(vms, hosts, CLUSTER)
    search = FewestHosts(known.units, known.room)
    enough = search.enough()
    assert enough.hosts is not None
    assert enough.hosts <= enough.at_least + 1
    spare = search.tolerating(1).hosts
    assert spare is not None
    assert enough.hosts < spare <= enough.hosts + 3
