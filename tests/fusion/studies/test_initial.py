"""The placement of many VMs at once chooses the same hosts as the VRM's functions."""

from dataclasses import replace

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from fusion.policy.placement import POLICIES, place_all
from fusion.settings.gpus import HostGpus
from fusion.settings.vnics import VnicKind
from fusion.spec import Placement, Vnic
from fusion.studies.bindings import bound
from fusion.studies.engine import run
from fusion.studies.estate import Names
from fusion.studies.initial import InitialPlacement
from fusion.studies.state import State
from tests.fusion.studies.estates import HOUR_S, estate, host, vm

HOSTS = [host(), host(cores=4), host(mhz=2000.0), host(memory_gib=4)]
CONNECTED = replace(vm(), vnics=(Vnic("lan"),))
VMS = [
    vm(),
    CONNECTED,
    vm(vcpus=3),
    vm(memory_gib=2.5),
    vm(reservation_mhz=600.0),
    vm(limit_mhz=200.0),
]


def at_launch(small):
    nowhere = np.full(small.vms, -1)
    on = np.ones(small.hosts, np.bool_)
    return State(small, 0.0, nowhere, nowhere.copy(), on, ~on)


@given(
    kinds=st.lists(st.sampled_from(HOSTS), min_size=1, max_size=8),
    runs=st.lists(st.tuples(st.sampled_from(VMS), st.integers(1, 12)), min_size=1, max_size=5),
    placement=st.sampled_from(Placement),
    percents=st.lists(st.integers(0, 100), min_size=60, max_size=60),
)
def test_many_at_once(kinds, runs, placement, percents):
    groups = [size for size, count in runs for _ in range(count)]
    small = estate(kinds, groups, [percents[: len(groups)]], placement=placement)
    state, initial = at_launch(small), InitialPlacement(small)
    vms = np.arange(small.vms)
    requests = [initial.inputs.request_of(row) for row in vms.tolist()]
    wanted = place_all(requests, initial.inputs.snapshot(state), POLICIES[placement])
    found = initial.place(state, vms).tolist()
    assert [small.host_names[row] if row >= 0 else None for row in found] == [
        decision.host for decision in wanted
    ]


def test_cards_bind_vms_only_where_a_host_lacks_their_network():
    cards = [("lan",), ("lan", "dmz"), ("dmz",)]
    vms = [replace(vm(), vnics=tuple(map(Vnic, networks))) for networks in cards]
    vms += [replace(vm(), vnics=(Vnic("lan", VnicKind.SR_IOV),)), replace(vm(), pinned_to="h-1")]
    hosts = [host(), replace(host(), networks=("lan", "san"))]
    assert list(bound(vms, hosts)) == [False, True, True, True, True]
    assert list(bound(vms, hosts[:1])) == [False, False, False, True, True]


def test_first_hosts_are_taken_where_they_have_room():
    first = [1, 1, 1, 0, -1]
    small = estate([host()] * 2, [vm(memory_gib=3)] * 5, [[10] * 5], first=first)
    assert InitialPlacement(small).place(at_launch(small), np.arange(5)).tolist() == [
        1,
        1,
        0,
        0,
        -1,
    ]


@given(
    st.lists(st.tuples(st.sampled_from(VMS), st.integers(-1, 3)), min_size=2, max_size=20),
    st.integers(0, 20),
)
def test_entries_with_and_without_first_hosts_take_turns(entries, with_host):
    """VMs of leading entries with a first host are placed at once, as one after the other."""
    first = [max(row, 0) if place < with_host else row for place, (_, row) in enumerate(entries)]
    names = Names([[f"vm-{place}"] for place in range(len(entries))])
    groups = [size for size, _ in entries]
    small = estate(HOSTS, groups, [[10] * len(groups)], first=first, vm_names=names)
    found = InitialPlacement(small).place(at_launch(small), np.arange(small.vms))
    vars(small)["cluster_traits"] = small.cluster_traits._replace(plain=np.array([False]))
    singly = InitialPlacement(small).place(at_launch(small), np.arange(small.vms))
    assert found.tolist() == singly.tolist()


def test_vms_without_room_have_a_reason():
    small = estate([host()], [vm(memory_gib=6)] * 2, [[10, 10]])
    found = run(small, HOUR_S, InitialPlacement(small))
    assert found.without_room.tolist() == [1]
    assert found.why == (
        "no suitable host in cluster c: 1 lacks memory (at most 2 GiB free, 6 GiB needed)"
        "; this is based on configured memory (memory_overcommit)",
    )


def test_a_gpu_that_a_vm_has_is_taken_for_later_ones():
    with_gpu = replace(host(), gpus=HostGpus("a40", passthrough=1))
    starts = np.array([0.0, HOUR_S])
    small = estate([with_gpu], [replace(vm(), gpu="a40")] * 2, [[10, 10]], vm_starts_s=starts)
    found = run(small, 2 * HOUR_S, InitialPlacement(small))
    assert found.vm_host.tolist() == [0, -1]
    assert found.why == (
        "no suitable host in cluster c: 1 lacks a free GPU (all in use, 1 needed)",
    )
