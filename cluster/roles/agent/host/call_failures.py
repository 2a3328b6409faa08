"""Log lines for calls that fail for a while: one at the first failure, one at the next success."""

from __future__ import annotations

from cluster.runtime.clock import Clock
from cluster.runtime.log import Logger

log = Logger(__name__)


class CallFailures:
    """Logs the first failure of a kind of call, and the first success after it."""

    def __init__(self, what: str, clock: Clock) -> None:
        self._what = what
        self._clock = clock
        self._since_s: float | None = None

    def note_failure(self, reason: str) -> None:
        """Note a failed call; further ones before a success are not logged."""
        if self._since_s is None:
            self._since_s = self._clock.now()
            log.warning(f"{self._what} failed; retrying until it succeeds", reason=reason)

    def note_success(self) -> None:
        """Note a successful call."""
        if self._since_s is not None:
            lasting_s = self._clock.now() - self._since_s
            log.info(f"{self._what} is working again", outage_s=round(lasting_s, 3))
            self._since_s = None
