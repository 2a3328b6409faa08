"""Recovery of a datacenter, as the measurements of a run show it."""

from __future__ import annotations

from collections.abc import Sequence

from fusion.chaos.experiment.evidence import Measurement

#: Number of measurements for which nothing may happen.
STABLE_SAMPLES = 3

_SHARES = "answered_share", "traffic_answered_share"


def all_answered(samples: Sequence[Measurement], since_s: float) -> bool:
    """Return whether no request of clients and VMs failed in the last measurements, all of them
    after ``since_s``.
    """
    last = samples[-STABLE_SAMPLES:]
    return (
        len(last) == STABLE_SAMPLES
        and last[0].at_s >= since_s
        and all(sample.values.get(name, 1.0) == 1.0 for sample in last for name in _SHARES)
    )
