"""Commands and variables of child processes: of our own, and of users' programs."""

from __future__ import annotations

import os
import sys

#: Prefix of a variable that keeps the user's value of another: empty if unset, or else ``=VALUE``.
_BEFORE = "BEFORE_FUSION_"


def python_command(module: str, *arguments: object) -> tuple[str, ...]:
    """Return the command that runs one of our modules.

    It imports nothing from the current folder, where users may have a ``cluster.py``.
    """
    return (sys.executable, "-P", "-m", module, *map(str, arguments))


def import_path() -> str:
    """Return a ``PYTHONPATH`` with which a child, in any folder, imports what this process does."""
    return os.pathsep.join(map(os.path.abspath, sys.path))


def set_own_variable(name: str, value: str) -> None:
    """Set a variable for this process and our children, but not for users' programs."""
    os.environ.setdefault(_BEFORE + name, f"={os.environ[name]}" if name in os.environ else "")
    os.environ[name] = value


def users_variables() -> dict[str, str]:
    """Return the variables of this process, without the changes of ``set_own_variable``."""
    variables = dict(os.environ)
    for kept in [name for name in variables if name.startswith(_BEFORE)]:
        name, before = kept.removeprefix(_BEFORE), variables.pop(kept)
        variables.pop(name, None)
        if before:
            variables[name] = before[1:]
    return variables
