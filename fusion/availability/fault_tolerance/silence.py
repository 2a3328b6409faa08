"""Detection of a silent peer by a host that may itself have been suspended."""

from __future__ import annotations

#: Number of messages in a timeout, so that single late ones are no silence.
CHECKS_PER_TIMEOUT = 8


class Silence:
    """Silence of a peer, as of regular checks.

    A host calls ``hear`` for each message of its peer, and ``check`` every ``check_s``. A host that
    was suspended may run its check before it reads the messages that have arrived meanwhile, and
    would suspect a healthy peer. So time between two checks counts only up to twice their interval.
    """

    def __init__(self, timeout_s: float, check_s: float, now_s: float) -> None:
        self.check_s = check_s
        self._timeout_s = timeout_s
        self._heard_s = self._checked_s = now_s

    def hear(self, now_s: float) -> None:
        """Note a message of the peer."""
        self._heard_s = max(self._heard_s, now_s)

    def lasts_s(self, now_s: float) -> float:
        """Return the time since the last message."""
        return now_s - self._heard_s

    def check(self, now_s: float) -> bool:
        """Return whether the peer has been silent for too long."""
        gap_s, self._checked_s = now_s - self._checked_s, now_s
        if gap_s > 2 * self.check_s:
            self._heard_s = min(self._heard_s + gap_s - self.check_s, now_s)
        return now_s - self._heard_s >= self._timeout_s
