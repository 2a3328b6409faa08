"""Array functions that give the same results on any CPU, so that runs repeat.

NumPy and BLAS choose their code by the CPU. That changes the last bit of functions such as ``exp``,
and the order of the sums in ``@``. Arithmetic, ``sqrt``, ``sum`` and stable sorts aren't affected.
"""

from collections.abc import Callable
from typing import Any

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Floats


def rounded(values: Floats) -> Floats:
    """Round to 24 bits. Of values that differ in their last bit, one in 500 million still does."""
    return values.astype(np.float32).astype(np.float64)


def _rounding(function: np.ufunc) -> Callable[..., Floats]:
    return lambda *values: rounded(function(*values))


exp, expm1, log10, power, sin = map(_rounding, (np.exp, np.expm1, np.log10, np.power, np.sin))


def dot(left: NDArray[Any], right: NDArray[Any]) -> Any:
    """Return ``left @ right`` for vectors and matrices, summed in a fixed order."""
    if right.ndim == 1:
        return np.add.reduce(left * right, axis=-1)
    return np.add.reduce(left[..., np.newaxis] * right, axis=-2)
