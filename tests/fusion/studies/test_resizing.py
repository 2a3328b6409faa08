"""Estates with other numbers of hosts and VMs."""

from collections import Counter
from dataclasses import replace

import numpy as np
import pytest
from hypothesis import assume, given
from hypothesis import strategies as st

from fusion.errors import InvalidInput
from fusion.policy.rules import RuleIndex, matches
from fusion.settings.balancing import Rule, RuleKind
from fusion.spec import ClusterSpec
from fusion.studies.estate import Names
from fusion.studies.resizing import resized
from fusion.studies.settings import Prices, StudySettings, Tier
from tests.fusion.studies.estates import GIB, estate, host, vm

SMALL, LARGE = host(), host(cores=8)


def mixed():
    """Return three small and three large hosts by turns, and VMs with the loads 10 to 50 %."""
    groups = [vm(), vm(), vm(), vm(), vm(vcpus=2)]
    return estate([SMALL, LARGE] * 3, groups, [[10, 20, 30, 40, 50]], first=[0, 1, 4, 5, -1])


def test_each_kind_of_hosts_keeps_its_share():
    found = resized(mixed(), {"hosts": 4})
    assert found.host_names[:] == ["h-1", "h-2", "h-3", "h-4"]
    assert np.bincount(found.host_kind).tolist() == [2, 2]
    assert found.vm_first_host.tolist() == [0, 1, -1, -1, -1]  # two of their hosts have gone


def test_further_hosts_are_copies():
    found = resized(mixed(), {"hosts": 8})
    assert found.host_names[:4] == ["h-1", "h-1-copy-1", "h-2", "h-2-copy-1"]
    assert np.bincount(found.host_kind).tolist() == [4, 4]
    assert [found.host_names[row] for row in found.vm_first_host[:4]] == [
        "h-1",
        "h-2",
        "h-5",
        "h-6",
    ]


def test_vms_bring_their_loads():
    found = resized(mixed(), {"vms": 10})
    assert found.load.demand_mhz(0.0).tolist() == [100, 200, 300, 400, 1000] * 2
    assert found.vm_names[-2:] == ["vm-4-copy-1", "vm-5-copy-1"]
    assert found.vm_first_host.tolist() == [0, 1, 4, 5, -1] + 5 * [-1]


def imported(sizes, host_memories):
    """Return an estate as imports have it: each VM is a group of its own.

    ``sizes`` has (vCPUs, GiB) of the VMs of each cluster, ``host_memories`` the MiB of its hosts.
    """
    vms = [
        replace(vm(vcpus, memory_gib=gib), name=f"{row}-{place}", cluster=f"c{row}")
        for row, each in enumerate(sizes)
        for place, (vcpus, gib) in enumerate(each)
    ]
    hosts = [
        replace(host(), name=f"h{row}-{place}", cluster=f"c{row}", memory_bytes=mib << 20)
        for row, each in enumerate(host_memories)
        for place, mib in enumerate(each)
    ]
    clusters = tuple(ClusterSpec(f"c{row}") for row in range(len(host_memories)))
    rows = np.arange(len(vms))
    return estate(
        hosts,
        vms,
        [[50] * len(vms)],
        clusters=clusters,
        host_cluster=np.repeat(np.arange(len(clusters)), [len(each) for each in host_memories]),
        host_names=Names([[each.name] for each in hosts]),
        vm_groups=tuple(vms),
        vm_group=rows,
        vm_names=Names([[each.name] for each in vms]),
    )


SIZE = st.tuples(st.sampled_from([1, 2, 4, 8]), st.sampled_from([2, 3, 4, 16, 64]))


@given(st.lists(st.lists(SIZE, max_size=30), min_size=1, max_size=6), st.integers(1, 400))
def test_each_cluster_and_size_keeps_its_share_of_vms(sizes, count):
    whole = sum(map(len, sizes))
    assume(whole)
    found = resized(imported(sizes, [[8192]] * len(sizes)), {"vms": count})
    assert found.vms == count == len(set(found.vm_names))
    cluster, group = found.vm_cluster, found.vm_sizes
    columns = group.vcpus[found.vm_group], group.memory_bytes[found.vm_group] // GIB
    kinds = list(zip(*columns, strict=True))
    for row, each in enumerate(sizes):
        here = [kind for kind, place in zip(kinds, cluster, strict=True) if place == row]
        assert abs(len(here) - count * len(each) / whole) <= 1.5
        for kind, number in Counter(each).items():
            assert abs(here.count(kind) - len(here) * number / len(each)) < 1 + 1e-9


@given(
    st.lists(st.lists(st.integers(8000, 8200), min_size=1, max_size=20), min_size=1, max_size=5),
    st.integers(1, 200),
)
def test_each_cluster_keeps_its_share_of_hosts(memories, count):
    found = resized(imported([[(1, 1)]] * len(memories), memories), {"hosts": count})
    assert found.hosts == count == len(set(found.host_names))
    number = np.bincount(found.host_cluster, minlength=len(memories))
    whole = sum(map(len, memories))
    if count >= len(memories):
        assert number.all()  # no cluster loses its last host
    if count >= whole:
        shares = [count * len(each) / whole for each in memories]
        assert (np.abs(number - shares) <= 1.5).all()


def ruled(rules, **vms):
    """Return an estate whose cluster has ``rules`` for four VMs."""
    found = imported([[(1, 1)] * 4], [[8192] * 4])
    return found.changed(clusters=(replace(found.clusters[0], rules=rules),), **vms)


def traits_of(found):
    vars(found).pop("cluster_traits", None)
    return found


@pytest.mark.parametrize("vms", [("0-*",), ("0-0", "0-1", "0-2", "0-3")])
def test_copies_have_rules_among_themselves(vms):
    together = Rule("app", RuleKind.TOGETHER, vms)
    found = resized(traits_of(ruled((together,))), {"vms": 12})
    rules = found.clusters[0].rules
    index = RuleIndex(("c0", rule) for rule in rules)
    places = index.of_vms("c0", list(found.vm_names))
    units = Counter(places[name] for name in found.vm_names)
    assert sorted(units.values()) == [4, 4, 4]
    assert [rule.name for rule in rules] == ["app", "app, copy 1", "app, copy 2"]


def test_copies_run_on_the_hosts_of_their_originals_and_on_copies_of_these():
    pinned = Rule("licence", RuleKind.HOSTS, ("0-1",), hosts=("h0-0",))
    found = resized(traits_of(ruled((pinned,))), {"vms": 8, "hosts": 8})
    (rule,) = found.clusters[0].rules
    assert [name for name in found.vm_names if matches(rule.vms, name)] == ["0-1", "0-1-copy-1"]
    assert [name for name in found.host_names if matches(rule.hosts, name)] == [
        "h0-0",
        "h0-0-copy-1",
    ]


def test_copies_have_the_prices_of_their_originals():
    tiers = Tier("gold", ("0-1",), vcpu_hour=1.0), Tier("rest", ("*",))
    found = ruled((), settings=StudySettings(prices=Prices(tiers)))
    found = resized(found, {"vms": 8})
    gold, _ = found.settings.prices.tiers
    assert [name for name in found.vm_names if matches(gold.vms, name)] == ["0-1", "0-1-copy-1"]


def test_an_estate_without_vms_cannot_have_more():
    with pytest.raises(InvalidInput, match="doesn't have any running VMs"):
        resized(imported([[]], [[8192]]), {"vms": 5})


@pytest.mark.parametrize("count", [0, 2.5, 1e9])
def test_impossible_numbers(count):
    with pytest.raises(InvalidInput, match="it must be a whole number"):
        resized(mixed(), {"hosts": count})
