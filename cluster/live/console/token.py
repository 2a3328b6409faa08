"""Token of the console, in a file that only its owner reads.

It stays the same while the datacenter runs, even if the process of the console is restarted.
"""

from __future__ import annotations

import secrets
from pathlib import Path

from cluster.live.servers import private_files

_FILE = "console-token"


def write(folder: Path) -> str:
    """Write a new token for the run in ``folder``, and return it."""
    token = secrets.token_urlsafe(18)
    private_files.write(folder / _FILE, token.encode())
    return token


def read(folder: Path) -> str:
    return (folder / _FILE).read_text(encoding="ascii")


def exists(folder: Path) -> bool:
    return (folder / _FILE).exists()
