"""Calls of Windows that neither Python nor psutil offers.

Events and jobs are objects of the kernel with a name, and exist while any process has a handle of
them. Only their user can open them. A *job* is a set of processes, which all their children join.
"""

from __future__ import annotations

import ctypes
import msvcrt
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from ctypes import wintypes

assert sys.platform == "win32"

_KERNEL = ctypes.WinDLL("kernel32", use_last_error=True)
for _function in (
    _KERNEL.CreateEventW,
    _KERNEL.OpenEventW,
    _KERNEL.CreateJobObjectW,
    _KERNEL.OpenJobObjectW,
    _KERNEL.OpenProcess,
):
    _function.restype = wintypes.HANDLE

Handle = wintypes.HANDLE

_THIS_PROCESS = Handle(-1)
_FOREVER = wintypes.DWORD(-1)

# Rights of access.
_SYNCHRONIZE = 0x100000
_EVENT_MODIFY_STATE = 0x2
_JOB_OBJECT_QUERY = 0x4
_PROCESS_TERMINATE = 0x1
_PROCESS_DUP_HANDLE = 0x40
_PROCESS_SET_QUOTA = 0x100

_DUPLICATE_SAME_ACCESS = 0x2
_WAIT_OBJECT_0 = 0
_SYSTEM_TIME_OF_DAY = 3
_ENABLE_VIRTUAL_TERMINAL_PROCESSING = 0x4

# Kinds of information on a job, and its limits.
_JOB_PROCESS_IDS = 3
_JOB_EXTENDED_LIMITS = 9
_LIMIT_PROCESS_MEMORY = 0x100
_LIMIT_KILL_ON_JOB_CLOSE = 0x2000

_LONGEST_PATH = 32768

#: More processes than any datacenter on one machine has.
_MOST_PROCESSES = 8192


class _JobLimits(ctypes.Structure):
    """``JOBOBJECT_EXTENDED_LIMIT_INFORMATION`` of 64-bit Windows; unused fields are joined."""

    _fields_ = (
        ("time_limits", ctypes.c_int64 * 2),
        ("flags", wintypes.DWORD),
        ("working_set_and_scheduling", ctypes.c_uint64 * 5),
        ("io_counters", ctypes.c_uint64 * 6),
        ("process_memory_bytes", ctypes.c_size_t),
        ("job_memory_and_peaks", ctypes.c_size_t * 3),
    )


class _JobProcesses(ctypes.Structure):
    """``JOBOBJECT_BASIC_PROCESS_ID_LIST``."""

    _fields_ = (
        ("assigned", wintypes.DWORD),
        ("listed", wintypes.DWORD),
        ("pids", ctypes.c_size_t * _MOST_PROCESSES),
    )


class _TimeOfDay(ctypes.Structure):
    """``SYSTEM_TIMEOFDAY_INFORMATION``, in steps of 100 ns."""

    _fields_ = (
        ("boot", ctypes.c_int64),
        ("now_and_time_zone", ctypes.c_int64 * 3),
        ("corrections_of_boot", ctypes.c_int64),
        ("sleep", ctypes.c_int64),
    )


def _full_name(name: str) -> str:
    """Return the name under which all logins of the user find an object."""
    return f"Global\\fusion-{name}"


def _checked(result: int | None) -> int:
    if not result:
        raise ctypes.WinError(ctypes.get_last_error())
    return result


def close(handle: Handle) -> None:
    _KERNEL.CloseHandle(handle)


@contextmanager
def _closing(result: int | None) -> Iterator[Handle | None]:
    """Yield the handle that a call has returned, or None if it has failed."""
    handle = Handle(result) if result else None
    try:
        yield handle
    finally:
        if handle is not None:
            close(handle)


def terminate_this_process(code: int) -> None:
    _KERNEL.TerminateProcess(_THIS_PROCESS, code)


def short_path(path: str) -> str:
    """Return the short name of an existing file or folder; ``path`` itself if it has none."""
    found = ctypes.create_unicode_buffer(_LONGEST_PATH)
    return found.value if _KERNEL.GetShortPathNameW(path, found, len(found)) else path


def boot_time() -> int:
    """Return the instant of the boot, which stays the same when the clock is set.

    psutil has only one that moves with the clock, and by a second from call to call.
    """
    times = _TimeOfDay()
    ctypes.WinDLL("ntdll").NtQuerySystemInformation(
        _SYSTEM_TIME_OF_DAY, ctypes.byref(times), ctypes.sizeof(times), None
    )
    return int(times.boot - times.corrections_of_boot)


def enable_escape_sequences(descriptor: int) -> None:
    """Have the console of ``descriptor`` show colours, and move its cursor, if it is one."""
    console = Handle(msvcrt.get_osfhandle(descriptor))
    mode = wintypes.DWORD()
    if _KERNEL.GetConsoleMode(console, ctypes.byref(mode)):
        _KERNEL.SetConsoleMode(console, mode.value | _ENABLE_VIRTUAL_TERMINAL_PROCESSING)


# --- events


def create_event(name: str) -> Handle:
    """Return the event of that name; a new one is not set. Raises ``OSError``."""
    stays_set = True
    return Handle(_checked(_KERNEL.CreateEventW(None, stays_set, False, _full_name(name))))


def create_event_in(pid: int, name: str) -> None:
    """Create an event that exists until the process ``pid`` ends. Raises ``OSError``."""
    with (
        _closing(create_event(name).value) as event,
        _closing(_checked(_KERNEL.OpenProcess(_PROCESS_DUP_HANDLE, False, pid))) as process,
    ):
        copy = ctypes.byref(Handle())
        _checked(
            _KERNEL.DuplicateHandle(
                _THIS_PROCESS, event, process, copy, 0, False, _DUPLICATE_SAME_ACCESS
            )
        )


def change_event(name: str, *, is_set: bool) -> bool:
    """Set or reset an event; return False if it does not exist."""
    with _closing(_KERNEL.OpenEventW(_EVENT_MODIFY_STATE, False, _full_name(name))) as event:
        change = _KERNEL.SetEvent if is_set else _KERNEL.ResetEvent
        return event is not None and bool(change(event))


def is_event_set(name: str) -> bool:
    with _closing(_KERNEL.OpenEventW(_SYNCHRONIZE, False, _full_name(name))) as event:
        return event is not None and _KERNEL.WaitForSingleObject(event, 0) == _WAIT_OBJECT_0


def take_event(event: Handle) -> None:
    """Wait until ``event`` is set, and reset it."""
    _KERNEL.WaitForSingleObject(event, _FOREVER)
    _KERNEL.ResetEvent(event)


# --- jobs


def create_job(pid: int, name: str | None = None, memory_bytes: int = 0) -> Handle:
    """Return a new job with the process ``pid``. Raises ``OSError``.

    Its processes are killed when the handle is closed, which the end of this process does too. Each
    of them can have ``memory_bytes``, if that is given.
    """
    job = Handle(_checked(_KERNEL.CreateJobObjectW(None, name and _full_name(name))))
    limits = _JobLimits(flags=_LIMIT_KILL_ON_JOB_CLOSE, process_memory_bytes=memory_bytes)
    if memory_bytes:
        limits.flags |= _LIMIT_PROCESS_MEMORY
    try:
        _checked(
            _KERNEL.SetInformationJobObject(
                job, _JOB_EXTENDED_LIMITS, ctypes.byref(limits), ctypes.sizeof(limits)
            )
        )
        rights = _PROCESS_SET_QUOTA | _PROCESS_TERMINATE
        with _closing(_checked(_KERNEL.OpenProcess(rights, False, pid))) as process:
            _checked(_KERNEL.AssignProcessToJobObject(job, process))
    except OSError:
        close(job)
        raise
    return job


def pids_in_job(name: str) -> set[int]:
    """Return the processes of the job of that name; none if it does not exist."""
    found = _JobProcesses()
    with _closing(_KERNEL.OpenJobObjectW(_JOB_OBJECT_QUERY, False, _full_name(name))) as job:
        if job is not None:
            _KERNEL.QueryInformationJobObject(
                job, _JOB_PROCESS_IDS, ctypes.byref(found), ctypes.sizeof(found), None
            )
    return set(found.pids[: found.listed])
