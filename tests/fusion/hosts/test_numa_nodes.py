"""Placement of VMs on the NUMA nodes of a host, and movements between them."""

from __future__ import annotations

from dataclasses import replace

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.fleet.fleet import Fleet
from fusion.fleet.numa import NumaUse
from fusion.hosts.numa.balance import next_move
from fusion.hosts.numa.placement import Guest, Node, choose, divided
from fusion.hosts.numa.rules import format_numbers, parse_numbers
from fusion.settings.guest_memory import GuestMemory
from fusion.settings.numa import ANY_NODE, HostNuma, VmNuma
from fusion.spec import GIB, NO_DOM0, Constant, CpuQos, HostSpec, VmSpec

MHZ = 2000.0
HOST = HostSpec("h", "c", "", 2, 8, MHZ, 64 * GIB, dom0=NO_DOM0, numa=HostNuma(nodes=2))
VM = VmSpec("v", "c", 4, MHZ, 8 * GIB, CpuQos(4000), Constant(100), boot_s=0.0)


def started(*specs: VmSpec, host: HostSpec = HOST) -> Fleet:
    """Return a fleet of one host with these VMs, numbered from 1."""
    fleet = Fleet([host])
    fleet.power_on("h")
    for number, spec in enumerate(specs, start=1):
        fleet.start("h", number, spec, seed=number)
    fleet.advance(1.0)
    return fleet


def nodes_of(fleet: Fleet) -> NumaUse:
    use = fleet.numa.use()
    assert use is not None
    return use


def wait(fleet: Fleet, steps: int = 1) -> None:
    for _ in range(steps):
        fleet.advance(fleet.now_s + 10.0)


# Choice of nodes


@pytest.mark.parametrize(
    ("vcpus", "gib", "aware", "chosen"),
    [
        (4, 8, False, (2,)),  # the least loaded
        (4, 24, False, (1,)),  # the only one with room
        (4, 40, False, (0, 1, 2, 3)),  # no node has room
        (12, 8, False, (0, 1, 2, 3)),  # larger than a node
        (12, 8, True, (1, 2)),  # as few as possible
    ],
)
def test_the_least_loaded_node_with_room_is_chosen(
    vcpus: int, gib: int, aware: bool, chosen: tuple[int, ...]
) -> None:
    nodes = [Node(0.9, 16 * GIB), Node(0.5, 32 * GIB), Node(0.1, 16 * GIB), Node(0.6, 16 * GIB)]
    assert choose(Guest(vcpus, gib * GIB, ANY_NODE), nodes, 8, aware=aware) == chosen


@given(
    size=st.integers(1, 1000),
    free=st.lists(st.integers(-100, 500), min_size=1, max_size=8),
    data=st.data(),
)
def test_memory_is_divided_without_rest(size: int, free: list[int], data: st.DataObject) -> None:
    nodes = sorted(data.draw(st.sets(st.integers(0, len(free) - 1), min_size=1)))
    shares = divided(size, nodes, np.array(free, dtype=np.float64))
    assert shares.sum() == pytest.approx(1.0)
    assert shares.min() >= 0.0
    room = np.maximum(free, 0)
    if room.sum() >= size:
        assert (shares * size <= room + 1e-6).all()


def test_large_and_small_vms_share_the_nodes_evenly() -> None:
    small = replace(VM, memory_bytes=4 * GIB)
    use = nodes_of(started(small, small, VM, VM))
    assert use.demand_at()[0].tolist() == pytest.approx([8 * MHZ] * 2)
    assert use.memory_at()[0].tolist() == [12 * GIB] * 2


# Movements


def test_vcpus_leave_a_node_that_is_short_and_return_to_their_memory() -> None:
    busy, idle = VM, replace(VM, workload=Constant(0))
    fleet = started(*[replace(busy, numa=VmNuma(nodes=(0,)))] * 3, idle, idle)
    for number in (1, 2, 3):
        fleet.reconfigure("h", number, busy)  # no longer bound
    wait(fleet, 3)
    use = nodes_of(fleet)
    assert use.demand_at()[0].max() <= 8 * MHZ * 1.1  # it demands more as its memory is distant
    assert sorted(use.remote.tolist()) == [0.0, 0.0, 0.0, 0.0, 1.0]
    away = int(use.vm_number[use.remote.argmax()])
    fleet.stop("h", next(number for number in (1, 2, 3) if number != away), force=True)
    wait(fleet, 2)
    assert nodes_of(fleet).remote.max() == 0.0


@given(
    demands=st.lists(st.floats(0, 12), max_size=12),
    spread=st.lists(st.floats(0, 12), min_size=3, max_size=3),
    data=st.data(),
)
def test_movements_end_at_constant_demand(
    demands: list[float], spread: list[float], data: st.DataObject
) -> None:
    count = len(demands)
    where = st.lists(st.integers(0, 2), min_size=count, max_size=count)
    at, home = (np.array(data.draw(where), dtype=np.int64) for _ in range(2))
    demand, movable = np.array(demands), np.ones(count, dtype=np.bool_)
    for _ in range(3 * count + 1):
        load = np.bincount(at, demand, 3) + spread  # of VMs on several nodes
        move = next_move(
            demand, at=at, home=home, movable=movable, node_mhz=np.full(3, 10.0), load_mhz=load
        )
        if move is None:
            return
        at[move.place] = move.node
    raise AssertionError("VMs move back and forth")


def test_vms_on_several_nodes_count_where_others_could_move_to() -> None:
    load = np.array([9.0, 10.0, 6.0])  # the node 0 has a part of a large VM, and nothing else
    move = next_move(
        np.array([5.0, 5.0, 2.0]),
        at=np.array([1, 1, 2]),
        home=np.array([1, 1, 2]),
        movable=np.ones(3, dtype=np.bool_),
        node_mhz=np.full(3, 8.0),
        load_mhz=load,
    )
    assert move is None


def test_a_node_gives_no_more_than_it_has() -> None:
    fleet = started(*[replace(VM, numa=VmNuma(nodes=(0,)))] * 3)
    wait(fleet)
    used = fleet.view().vms.cpu_used_mhz
    assert used.sum() == pytest.approx(8 * MHZ)
    assert used.tolist() == pytest.approx([8 * MHZ / 3] * 3)


def test_vms_get_what_they_reserve_though_their_node_is_short() -> None:
    reserved = replace(VM, cpu=CpuQos(1, reservation_mhz=3 * MHZ), numa=VmNuma(nodes=(0,)))
    fleet = started(*[reserved] * 4)
    wait(fleet)
    assert fleet.view().vms.cpu_used_mhz.tolist() == [3 * MHZ] * 4


def test_a_vm_that_is_no_longer_bound_returns_to_its_memory() -> None:
    fleet = started(replace(VM, numa=VmNuma(nodes=(1,))))
    fleet.reconfigure("h", 1, replace(VM, numa=VmNuma(nodes=(0, 1))))
    wait(fleet)
    assert nodes_of(fleet).remote[0] == pytest.approx(0.5)
    fleet.reconfigure("h", 1, VM)
    wait(fleet)
    assert nodes_of(fleet).remote[0] == 0.0


def test_vms_share_the_cpus_to_which_they_are_bound() -> None:
    bound = [replace(VM, numa=VmNuma(cpus=cpus)) for cpus in ((8, 9), (9, 10, 11, 12), (0,))]
    fleet = started(*bound)
    wait(fleet)
    use, used = nodes_of(fleet), fleet.view().vms.cpu_used_mhz
    assert use.spread.vcpus.argmax(axis=1).tolist() == [1, 1, 0]
    assert used[2] == pytest.approx(MHZ)
    assert used[0] < 2 * MHZ
    assert used[0] + used[1] <= 5 * MHZ
    fleet.reconfigure("h", 3, VM)
    wait(fleet)
    assert fleet.view().vms.cpu_used_mhz[2] == pytest.approx(4 * MHZ)


def test_cpus_are_threads_where_a_core_has_two() -> None:
    threaded = replace(HOST, threads_per_core=2)
    fleet = started(replace(VM, numa=VmNuma(cpus=(16, 17))), host=threaded)
    wait(fleet)
    assert nodes_of(fleet).spread.vcpus[0].tolist() == [0.0, 1.0]
    assert fleet.view().vms.cpu_used_mhz[0] == pytest.approx(1.3 * MHZ)


def test_a_vm_that_grows_gets_more_nodes_when_it_needs_them() -> None:
    fleet = started(VM, VM)
    fleet.reconfigure("h", 1, replace(VM, vcpus=6, memory_bytes=16 * GIB))
    wait(fleet)
    assert np.count_nonzero(nodes_of(fleet).spread.vcpus[0]) == 1
    assert nodes_of(fleet).memory_at()[0].tolist() == [16 * GIB, 8 * GIB]
    fleet.reconfigure("h", 1, replace(VM, vcpus=12, memory_bytes=40 * GIB))
    wait(fleet)
    assert nodes_of(fleet).spread.vcpus[0].tolist() == [0.5, 0.5]
    assert nodes_of(fleet).memory_at()[0].tolist() == pytest.approx([32 * GIB, 16 * GIB])


def test_a_bound_vm_that_grows_stays_on_its_node() -> None:
    bound = replace(VM, numa=VmNuma(cpus=(8, 9)))
    fleet = started(bound)
    fleet.reconfigure("h", 1, replace(bound, vcpus=12))
    wait(fleet)
    assert nodes_of(fleet).spread.vcpus[0].tolist() == [0.0, 1.0]


def test_a_guest_with_distant_memory_writes_it_slower() -> None:
    writer = replace(VM, memory=GuestMemory(idle_share=0.0))
    fleet = started(writer)
    fleet.reconfigure("h", 1, replace(writer, numa=VmNuma(nodes=(1,))))
    wait(fleet, 2)
    waits = float(nodes_of(fleet).stalls[0])
    assert waits > 0.05
    assert fleet.migrations.write_pace("h", 1) == pytest.approx(1 / (1 + waits), abs=0.005)


# Guests that see their nodes


def test_a_guest_that_sees_its_nodes_reads_less_from_others() -> None:
    large = replace(VM, vcpus=12)
    seeing = replace(HOST, numa=HostNuma(nodes=2, guest=True))
    without, with_nodes = (nodes_of(started(large, host=host)) for host in (HOST, seeing))
    assert without.remote[0] == pytest.approx(0.5)
    assert with_nodes.remote[0] == pytest.approx(0.1)
    assert with_nodes.stalls[0] < without.stalls[0]


# Lists


@given(st.sets(st.integers(0, 99), min_size=1))
def test_lists_of_numbers_are_read_as_they_are_written(numbers: set[int]) -> None:
    listed = tuple(sorted(numbers))
    assert parse_numbers(format_numbers(listed), 100) == listed
