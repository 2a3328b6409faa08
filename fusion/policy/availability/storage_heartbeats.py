"""Storage heartbeats of all hosts: the ages of their last lease renewals, and what these show."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

import numpy as np

from fusion.arrays import Bools, Floats, some

#: The age of the last renewal of a life that has ended.
LONG_AGO_S = 1e9


@dataclass(frozen=True, slots=True)
class HeartbeatReading:
    """Ages of the last renewals, by array and host ``[A, H]``, for
    ``detector.verdicts``, and the hosts that report to be isolated ``[H]``.

    Where ``renewed`` is False, the array has no renewal on record. There ``age_s`` is the time that
    the host had for one, infinite while that is too short to judge by.
    """

    arrays: tuple[str, ...]
    age_s: Floats
    renewed: Bools
    reports_isolated: Bools

    @property
    def silent(self) -> tuple[str, ...]:
        """Arrays without an answer to judge any host by."""
        return tuple(
            name
            for name, age_s in zip(self.arrays, self.age_s, strict=True)
            if not some(np.isfinite(age_s))
        )

    def youngest_s(self, row: int) -> float:
        """Return the age of a host's last renewal on any array; infinite if there is none."""
        renewed = self.renewed[:, row]
        return float(self.age_s[:, row].min(initial=np.inf, where=renewed))

    def oldest_s(self, row: int, arrays: Sequence[str]) -> float:
        """Return the highest age of a host's last renewals on ``arrays``, 0 without any."""
        ages_s = self.age_s[self._places(arrays), row]
        return float(ages_s.max(initial=0.0, where=ages_s < LONG_AGO_S))

    def has_rebooted(self, row: int) -> bool:
        """Return whether an array has renewals of a later incarnation of a host."""
        return some(self.age_s[:, row] == LONG_AGO_S)

    def late(self, row: int, limit_s: float) -> tuple[str, ...]:
        """Return the arrays on which the last renewal of a host is older than ``limit_s``.

        A host whose life has ended is not late: it is about to register again.
        """
        return tuple(
            name
            for name, age_s in zip(self.arrays, self.age_s[:, row].tolist(), strict=True)
            if limit_s < age_s < LONG_AGO_S
        )

    def renews_longer(
        self, other: int, row: int, arrays: Sequence[str], *, limit_s: float, by_s: float
    ) -> bool:
        """Return whether the host ``other`` went on to renew its leases, for longer than ``by_s``,
        on those of ``arrays`` where the renewals of ``row`` are older than ``limit_s``.
        """
        places = self._places(arrays)
        age_s = self.age_s[places, row]
        later = self.age_s[places, other] < age_s - by_s
        return bool(np.all(later | (age_s <= limit_s)))

    def evidence(self, row: int, limit_s: float) -> list[str]:
        """Return clauses about the last renewals of a host, and its own judgement."""
        found = [
            f"storage {name} {_renewal(age_s, limit_s)}"
            for name, age_s in zip(self.arrays, self.age_s[:, row].tolist(), strict=True)
            if np.isfinite(age_s)
        ]
        if self.reports_isolated[row]:
            found.append("the host reports that it is isolated")
        return found

    def _places(self, arrays: Sequence[str]) -> list[int]:
        return [self.arrays.index(array) for array in arrays if array in self.arrays]


def _renewal(age_s: float, limit_s: float) -> str:
    if age_s >= LONG_AGO_S:
        return "has only had heartbeats since the host restarted"
    if age_s > limit_s:
        return f"has had no heartbeat for {age_s:.1f} s"
    return f"had a heartbeat {age_s:.1f} s ago"
