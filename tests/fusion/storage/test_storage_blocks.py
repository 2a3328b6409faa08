"""Blocks of a volume: a dictionary of sizes, stored as runs."""

from __future__ import annotations

import sys

from hypothesis import given
from hypothesis import strategies as st

from fusion.storage.blocks import Blocks

puts = st.lists(st.tuples(st.integers(0, 24), st.integers(0, 4)), max_size=60)


@given(puts=puts)
def test_it_is_a_dictionary_of_sizes(puts: list[tuple[int, int]]) -> None:
    blocks, plain = Blocks(), dict[int, int]()
    for offset, size_bytes in puts:
        blocks.put(offset, size_bytes)
        plain[offset] = size_bytes
        there = {offset: size for offset, size in plain.items() if size}
        assert blocks == there
        assert list(blocks) == sorted(there)
        assert len(blocks) == len(there)
        assert blocks.total_bytes == sum(there.values())
    assert Blocks(plain) == blocks


def test_appending_takes_no_more_memory() -> None:
    blocks = Blocks()

    def memory_bytes() -> int:
        return sum(sys.getsizeof(column) for column in vars(blocks).values())

    blocks.put(0, 4096)
    at_first = memory_bytes()
    for number in [*range(1, 10_000), 77, 9_999]:  # two of them again
        blocks.put(number * 4096, 4096)
    assert len(blocks) == 10_000
    assert memory_bytes() <= at_first + 8
