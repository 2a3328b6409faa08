"""Waves in which an estate moves."""

from __future__ import annotations

from hypothesis import given
from hypothesis import strategies as st

from fusion.settings.balancing import Rule, RuleKind
from fusion.spec import (
    SHARES_PER_VCPU,
    ClusterSpec,
    Constant,
    CpuQos,
    Datacenter,
    HostSpec,
    PlannedVm,
    VmSpec,
)
from fusion.studies.relocation.waves import even_waves, named_waves

GIB = 1 << 30


def _estate(sizes: list[int], pairs: set[frozenset[int]]) -> Datacenter:
    """Return VMs of these sizes on four hosts in two clusters; rules unite those of one cluster."""
    hosts = [HostSpec(f"h-{row}", "ab"[row % 2], "r", 1, 8, 2000.0, 999 * GIB) for row in range(4)]
    vms = [
        PlannedVm(
            VmSpec(
                name=f"v-{number}",
                cluster=hosts[number % 4].cluster,
                vcpus=1,
                vcpu_mhz=2000.0,
                memory_bytes=size * GIB,
                cpu=CpuQos(SHARES_PER_VCPU),
                workload=Constant(10),
            ),
            group="g",
            start=True,
            initial_host=hosts[number % 4].name,
        )
        for number, size in enumerate(sizes)
    ]
    rules = {
        cluster: tuple(
            Rule(f"r-{min(pair)}-{max(pair)}", RuleKind.TOGETHER, tuple(f"v-{n}" for n in pair))
            for pair in pairs
            if {vms[number].spec.cluster for number in pair if number < len(vms)} == {cluster}
        )
        for cluster in "ab"
    }
    clusters = tuple(ClusterSpec(name, rules=rules[name]) for name in "ab")
    return Datacenter("d", clusters, tuple(hosts), tuple(vms))


SIZES = st.lists(st.integers(1, 64), min_size=1, max_size=40)
PAIRS = st.sets(st.frozensets(st.integers(0, 39), min_size=2, max_size=3), max_size=6)


def _together(estate: Datacenter, waves: dict[str, str]) -> bool:
    return all(
        len({waves[vm] for vm in rule.vms if vm in waves}) <= 1
        for cluster in estate.clusters
        for rule in cluster.rules
    )


@given(SIZES, PAIRS, st.integers(1, 12))
def test_even_waves_have_all_vms_once_and_keep_united_ones(sizes, pairs, count) -> None:
    estate = _estate(sizes, pairs)
    waves = even_waves(estate, estate.vms, count)
    wave_of = {vm.spec.name: wave.name for wave in waves for vm in wave.vms}
    assert len(wave_of) == sum(len(wave.vms) for wave in waves) == len(sizes)
    assert len(waves) <= count
    assert all(wave.vms for wave in waves)
    assert _together(estate, wave_of)
    if not any(cluster.rules for cluster in estate.clusters):
        largest = max(wave.memory_bytes for wave in waves)
        assert largest <= sum(sizes) * GIB / count + max(sizes) * GIB


@given(SIZES, PAIRS, st.lists(st.sampled_from(["", "1", "2", "3"]), min_size=40, max_size=40))
def test_named_waves_follow_the_table_but_for_united_vms(sizes, pairs, chosen) -> None:
    estate = _estate(sizes, pairs)
    wanted = {f"v-{number}": wave for number, wave in enumerate(chosen) if wave}
    waves, earlier = named_waves(estate, estate.vms, wanted, ["1", "2", "3"])
    wave_of = {vm.spec.name: wave.name for wave in waves for vm in wave.vms}
    assert wave_of.keys() == {vm.spec.name for vm in estate.vms}
    assert _together(estate, wave_of)
    for vm, wave in wave_of.items():
        expected = wanted.get(vm, "without a wave")
        assert wave <= expected if vm in earlier else wave == expected
