"""Sessions, by which all descendants of a process are found, also after their parents have ended.

On Windows, a job takes the place of the session. Its processes are killed when the leader ends.
"""

from __future__ import annotations

import os
import sys
from collections.abc import Iterable
from contextlib import suppress

from cluster.system.processes import ListedProcess

if sys.platform == "win32":
    from cluster.system import windows


def begin_session() -> None:
    """Make this process the leader of a session, where the system permits that."""
    with suppress(OSError):  # Unix does not permit it to the leader of a process group
        if sys.platform == "win32":
            windows.create_job(os.getpid(), _job_name(os.getpid()))
        else:
            os.setsid()


def kill_descendants_at_exit() -> None:
    """Have Windows kill all further descendants when this process ends.

    It gives a process no time to do so when its terminal is closed. Unix sends ``HANG_UP``.
    """
    if sys.platform == "win32":
        begin_session()


def leads_session() -> bool:
    if sys.platform == "win32":
        return os.getpid() in windows.pids_in_job(_job_name(os.getpid()))
    return os.getsid(0) == os.getpid()


def pids_in_session(leader: int, processes: Iterable[ListedProcess]) -> set[int]:
    """Return those of ``processes`` that are in the session of the pid ``leader``."""
    if sys.platform == "win32":
        return {each.pid for each in processes} & windows.pids_in_job(_job_name(leader))
    return {each.pid for each in processes if each.session == leader}


def _job_name(leader: int) -> str:
    return f"session-{leader}"
