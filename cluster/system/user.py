"""The user of this process, and the folder for the user's datacenters."""

from __future__ import annotations

import os
import sys
from pathlib import Path


def state_home(program: str) -> Path:
    """Return the usual folder in which ``program`` keeps logs and state for this user."""
    if sys.platform == "win32":
        import platformdirs

        return platformdirs.user_state_path(program, appauthor=False)
    state = os.environ.get("XDG_STATE_HOME")
    return (Path(state) if state else Path.home() / ".local" / "state") / program


def user_id() -> int:
    """Return the number that ``stat`` gives as the owner of this user's files."""
    if sys.platform == "win32":
        return 0
    return os.getuid()


def can_keep_secrets(folder: Path) -> bool:
    """Return whether files in ``folder`` can be kept from other users.

    Unix has modes for that. Files of Windows inherit the rights of their folder, which are known to
    be private only within the user's profile.
    """
    if sys.platform == "win32":
        profile = Path.home(), state_home("any").parent
        return any(folder.resolve().is_relative_to(each.resolve()) for each in profile)
    return True
