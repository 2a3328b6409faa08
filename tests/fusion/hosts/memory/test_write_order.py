"""Distinct pages of random and of sequential writers."""

import pytest

from fusion.hosts.memory.ram import GuestRam
from fusion.hosts.memory.sharing import MemoryOrigin, written_pages
from fusion.settings.guest_memory import PAGE_BYTES, GuestMemory, WriteSet
from fusion.units import GIB


@pytest.mark.parametrize(
    ("seconds", "at_random", "in_turn"),
    [(0, 0, 0), (5, 393, 500), (9.99, 632, 999), (10, 632, 1000), (30, 950, 1000)],
)
def test_a_sequential_writer_repeats_pages_only_after_its_whole_set(seconds, at_random, in_turn):
    sets = (WriteSet(1000 * PAGE_BYTES, 100 * PAGE_BYTES, order) for order in (False, True))
    memory = GuestMemory(write_sets=tuple(sets))
    ram = GuestRam(memory, GIB)
    ram.write(seconds, 1.0)
    assert ram.dirty_pages == ram.take().total_pages == at_random + in_turn
    _, of_clones = written_pages(memory, GIB, [MemoryOrigin(1, 1, seconds)])
    assert of_clones.tolist() == [[at_random, in_turn, 0, 0]]
