"""Pages that linked clones on one host share."""

from __future__ import annotations

import numpy as np
import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.fleet.fleet import Fleet
from fusion.fleet.sharing import SharedPart, shared_memory
from fusion.hosts.memory.ram import GuestRam
from fusion.hosts.memory.sharing import MemoryOrigin, share, written_pages
from fusion.spec import GIB
from tests.fusion.fleet.test_fleet import HOST, fleet_of
from tests.fusion.fleet.test_fleet_memories import BUSY, MEMORY

IMAGE = MemoryOrigin(vm=9, snapshot=1)
SET_BYTES = 64 << 20  # that BUSY writes


def shared(*written: list[int], parts: list[int]) -> tuple[int, list[int]]:
    frames, pages = share(np.array(parts), np.array(written))
    return frames, pages.tolist()


@pytest.mark.parametrize(
    ("written", "frames", "pages"),
    [
        ([[0, 0]], 200, [0]),  # one clone has nobody to share with
        ([[70, 0]], 200, [0]),
        ([[0, 0], [0, 0], [0, 0]], 200, [200, 200, 200]),
        ([[100, 0], [0, 0]], 300, [100, 100]),  # the image keeps the pages for the second one
        ([[100, 0], [100, 0]], 300, [100, 100]),
        ([[50, 0], [50, 0]], 275, [125, 125]),  # a quarter of the first part is written by both
        ([[100, 100], [0, 0], [0, 0]], 400, [0, 200, 200]),
        ([[100, 100], [100, 100]], 400, [0, 0]),
    ],
)
def test_a_page_needs_one_frame_until_it_is_written(
    written: list[list[int]], frames: int, pages: list[int]
) -> None:
    assert shared(*written, parts=[100, 100]) == (frames, pages)


@given(st.data())
def test_frames_are_between_the_largest_clone_and_the_sum(data: st.DataObject) -> None:
    parts = data.draw(st.lists(st.integers(0, 10**6), min_size=1, max_size=5))
    clone = st.tuples(*(st.integers(0, size) for size in parts))
    written = data.draw(st.lists(clone, min_size=1, max_size=6))
    size, clones = sum(parts), len(written)
    frames, pages = share(np.array(parts), np.array(written))
    assert size <= frames <= clones * size
    own = size - np.array(written).sum(axis=1)
    assert (pages >= 0).all()
    assert (pages <= own).all()
    assert share(np.array(parts), np.array([parts] * clones)).frames == clones * size


def test_clones_write_as_many_pages_as_their_guests() -> None:
    """The result is that of the memory which migrations transfer."""
    for writing_s, hog_bytes_s in ((5.0, 0.0), (20.0, 0.0), (5.0, 1e8)):
        ram = GuestRam(MEMORY, GIB)
        ram.write(writing_s, 1.0, hog_bytes_s)
        origin = MemoryOrigin(9, 1, writing_s, hog_bytes_s * writing_s)
        parts, written = written_pages(MEMORY, GIB, [origin])
        assert parts.sum() * 4096 == GIB
        assert written.sum() == pytest.approx(ram.dirty_pages, rel=0.01)


def clones(*numbers: int) -> Fleet:
    """Return a host with busy clones that have just arrived."""
    fleet = fleet_of(HOST)
    for number in numbers:
        fleet.start("cna-01", number, BUSY, seed=1)
    fleet.advance(1.0)
    for number in numbers:
        fleet.memories.link("cna-01", number, IMAGE)
    return fleet


def saved_bytes(fleet: Fleet) -> int:
    return int(shared_memory(fleet.view(), fleet.memories.linked).saved_bytes.sum())


def test_clones_share_less_as_they_write() -> None:
    fleet = clones(1, 2, 3)
    found = shared_memory(fleet.view(), fleet.memories.linked)
    assert found.saved_bytes.tolist() == [2 * GIB]
    assert found.vms == {(0, number): SharedPart(GIB, 2) for number in (1, 2, 3)}
    fleet.advance(5.0)
    assert 2 * (GIB - SET_BYTES) < saved_bytes(fleet) < 2 * GIB
    fleet.advance(500.0)
    assert saved_bytes(fleet) == 2 * (GIB - SET_BYTES)


def test_a_paused_clone_writes_nothing() -> None:
    fleet = clones(1, 2)
    for number in (1, 2):
        fleet.pause("cna-01", number)
    fleet.advance(500.0)
    assert saved_bytes(fleet) == GIB
    fleet.resume("cna-01", 1)
    fleet.advance(1000.0)
    assert saved_bytes(fleet) == GIB - SET_BYTES


def test_a_fault_that_hogs_memory_counts_for_its_time_only() -> None:
    fleet = clones(1, 2)
    fleet.advance(500.0)
    fleet.hog_memory("cna-01", 1, 100e6)
    assert saved_bytes(fleet) == GIB - SET_BYTES
    fleet.advance(501.0)
    fleet.hog_memory("cna-01", 1, 0.0)
    after = saved_bytes(fleet)
    assert GIB - SET_BYTES - 100e6 < after < GIB - SET_BYTES
    fleet.advance(1000.0)
    assert saved_bytes(fleet) == after


@pytest.mark.parametrize("end", ["reboot", "stop", "discard", "crash"])
def test_sharing_ends_with_the_memory(end: str) -> None:
    fleet = clones(1, 2)
    match end:
        case "reboot":
            fleet.reboot("cna-01", 1, force=True)
        case "stop":
            fleet.stop("cna-01", 1, force=True)
        case "discard":
            fleet.discard("cna-01", 1)
        case "crash":
            fleet.guest_faults.crash("cna-01", 1)
    found = shared_memory(fleet.view(), fleet.memories.linked)
    assert (found.saved_bytes.sum(), found.vms) == (0, {(0, 2): SharedPart(0, 0)})


def test_clones_of_other_images_share_nothing() -> None:
    fleet = clones(1, 2)
    fleet.memories.link("cna-01", 2, MemoryOrigin(9, 2))
    assert saved_bytes(fleet) == 0
