"""States of alerts over a run, which follow from their conditions as they do in Prometheus."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray


class AlertStates(NamedTuple):
    """Tables with a row for each alert, and a column for each evaluation."""

    active: NDArray[np.bool_]  # pending or firing
    firing: NDArray[np.bool_]
    active_since_ms: NDArray[np.int64]


def alert_states(
    holds: NDArray[np.bool_], times_ms: NDArray[np.int64], for_ms: int, keep_firing_ms: int
) -> AlertStates:
    """Return the states of alerts whose condition ``holds`` at some of ``times_ms``.

    The time for which an alert keeps firing counts from the first evaluation without its condition.
    """
    states = AlertStates(
        np.zeros_like(holds), np.zeros_like(holds), np.zeros(holds.shape, np.int64)
    )
    held = active = firing = np.zeros(len(holds), bool)
    since_ms = ended_ms = np.zeros(len(holds), np.int64)
    for column, now_ms in enumerate(times_ms):
        holds_now = holds[:, column]
        ended_ms = np.where(held, now_ms, ended_ms)
        keeps_firing = firing & (now_ms - ended_ms < keep_firing_ms)
        since_ms = np.where(active, since_ms, now_ms)
        held, active = holds_now, holds_now | keeps_firing
        firing = active & (now_ms - since_ms >= for_ms)
        states.active[:, column], states.firing[:, column] = active, firing
        states.active_since_ms[:, column] = since_ms
    return states
