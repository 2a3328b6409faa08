"""Name and password of the first user of the REST interface, in a file that only its owner reads.

They stay the same while the datacenter runs, even if the process of the interface is restarted.
"""

from __future__ import annotations

import json
import os
import secrets
from dataclasses import asdict, dataclass
from pathlib import Path

from cluster.live.servers import private_files

#: Gives the password; without it, each launch has a new one.
PASSWORD_VARIABLE = "FUSION_API_PASSWORD"

USER = "admin"
FOLDER = "api"
CERTIFICATE = "certificate.pem"
_FILE = "login.json"


@dataclass(frozen=True, slots=True)
class Login:
    user: str
    password: str


def new_login() -> Login:
    return Login(USER, os.environ.get(PASSWORD_VARIABLE) or secrets.token_urlsafe(12))


def write(folder: Path, login: Login | None = None) -> Login:
    """Write the login of the run in ``folder``, by default a new one, and return it."""
    login = login or new_login()
    private_files.write(folder / FOLDER / _FILE, json.dumps(asdict(login)).encode())
    return login


def read(folder: Path) -> Login:
    return Login(**json.loads((folder / FOLDER / _FILE).read_bytes()))
