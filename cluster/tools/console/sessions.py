"""Sessions of users who logged in at the console.

A file that only its owner reads has them, so that they outlive the process of the server. It has
digests of their secrets, which open nothing.
"""

from __future__ import annotations

import json
import secrets
from collections.abc import Callable
from dataclasses import asdict, dataclass
from hashlib import sha256
from pathlib import Path

from cluster.live.servers import private_files

#: A session ends after this time without a request. An open page sends some all the time.
IDLE_S = 12 * 3600.0

#: Beyond this number, the session that was idle longest ends.
MOST = 1000


@dataclass(slots=True)
class Session:
    user: str
    password: str  # digest of the stored one: a new password ends the session
    used_s: float = 0.0


class Sessions:
    """Open sessions by digests of their secrets, with the one used last at the end."""

    def __init__(self, file: Path, elapsed_s: Callable[[], float]) -> None:
        self._file = file
        self._elapsed_s = elapsed_s
        self._open = {
            key: Session(entry["user"], entry["password"], elapsed_s())
            for key, entry in _stored(file).items()
        }

    def begin(self, user: str, password: str) -> str:
        """Return the secret of a new session."""
        if len(self._open) >= MOST:
            del self._open[next(iter(self._open))]
        secret = secrets.token_urlsafe(24)
        self._open[_key(secret)] = Session(user, password, self._elapsed_s())
        self._save()
        return secret

    def find(self, secret: str) -> Session | None:
        """Return a session, which lives on."""
        session = self._open.get(_key(secret))
        if session is None:
            return None
        if self._elapsed_s() - session.used_s > IDLE_S:
            self.end(secret)
            return None
        del self._open[_key(secret)]  # for its place at the end
        session.used_s = self._elapsed_s()
        self._open[_key(secret)] = session
        return session

    def end(self, secret: str) -> None:
        if self._open.pop(_key(secret), None):
            self._save()

    def _save(self) -> None:
        entries = {key: asdict(session) for key, session in self._open.items()}
        private_files.write(self._file, json.dumps(entries).encode())


def _key(secret: str) -> str:
    return sha256(secret.encode()).hexdigest()


def _stored(file: Path) -> dict[str, dict[str, str]]:
    """Return the sessions in ``file``; none if it is damaged: users log in again."""
    try:
        entries: dict[str, dict[str, str]] = json.loads(file.read_bytes())
    except OSError, ValueError:
        return {}
    return entries
