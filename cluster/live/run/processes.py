"""Shutdown of a datacenter, and removal of the processes that a killed launcher has left.

This works without Ray. The processes of a run are those in its records, those in the session of the
launcher, and those with the folder of its Ray in their command line. No others are ended.
"""

from __future__ import annotations

import shutil
import subprocess
from contextlib import suppress
from dataclasses import replace
from enum import IntEnum
from pathlib import Path

from cluster.live.run.credentials import remove_credentials
from cluster.live.run.ending import request_end
from cluster.live.run.process_table import (
    Presence,
    alive,
    gone,
    identify,
    myself,
    presence_of,
    stop,
)
from cluster.live.run.process_table import send as _send
from cluster.live.run.process_table import stop_all as _stop_all
from cluster.live.run.role_records import recorded_roles
from cluster.live.run.run_state import LAST_STATE, RecordedProcess, RunState, read
from cluster.runtime.children import python_command
from cluster.system import signals
from cluster.system.process_errors import UnknownProcessError
from cluster.system.processes import ListedProcess, listed, program_name, status_of
from cluster.system.sessions import pids_in_session
from fusion.errors import FusionError, Refused

__all__ = [
    "RAY_FOLDER_PREFIX",
    "RayShutdown",
    "alive",
    "identify",
    "myself",
    "processes_of",
    "remove_leftovers",
    "remove_ray_folder",
    "shut_down",
    "shut_down_by_ray",
    "stop",
]

#: Only folders with this prefix are removed as Ray's.
RAY_FOLDER_PREFIX = "fusion-ray-"

_ASK_S = 1.0  # time for processes to end after SIGTERM


class RayShutdown(IntEnum):
    """Exit codes of the program that ends a datacenter through Ray."""

    DONE = 0
    FAILED = 1
    REFUSED = 2
    NO_RAY = 3
    NOT_RUNNING = 4


def processes_of(state: RunState) -> list[RecordedProcess]:
    """Return all processes of a run that may be running, except its launcher and the caller."""
    me = myself("this process").pid
    known = (*recorded_roles(Path(state.folder)), *state.processes)
    recorded = {(process.pid, process.started): process.what for process in known}
    table = listed()
    in_session = _session_of(state, table)
    found = []
    for process in table:
        what = recorded.get((process.pid, process.started))
        is_of_ray = bool(state.ray_folder) and state.ray_folder in process.command
        if what is None and (process.pid in in_session or is_of_ray):
            what = _described(process)
        if what is not None:
            found.append(RecordedProcess(process.pid, process.started, what))
    inspected = {process.pid for process in table}
    unlisted = {process.pid: process for process in known if process.pid not in inspected}
    found += filter(alive, unlisted.values())
    return [process for process in found if process.pid not in (me, state.launcher.pid)]


def _described(process: ListedProcess) -> str:
    """Return the program in a command line: ``raylet``, ``dashboard.py``, ``ray::IDLE``."""
    names = [program_name(word) for word in process.arguments if not word.startswith("-")]
    programs = [name for name in names if name and not name.lower().startswith("python")]
    return next(iter(programs), process.command)


def _session_of(state: RunState, table: list[ListedProcess]) -> set[int]:
    """Return the pids in the session of the launcher, if only its children can be in that."""
    if not state.own_session:
        return set()
    try:
        leader = status_of(state.launcher.pid)
    except UnknownProcessError:
        return set()  # the session may be a stranger's
    if leader is not None and leader.started != state.launcher.started:
        return set()  # another process has the number now
    return pids_in_session(state.launcher.pid, table)


def remove_leftovers(state: RunState) -> None:
    """End all processes of a run but its launcher, then remove Ray's folder, secrets and state.

    Raises ``FusionError`` with the processes that could not be ended.
    """
    try:
        _stop_all(lambda: processes_of(state), _ASK_S)
    except TimeoutError as error:
        raise FusionError(f"datacenter {state.datacenter}: {error}; kill them manually") from error
    remove_ray_folder(state)
    if state.libvirt is not None:
        state.libvirt.remove()
    _close_folder(state)
    if state.file.exists() and read(state.file).launcher == state.launcher:
        state.remove()


def remove_ray_folder(state: RunState) -> None:
    """Remove the folder of the launcher's own Ray. On Windows, files that are open remain."""
    folder = Path(state.ray_folder)
    if folder.name.startswith(RAY_FOLDER_PREFIX):
        shutil.rmtree(folder, ignore_errors=True)


def _close_folder(state: RunState) -> None:
    """Leave the folder of a run without secrets, and with its last state."""
    folder = Path(state.folder)
    if folder.is_absolute() and folder.is_dir():
        remove_credentials(folder)
        with suppress(OSError):  # a full disk must not prevent the end
            last = replace(state, console_url=state.console_url.partition("?")[0], origin=None)
            last.save(folder / LAST_STATE)


def shut_down(state: RunState, grace_s: float = 30.0) -> None:
    """End a datacenter by its launcher or its relay, if that still runs, and remove leftovers.

    Raises ``FusionError`` with the processes that could not be ended.
    """
    check_can_be_ended(state)
    if state.supervisor:
        _shut_down_everywhere(state, grace_s)
    else:
        _send(state.launcher, signals.TERMINATE)
    if not gone([state.launcher], 0.0 if state.supervisor else grace_s):
        stop(state.launcher, 0.0)
        gone([state.launcher], 5.0)
        _check_launcher_known(state)
    if state.file.exists() and (last := read(state.file)).folder == state.folder:
        state = last  # the launcher may have recorded more processes
    remove_leftovers(state)


def check_can_be_ended(state: RunState) -> None:
    """Raise ``Refused`` for a datacenter within a program, which would end with it.

    A datacenter whose launcher cannot be inspected is refused too.
    """
    _check_launcher_known(state)
    if state.embedded and alive(state.launcher):
        raise Refused(
            f"datacenter {state.datacenter} is simulated inside a Python program (pid "
            f"{state.launcher.pid}); close it there, or stop that program"
        )


def _check_launcher_known(state: RunState) -> None:
    if presence_of(state.launcher) is Presence.UNKNOWN:
        raise Refused(
            f"datacenter {state.datacenter} may still be running, but its launcher (pid "
            f"{state.launcher.pid}) cannot be inspected; try again, or check that process and "
            "kill it manually"
        )


def _shut_down_everywhere(state: RunState, grace_s: float) -> None:
    """End a datacenter on all machines, by the relay of this one or else by its Ray.

    Without a Ray that answers, its processes have ended with it.
    """
    if alive(state.launcher):
        request_end(Path(state.folder))
        if gone([state.launcher], grace_s) and not state.file.exists():
            return
    outcome, text = shut_down_by_ray(state.ray_address, "--namespace", state.supervisor)
    if outcome in (RayShutdown.FAILED, RayShutdown.REFUSED):
        raise FusionError(
            f"datacenter {state.datacenter} is running on other machines and can't be stopped "
            f"from this one ({text}); start the Ray node here, or run 'fusion down' on another "
            "machine"
        )


def shut_down_by_ray(address: str, *options: str) -> tuple[RayShutdown, str]:
    """End a datacenter with a supervisor; return the outcome, with its name or with the reason."""
    program = python_command("cluster.live.launch.detached.shutdown")
    done = subprocess.run(
        [*program, *options, "--", address],
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    *_, last = ["Ray aborted the attempt", *done.stdout.splitlines()]
    known = done.stdout and done.returncode in set(RayShutdown)
    return RayShutdown(done.returncode) if known else RayShutdown.FAILED, last
