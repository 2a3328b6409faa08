"""Division of entries into consecutive blocks."""

import numpy as np
import pytest

from fusion.base.blocks import block_of


@pytest.mark.parametrize(
    ("count", "blocks", "sizes"),
    [(1033, 4, [259, 259, 259, 256]), (8, 4, [2] * 4), (5, 4, [2, 1, 1, 1]), (3, 4, [1, 1, 1, 0])],
)
def test_sizes_of_blocks(count, blocks, sizes):
    found = block_of(np.arange(count), count, blocks)
    assert np.bincount(found, minlength=blocks).tolist() == sizes
    assert [block_of(index, count, blocks) for index in range(count)] == found.tolist()
