"""Sessions of logged-in users. They end after half an hour without a request."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass

IDLE_S = 1800

#: Most clients never log out. Beyond this number, the session that was idle longest ends.
_MOST = 10_000


@dataclass(slots=True)
class Session:
    user: str
    used_s: float


class Sessions:
    """Open sessions by their tokens, with the one used last at the end."""

    def __init__(self, elapsed_s: Callable[[], float], new_token: Callable[[], str]) -> None:
        self._elapsed_s = elapsed_s
        self._new_token = new_token
        self._open: dict[str, Session] = {}

    def begin(self, user: str) -> str:
        """Return the token of a new session of ``user``."""
        if len(self._open) >= _MOST:
            del self._open[next(iter(self._open))]
        token = self._new_token()
        self._open[token] = Session(user, self._elapsed_s())
        return token

    def user_of(self, token: str) -> str | None:
        """Return the user of the session, which lives on, or ``None`` if it has ended."""
        session = self._open.pop(token, None)
        if session is None or self._elapsed_s() - session.used_s > IDLE_S:
            return None
        session.used_s = self._elapsed_s()
        self._open[token] = session
        return session.user

    def end(self, token: str) -> None:
        self._open.pop(token, None)

    def end_all_of(self, user: str) -> None:
        self._open = {token: one for token, one in self._open.items() if one.user != user}
