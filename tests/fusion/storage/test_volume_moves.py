"""Changed blocks of a volume that moves, and the choice of datastores for it."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from fusion.storage.changed_blocks import ChangedBlocks
from fusion.storage.evacuation import Space, choose_targets


@given(st.lists(st.lists(st.integers(0, 9), max_size=6), max_size=12), st.integers(1, 4))
def test_a_copy_that_follows_the_changes_ends_equal(rounds: list[list[int]], at_most: int) -> None:
    changed, original, copy, position = ChangedBlocks(), {}, {}, 0

    def copy_some() -> bool:
        nonlocal position
        changes = changed.after(position, at_most)
        assert changes == changed.after(position, at_most)
        assert len(changes.offsets) <= at_most
        copy.update({offset: original[offset] for offset in changes.offsets})
        position = changes.last
        return changes.more

    for version, offsets in enumerate(rounds):
        original.update(dict.fromkeys(offsets, version))
        changed.note(offsets)
        copy_some()
    while copy_some():
        pass
    assert copy == original
    assert changed.after(position, at_most).offsets == []


SPACES = (
    Space("near", "old", 100, 50),
    Space("small", "new", 100, 60),
    Space("large", "new", 1000, 700),
)


@pytest.mark.parametrize(
    ("size_bytes", "failed", "expected"),
    [
        (10, (), "near large small"),
        (35, (), "large small near"),  # "near" would be nearly full
        (55, (), "large small"),
        (10, ("near",), "large small near"),
        (700, (), ""),
    ],
)
def test_targets(size_bytes: int, failed: tuple[str, ...], expected: str) -> None:
    chosen = choose_targets(SPACES, "old", size_bytes, failed)
    assert [space.name for space in chosen] == expected.split()
