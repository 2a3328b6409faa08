"""Keys, logins and tokens of a run, which are removed at its end.

Fingerprints of passwords and tokens stay, by which ``fusion collect`` still finds them in logs.
"""

from __future__ import annotations

import json
import os
from contextlib import suppress
from hashlib import sha256
from pathlib import Path
from typing import NamedTuple
from urllib.parse import quote

LOGIN, TOKEN, RUN_TOKEN = "api/login.json", "console-token", "run-token"
KEYS = ("api/key.pem", "console/key.pem")

#: Files below the folder of a run.
CREDENTIALS = (LOGIN, TOKEN, RUN_TOKEN, "console/sessions.json", *KEYS)

#: File of a supervisor, which has the login too. It stays, since a restarted supervisor needs it.
PLAN = "supervisor.plan"

_FINGERPRINTS = "fingerprints.json"


class Fingerprint(NamedTuple):
    """A text that can be recognised, but not read. ``total``, the sum of its bytes, rules out most
    places of a search at once.
    """

    length: int
    total: int
    salt: str
    digest: str

    @staticmethod
    def of(text: str) -> Fingerprint:
        raw, salt = text.encode(errors="replace"), os.urandom(8).hex()
        return Fingerprint(len(raw), sum(raw), salt, _digest(salt, raw))

    def matches(self, raw: bytes) -> bool:
        return _digest(self.salt, raw) == self.digest


def _digest(salt: str, raw: bytes) -> str:
    return sha256(salt.encode() + raw).hexdigest()


def spellings(secret: str) -> set[str]:
    """Return ``secret`` as it is, and as JSON, Python and URLs write it."""
    escaped = (json.dumps(secret)[1:-1], json.dumps(secret, ensure_ascii=False)[1:-1])
    return {secret, *escaped, repr(secret)[1:-1], quote(secret, safe="", errors="replace")}


def secrets_of(folder: Path) -> list[str]:
    """Return the password and the tokens of the run in ``folder``, as far as they can be read."""
    found = []
    with suppress(OSError, ValueError, KeyError, TypeError):
        password = str(json.loads((folder / LOGIN).read_bytes())["password"])
        found += [password, sha256(password.encode()).hexdigest()]  # clients send either
    for name in (TOKEN, RUN_TOKEN):
        with suppress(OSError, ValueError):
            found.append((folder / name).read_text(encoding="ascii").strip())
    return [secret for secret in found if secret]


def fingerprints_of(folder: Path) -> list[Fingerprint]:
    """Return the fingerprints of the secrets that were removed from the run in ``folder``."""
    try:
        rows = json.loads((folder / _FINGERPRINTS).read_bytes())
        return [Fingerprint(int(a), int(b), str(c), str(d)) for a, b, c, d in rows]
    except OSError, ValueError, TypeError:
        return []


def remove_credentials(folder: Path) -> None:
    """Remove them from the ``folder`` of a run that has ended."""
    if texts := [text for secret in secrets_of(folder) for text in spellings(secret)]:
        with suppress(OSError):  # a full disk must not keep them
            prints = [*fingerprints_of(folder), *map(Fingerprint.of, texts)]
            (folder / _FINGERPRINTS).touch(0o600)
            (folder / _FINGERPRINTS).write_text(json.dumps(prints), encoding="ascii")
    for name in CREDENTIALS:
        with suppress(OSError):
            (folder / name).unlink()
