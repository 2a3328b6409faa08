"""Array types of the model, and fast forms of some NumPy functions for short arrays."""

from collections.abc import Sequence
from typing import Any

import numpy as np
from numpy.typing import NDArray

type Floats = NDArray[np.float64]
type Ints = NDArray[np.int64]
type Codes = NDArray[np.int8]
type Bools = NDArray[np.bool_]


def grown[Scalar: np.generic](
    column: NDArray[Scalar], rows: int, value: float = 0
) -> NDArray[Scalar]:
    """Return a copy of ``column`` with ``rows`` rows; the added ones have ``value``."""
    larger = np.zeros((rows, *column.shape[1:]), dtype=column.dtype)
    larger[: len(column)] = column
    if value:
        larger[len(column) :] = value
    return larger


def joined[Scalar: np.generic](columns: Sequence[NDArray[Scalar]]) -> NDArray[Scalar]:
    """Return the concatenation of columns of one type, in a third of the time of
    ``np.concatenate``.

    The result is read-only. Without any column it is an empty column of floats.
    """
    together = b"".join(columns)
    return np.frombuffer(together, columns[0].dtype if columns else np.float64)


def sums(row: Ints, values: NDArray[np.float64 | np.int64], rows: int) -> Floats:
    """Return, for each of ``rows`` rows, the sum of the ``values`` whose ``row`` it is."""
    if not len(values):  # bincount ignores the type of its weights if there are none
        return np.zeros(rows)
    return np.bincount(row, values, rows)


def filled(rows: int, value: int) -> Ints:
    """Return a column of one value, in a third of the time of ``np.full``."""
    column = np.empty(rows, dtype=np.int64)
    column.fill(value)
    return column


def places(holds: Bools) -> Ints:
    """Return the indices of true entries, in a tenth of the time of ``np.flatnonzero``."""
    return holds.nonzero()[0]


def some(holds: Bools) -> bool:
    """Return whether any entry is true, in a tenth of the time of ``np.any``."""
    return 1 in holds.tobytes()


def every(holds: Bools) -> bool:
    """Return whether all entries are true, in a tenth of the time of ``np.all``."""
    return 0 not in holds.tobytes()


def same(one: NDArray[Any], other: NDArray[Any]) -> bool:
    """Return whether two columns of one type have equal bytes, in a fifth of the time of
    ``np.array_equal``.

    Not for floats: 0 and -0 are equal and have different bytes.
    """
    return one is other or one.tobytes() == other.tobytes()


def percentiles(values: Floats, percents: Sequence[float]) -> list[float]:
    """Return percentiles of ``values``, in a tenth of the time of ``np.percentile`` for few."""
    ordered = np.sort(values)
    last = len(ordered) - 1
    found = []
    for percent in percents:
        rank = percent / 100 * last
        below = int(rank)
        low, high = float(ordered[below]), float(ordered[min(below + 1, last)])
        share = rank - below
        nearer_low = low + (high - low) * share
        found.append(nearer_low if share < 0.5 else high - (high - low) * (1 - share))
    return found
