"""Tiny clusters, and all ways to place their VMs by the conditions of the VRM."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import product

import numpy as np
from hypothesis import strategies as st

from fusion.policy.launch import empty
from fusion.policy.placement import PlacementRequest, possible
from fusion.policy.rules import RuleIndex
from fusion.policy.snapshot import HostsSnapshot
from fusion.settings.balancing import Across, Rule, RuleKind, Strength
from fusion.spec import ClusterSpec
from fusion.studies.capacity.table import Vm
from tests.fusion.studies.estates import GIB, host

CLUSTER = ClusterSpec("c", protected_vms_per_host=2, protected_vcpus_per_host=4)

PERIODS = 2

sizes = st.tuples(st.sampled_from([1, 2, 4]), st.sampled_from([2, 4, 6, 8]), st.integers(1, 2))


@st.composite
def rules(draw: st.DrawFn) -> list[Rule]:
    kinds = [
        Rule("apart", RuleKind.APART, ("vm-[012]",)),
        Rule("racks", RuleKind.APART, ("vm-[12]",), across=Across.RACKS),
        Rule("together", RuleKind.TOGETHER, ("vm-[34]",)),
        Rule("hosts", RuleKind.HOSTS, ("vm-[23]",), ("h-[12]",)),
        Rule("others", RuleKind.HOSTS, ("vm-1",), ("h-1",), Strength.MUST_NOT),
        Rule("if-possible", RuleKind.APART, ("vm-*",), strength=Strength.SHOULD),
    ]
    return draw(st.lists(st.sampled_from(kinds), unique=True, max_size=3))


@st.composite
def clusters(draw: st.DrawFn, most_hosts: int = 3, most_vms: int = 5):
    """Return hosts without VMs, and VMs that may fit there."""
    specs = [
        replace(host(cores, 1000.0, gib), name=f"h-{number}", rack=f"r-{rack}")
        for number, (cores, gib, rack) in enumerate(
            draw(st.lists(sizes, min_size=2, max_size=most_hosts)), 1
        )
    ]
    kept_back = np.array([draw(st.sampled_from([False] * 5 + [True])) for _ in specs])
    index = RuleIndex(("c", rule) for rule in draw(rules()))
    hosts = replace(empty(specs, kept_back), tenancy=index.tenancy(specs))
    vms = []
    for number in range(draw(st.integers(1, most_vms))):
        vcpus, gib = draw(st.sampled_from([1, 1, 2])), draw(st.integers(1, 4))
        reserved = draw(st.sampled_from([0.0, 0.0, 500.0]))
        name = f"vm-{number}"
        request = PlacementRequest(
            *(name, "c", vcpus, gib * GIB, vcpus * 1000.0, reserved),
            rules=index.of_vm("c", name),
            memory_reserved_bytes=draw(st.sampled_from([0, gib * GIB])),
        )
        percents = draw(st.lists(st.integers(0, 10), min_size=PERIODS, max_size=PERIODS))
        vms.append(Vm(request, np.array(percents) * vcpus * 100.0))
    return hosts, vms


def placements(
    vms: Sequence[Vm], hosts: HostsSnapshot, only: Sequence[int]
) -> Iterator[tuple[int, ...]]:
    """Yield the rows of hosts among ``only`` in each way to start ``vms`` one after the other."""
    for rows in product(only, repeat=len(vms)):
        now, load_mhz = hosts.working_copy(), np.zeros((len(hosts.names), PERIODS))
        for vm, row in zip(vms, rows, strict=True):
            if not possible(vm.request, now)[row]:
                break
            now.commit(row, vm.request)
            load_mhz[row] += vm.demand_mhz
        else:
            if (load_mhz <= hosts.cpu_mhz[:, None] + 1e-6).all():
                yield rows
