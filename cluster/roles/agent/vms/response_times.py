"""Response times of arrays, as the lease renewals of a process measure them."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Iterable

#: Time that the kept measurements cover while the array responds.
_KEPT_S = 30.0
#: Measurements that must be slow. A single outage or takeover gives only one.
_SLOW_MEASUREMENTS = 3


class ResponseTimes:
    """Measures the time from a renewal to its response, or to that of a repetition.

    Measurements do not overlap, so renewals that were queued during an outage count as one.
    """

    def __init__(self, arrays: Iterable[str], renewal_s: float) -> None:
        kept = max(math.ceil(_KEPT_S / renewal_s), _SLOW_MEASUREMENTS)
        self._measured_s = {array: deque[float](maxlen=kept) for array in arrays}
        self._began_s: dict[str, float] = {}  # of the present measurement, by array

    def note_request(self, array: str, now_s: float) -> None:
        self._began_s.setdefault(array, now_s)

    def note_response(self, array: str, sent_s: float, now_s: float) -> None:
        """Note the response to a renewal that was sent at ``sent_s``."""
        if sent_s >= self._began_s.get(array, math.inf):
            self._measured_s[array].append(now_s - self._began_s.pop(array))

    def recurring_s(self) -> dict[str, float]:
        """Return the longest response time that recurs, by array; callable from any thread."""
        ranked = {array: sorted(times_s.copy()) for array, times_s in self._measured_s.items()}
        return {
            array: times_s[-_SLOW_MEASUREMENTS]
            for array, times_s in ranked.items()
            if len(times_s) >= _SLOW_MEASUREMENTS
        }
