"""Snapshots, restores and clones, compared with a model that copies everything."""

from __future__ import annotations

from collections.abc import Mapping

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.errors import DatastoreFull, FusionError, InvalidInput, NotFound, Refused
from fusion.spec import GIB, DatastoreSpec
from fusion.storage.layers import chain, visible
from fusion.storage.snapshots import Snapshots
from fusion.storage.volumes import Disk, Volumes
from tests.support.examples import examples

SIZE = 12


class Copies:
    """The same VMs, whose snapshots and clones are full copies.

    A block is the number of its write and its size, so that the space of what is still needed can
    be counted.
    """

    def __init__(self) -> None:
        self.live: dict[int, dict[int, tuple[int, int]]] = {}
        self.kept: dict[tuple[int, int], dict[int, tuple[int, int]]] = {}
        self.image: dict[int, tuple[int, int]] = {}  # of linked clones
        self.writes = 0

    def write(self, vm: int, sizes: Mapping[int, int]) -> None:
        for offset, size in sizes.items():
            self.writes += 1
            self.live[vm][offset] = self.writes, size

    def needed(self) -> int:
        states = [*self.live.values(), *self.kept.values()]
        return sum(dict(block for state in states for block in state.values()).values())


steps = st.lists(
    st.tuples(
        st.sampled_from("wwwtttddrrclxe"),
        st.integers(0, 3),  # one of the VMs
        st.integers(0, 5),  # one of its snapshots
        st.dictionaries(st.integers(0, 3), st.integers(1, 4), min_size=1, max_size=3),
    ),
    max_size=40,
)


@examples(100)
@given(steps=steps, capacity=st.sampled_from([60, 10_000]))
def test_nothing_differs_from_full_copies_but_the_space(
    steps: list[tuple[str, int, int, dict[int, int]]], capacity: int
) -> None:
    volumes = Volumes("san-1", [DatastoreSpec("ds-1", capacity)])
    snapshots, copies = Snapshots(volumes), Copies()
    volumes.create(1, [Disk(0, "ds-1", SIZE, thin=True)])
    copies.live[1] = {}
    for step in steps:
        before = volumes.use()
        try:
            carry_out(volumes, snapshots, copies, step)
        except FusionError:
            assert volumes.use() == before
        for key, content in copies.live.items():
            assert visible(volumes.find(key, 0)) == sizes_of(content)
        for (owner, snapshot), content in copies.kept.items():
            (layer,) = snapshots.find(owner, snapshot)
            assert visible(layer) == sizes_of(content)
        assert volumes.datastores[0].allocated_bytes == copies.needed()


def sizes_of(content: Mapping[int, tuple[int, int]]) -> dict[int, int]:
    return {offset: size for offset, (_, size) in content.items()}


def carry_out(
    volumes: Volumes,
    snapshots: Snapshots,
    copies: Copies,
    what: tuple[str, int, int, dict[int, int]],
) -> None:
    """Apply a step to both; ``FusionError`` if it is refused."""
    step, vm, number, sizes = what
    vm = sorted(copies.live)[vm % len(copies.live)]
    there = sorted(number for owner, number in copies.kept if owner == vm)
    number = there[number % len(there)] if there and step != "t" else 1 + len(there) + number // 3
    key = vm, number
    if step == "w":
        volumes.find(vm, 0).write(sizes)
        copies.write(vm, sizes)
    elif step == "t":
        snapshots.take(vm, number)
        copies.kept.setdefault(key, dict(copies.live[vm]))
    elif step == "d":
        snapshots.drop(vm, number)
        copies.kept.pop(key, None)
        snapshots.drop(vm, number)
        snapshots.forget_dropped([vm])  # so that the number can be used again
    elif step == "r":
        snapshots.revert(vm, number)
        snapshots.revert(vm, number)
        copies.live[vm] = dict(copies.kept[key])
    elif step == "e":
        snapshots.erase(vm, 0)
        snapshots.erase(vm, 0)
        copies.live[vm] = {}
    elif step in "cl":
        new = max(copies.live) % 4 + 1
        fresh = new not in volumes
        snapshots.clone([new], snapshots.find(vm, number), linked=step == "l")
        if fresh:
            content = copies.kept[key]
            copies.live[new] = dict(content)
            if step == "c":
                copies.live[new] = {}
                copies.write(new, sizes_of(content))
    elif len(copies.live) > 1:
        snapshots.check_unused([vm])
        snapshots.delete(vm)
        volumes.delete(vm)
        copies.live.pop(vm, None)
        copies.kept = {each: kept for each, kept in copies.kept.items() if each[0] != vm}


def array(capacity: int = 10 * GIB) -> tuple[Volumes, Snapshots]:
    volumes = Volumes("san-1", [DatastoreSpec("ds-1", capacity), DatastoreSpec("ds-2", GIB)])
    return volumes, Snapshots(volumes)


def test_a_thick_volume_that_is_erased_still_reserves_its_size_once() -> None:
    volumes, snapshots = array(GIB + 100)
    volumes.create(1, [Disk(0, "ds-1", GIB, thin=False)])
    volume, datastore = volumes.find(1, 0), volumes.datastores[0]
    volume.write({0: 40})
    snapshots.take(1, 1)
    for _ in range(2):
        snapshots.erase(1, 0)
        volume.write({512: 7})
    assert (visible(volume), datastore.allocated_bytes) == ({512: 7}, GIB + 47)
    assert visible(snapshots.find(1, 1)[0]) == {0: 40}
    snapshots.drop(1, 1)
    assert (visible(volume), datastore.allocated_bytes) == ({512: 7}, GIB)


def test_a_thick_volume_reserves_its_size_once_and_grows_by_what_is_written_later() -> None:
    volumes, snapshots = array()
    (datastore, _) = volumes.datastores
    volumes.create(1, [Disk(0, "ds-1", GIB, thin=False)])
    volume = volumes.find(1, 0)
    volume.write({0: 4096})
    for number in (1, 2):
        snapshots.take(1, number)
        volume.write({0: 4096, 4096 * number: 4096})
    assert datastore.allocated_bytes == GIB + 4 * 4096
    snapshots.revert(1, 1)
    assert datastore.allocated_bytes == GIB + 2 * 4096
    snapshots.drop(1, 1)
    snapshots.drop(1, 2)
    assert datastore.allocated_bytes == GIB
    assert volume.blocks == {0: 4096}
    volumes.delete(1)
    assert datastore.allocated_bytes == 0


def test_blocks_of_a_deleted_snapshot_stay_while_one_of_its_branches_needs_them() -> None:
    volumes, snapshots = array()
    volumes.create(1, [Disk(0, "ds-1", GIB, thin=True)])
    volume = volumes.find(1, 0)
    volume.write({0: 1, 4: 10, 8: 100})
    snapshots.take(1, 1)
    volume.write({0: 1})
    snapshots.take(1, 2)
    snapshots.revert(1, 1)
    volume.write({0: 1})
    assert volumes.datastores[0].allocated_bytes == 113
    snapshots.drop(1, 1)  # both branches have a block at 0
    assert volumes.datastores[0].allocated_bytes == 112
    volume.write({4: 10})  # the other branch still reads the old one
    assert volumes.datastores[0].allocated_bytes == 122
    snapshots.revert(1, 2)
    assert visible(volume) == {0: 1, 4: 10, 8: 100}
    assert volumes.datastores[0].allocated_bytes == 111
    snapshots.take(1, 3)
    snapshots.revert(1, 2)
    snapshots.drop(1, 2)
    volume.write({8: 100})
    assert volumes.datastores[0].allocated_bytes == 211
    snapshots.revert(1, 3)
    assert volumes.datastores[0].allocated_bytes == 111


def test_a_write_frees_the_block_that_only_its_volume_still_needed() -> None:
    volumes, snapshots = array(300)
    volumes.create(1, [Disk(0, "ds-1", GIB, thin=True)])
    volume = volumes.find(1, 0)
    volume.write({0: 100})
    snapshots.take(1, 1)
    volume.write({0: 100})
    snapshots.take(1, 2)
    snapshots.revert(1, 1)
    snapshots.drop(1, 1)
    assert volumes.datastores[0].allocated_bytes == 200
    assert volume.write({0: 150}) == [(1, 0, 0, (0,))]
    assert volumes.datastores[0].allocated_bytes == 250


def test_dropped_numbers_are_refused_until_the_epoch_rises() -> None:
    volumes, snapshots = array()
    with pytest.raises(
        NotFound, match="VM i-00000001 has no volumes here, so there is nothing to snapshot"
    ):
        snapshots.take(1, 1)
    volumes.create(1, [Disk(0, "ds-1", GIB, thin=True)])
    with pytest.raises(InvalidInput, match="snapshot: must be from 1"):
        snapshots.take(1, 0)
    snapshots.drop(1, 7)  # overtakes the request to take it
    with pytest.raises(Refused, match="snapshot 7 of VM i-00000001 was dropped; use a new number"):
        snapshots.take(1, 7)
    with pytest.raises(NotFound, match="snapshot 7 of VM i-00000001 not found here"):
        snapshots.revert(1, 7)
    snapshots.take(1, 8)
    assert snapshots.forget_dropped([1, 2]) == [1]
    snapshots.take(1, 7)
    assert list(snapshots.of_vm(1)) == [8, 7]


def test_clones_protect_their_image() -> None:
    volumes, snapshots = array()
    volumes.create(1, [Disk(0, "ds-1", GIB, thin=True), Disk(1, "ds-1", GIB, thin=True)])
    volumes.find(1, 0).write({0: 4096})
    snapshots.take(1, 1)
    image = snapshots.find(1, 1)
    assert len(snapshots.clone([2, 3, 2], image, linked=True).created) == 4
    assert snapshots.clone([2, 3], image, linked=True).created == []
    volumes.create(4, [Disk(0, "ds-1", GIB, thin=True)])
    with pytest.raises(Refused, match="is the base image for 2 linked clones; delete them first"):
        snapshots.drop(1, 1)
    with pytest.raises(Refused, match="holds the base image for linked clone i-00000002"):
        snapshots.check_unused([1, 3])
    snapshots.check_unused([1, 2, 3])
    with pytest.raises(Refused, match="volume 0 of VM i-00000004 already exists"):
        snapshots.clone([5, 4], image, linked=True)
    assert 5 not in volumes
    with pytest.raises(InvalidInput, match="datastore 'ds-9' not found"):
        snapshots.clone([5], image, datastore="ds-9", linked=True)
    with pytest.raises(InvalidInput, match="a block of 0 bytes cannot be written"):
        volumes.find(2, 0).write({0: 0})
    for clone in (2, 3):
        snapshots.delete(clone)
        volumes.delete(clone)
    snapshots.drop(1, 1)
    assert volumes.datastores[0].allocated_bytes == 4096


def test_a_clone_moves_to_another_image_and_loses_its_own_blocks_once() -> None:
    volumes, snapshots = array()
    volumes.create(1, [Disk(0, "ds-1", GIB, thin=True)])
    volume = volumes.find(1, 0)
    for number in (1, 2):
        volume.write({4096 * number: 4096})
        snapshots.take(1, number)
    old, new = snapshots.find(1, 1)[0], snapshots.find(1, 2)[0]
    snapshots.clone([2], [old], linked=True)
    clone = volumes.find(2, 0)
    clone.write({0: 4096})
    snapshots.relink(2, [new])
    assert visible(clone) == {4096: 4096, 8192: 4096}
    clone.write({0: 4096})
    snapshots.relink(2, [new])  # a request that was repeated
    assert visible(clone) == {0: 4096, 4096: 4096, 8192: 4096}
    with pytest.raises(Refused, match="volume 0 of VM i-00000001 must be a linked clone without"):
        snapshots.relink(1, [new])
    snapshots.drop(1, 1)


def test_full_clones_need_room_for_all_of_them() -> None:
    volumes, snapshots = array(10 * 4096)
    volumes.create(1, [Disk(0, "ds-1", GIB, thin=True)])
    volumes.find(1, 0).write({0: 4096, 4096: 4096, 8192: 4096})
    snapshots.take(1, 1)
    before = volumes.use()
    with pytest.raises(DatastoreFull, match="28 KiB of 40 KiB is free, but 36 KiB is needed"):
        snapshots.clone([2, 3, 4], snapshots.find(1, 1), linked=False)
    assert volumes.use() == before
    snapshots.clone([2, 3], snapshots.find(1, 1), linked=False)
    assert volumes.datastores[0].allocated_bytes == 9 * 4096


def test_deleting_the_oldest_of_many_snapshots_moves_few_blocks() -> None:
    volumes, snapshots = array()
    volumes.create(1, [Disk(0, "ds-1", GIB, thin=True)])
    volume = volumes.find(1, 0)
    volume.write({4096 * block: 4096 for block in range(10_000)})
    snapshots.take(1, 1)
    volume.write({0: 4096})
    (moved,) = snapshots.drop(1, 1).blocks
    assert moved.replace
    assert next(layer for layer in chain(volume) if layer.blocks.size_at(0)) is volume
    assert volume.place == 0


def test_snapshots_cost_the_same_at_any_depth() -> None:
    volumes, snapshots = array()
    volumes.create(1, [Disk(0, "ds-1", GIB, thin=True)])
    volume = volumes.find(1, 0)
    for number in range(1, 101):
        volume.write({4096 * number: 4096})
        changes = snapshots.take(1, number)
        assert (len(changes.written), changes.blocks) == (2, [])
    for number in [*range(50, 100), *range(1, 50), 100]:
        changes = snapshots.drop(1, number)
        assert (len(changes.written), len(changes.removed), len(changes.blocks)) == (1, 1, 1)
    assert len(volume.blocks) == 100


@pytest.mark.parametrize("count", [1, 2])
def test_a_volume_that_leaves_the_array_leaves_the_snapshots_of_its_vm(count: int) -> None:
    volumes = Volumes("san-1", [DatastoreSpec("ds-1", GIB)])
    snapshots = Snapshots(volumes)
    volumes.create(1, [Disk(index, "ds-1", SIZE, thin=True) for index in range(count)])
    snapshots.take(1, 7)
    staying = snapshots.find(1, 7)[1:]
    snapshots.delete_layers(volumes.find(1, 0))
    assert snapshots.of_vm(1) == ({7: staying} if staying else {})
    assert snapshots.drop(1, 7).removed == staying
