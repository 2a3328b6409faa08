"""Settings of Ray's token authentication, made before Ray is imported."""

from __future__ import annotations

import os
import secrets
from importlib.metadata import version
from pathlib import Path

TOKEN = "RAY_AUTH_TOKEN"
_MODE = "RAY_AUTH_MODE"
_TOKEN_FILE = "RAY_AUTH_TOKEN_PATH"
_OF_KUBERNETES = "RAY_ENABLE_K8S_TOKEN_AUTH"

#: From this version on, Ray uses tokens by default.
_BY_DEFAULT = (2, 61)


def protect_ray_of_our_own() -> None:
    """Make the Ray that is started next require a token that only its own processes have.

    By default Ray stores a token in the user's home, where later clusters would use it as well.
    """
    for variable in (_TOKEN_FILE, _OF_KUBERNETES):
        os.environ.pop(variable, None)
    os.environ[_MODE] = "token"
    os.environ[TOKEN] = secrets.token_hex(32)


def use(*, asked_for: bool) -> None:
    """Make Ray, which is not imported yet, send its token to the cluster, or none.

    Ray joins only clusters with the mode of its own, and its default depends on the version.
    """
    os.environ[_MODE] = "token" if asked_for else "disabled"


def mode() -> str:
    """Return the mode that the environment sets for Ray: ``token``, ``disabled`` or ""."""
    return os.environ.get(_MODE, "").lower()


def is_default() -> bool:
    """Return whether this version of Ray sends a token if no mode is set."""
    major, minor = version("ray").split(".")[:2]
    return (int(major), int(minor)) >= _BY_DEFAULT


def is_of_kubernetes() -> bool:
    """Return whether Ray uses tokens of Kubernetes, which it fetches itself."""
    return os.environ.get(_OF_KUBERNETES, "").lower() in ("1", "true")


def found() -> str:
    """Return the token that Ray uses on this machine, or "" if there is none."""
    if token := os.environ.get(TOKEN, "").strip():
        return token
    home = os.environ.get("HOME", ".")
    for file in filter(None, (os.environ.get(_TOKEN_FILE), f"{home}/.ray/auth_token")):
        try:
            first, *_ = [*Path(file).read_text(encoding="utf-8").splitlines(), ""]
        except OSError, ValueError:
            continue
        if token := first.strip():
            return token
    return ""
