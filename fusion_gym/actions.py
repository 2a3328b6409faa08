"""Actions as agents of any library send them."""

from __future__ import annotations

from typing import Any

import numpy as np

from fusion.agents.policies import numbers


def whole(action: Any, count: int) -> list[int] | None:
    """Return the ``count`` whole numbers of ``action``; ``None`` if it has something else."""
    if isinstance(action, np.ndarray) and action.dtype.kind == "i" and action.shape == (count,):
        usual: list[int] = action.tolist()
        return usual
    try:
        return numbers(action, count)
    except TypeError, ValueError, OverflowError:
        return None
