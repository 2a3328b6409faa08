"""Memory that is stored while its guest goes on."""

from __future__ import annotations

import numpy as np
from hypothesis import given
from hypothesis import strategies as st

from fusion.hosts.memory.profiles import PROFILES
from fusion.hosts.memory.ram import GuestRam, PageBatch
from fusion.hosts.memory.saving import SavedMemory
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.spec import GIB

WEB = PROFILES["web-server"].of(2 * GIB)

#: What happens between two parts: seconds in which the guest writes, and pages in the next part.
STEPS = st.lists(st.tuples(st.floats(0.0, 20.0), st.integers(1, 200_000)), max_size=8)


def stored_all(saved: SavedMemory) -> list[PageBatch]:
    """Return the rest of the memory, in parts."""
    parts = []
    while saved.left:
        parts.append(saved.take(100_000))
    return parts


@given(steps=STEPS, hog_bytes_s=st.sampled_from([0.0, 1e9]))
def test_every_page_is_stored_once_at_its_version(
    steps: list[tuple[float, int]], hog_bytes_s: float
) -> None:
    ram = GuestRam(WEB, 2 * GIB)
    ram.write(5.0, 1.0)
    memory = ram.take_all()
    saved, parts = SavedMemory(memory), []
    for written_s, pages in steps:
        ram.write(written_s, 1.0, hog_bytes_s)
        saved.save(ram.left())
        parts.append(saved.take(pages))
        assert parts[-1].total_pages <= pages
    parts += stored_all(saved)
    total = np.zeros_like(memory.pages)
    for part in parts:
        assert (part.version == memory.version[part.group]).all()
        assert (part.pages > 0).all()
        total[part.group] += part.pages
    assert (total == memory.pages).all()


def test_only_pages_that_are_not_stored_yet_are_saved_first() -> None:
    ram = GuestRam(WEB, 2 * GIB)
    saved = SavedMemory(ram.take_all())
    ram.write(1.0, 1.0)
    written = ram.dirty_pages
    assert saved.save(ram.left()) == written > 0
    assert saved.save(ram.left()) == 0, "each page is saved once"
    saved.take(2 * GIB // PAGE_BYTES // 2)  # groups are spread evenly, so half of all writes
    ram.write(1e6, 1.0)
    later = ram.dirty_pages - written
    assert abs(saved.save(ram.left()) - later / 2) < 0.05 * later
    stored_all(saved)
    ram.write(1.0, 1.0, 1e9)
    assert saved.save(ram.left()) == 0
    assert saved.saved_first < ram.dirty_pages
