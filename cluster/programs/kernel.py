"""Calls of Linux for namespaces, capabilities, scheduling and seccomp, which Python lacks.

Builds of Python for old versions of glibc, such as those of conda, also lack ``os.pidfd_open`` and
``os.memfd_create``, although the kernel has them.
"""

from __future__ import annotations

import ctypes
import errno
import os
import signal
import struct
from typing import TextIO

MOUNTS, HOST_NAME, IPC = 0x00020000, 0x04000000, 0x08000000
USERS, PROCESSES, NETWORK = 0x10000000, 0x20000000, 0x40000000

#: Flags of ``mount``.
READ_ONLY, NO_SETUID, NO_DEVICES, NO_EXECUTION = 1, 2, 4, 8
BIND, MOVE, RECURSIVE, UNBINDABLE, SLAVE = 1 << 12, 1 << 13, 1 << 14, 1 << 17, 1 << 19

#: NET_BIND_SERVICE, NET_BROADCAST, NET_ADMIN and NET_RAW.
_NETWORK_CAPABILITIES = range(10, 14)

#: Architectures as seccomp names them, and numbers of system calls in the same order.
_ARCHITECTURES = {"x86_64": 0xC000003E, "aarch64": 0xC00000B7}
_CALLS = {
    "fsync": (74, 82),
    "fdatasync": (75, 83),
    "memfd_create": (319, 279),
    "msync": (26, 227),
    "pidfd_open": (434, 434),
    "sched_setattr": (314, 274),
    "seccomp": (317, 277),
    "sync": (162, 81),
    "sync_file_range": (277, 84),
    "syncfs": (306, 267),
    "tgkill": (234, 131),
}

#: ``struct sched_attr`` with its size, policy, nice value and time slice, and the shortest slice.
_SCHEDULING = struct.Struct("II8xi4xQ16x")
_SHORTEST_SLICE_NS = 100_000

#: Flag of ``memfd_create``.
_CLOSE_ON_EXEC = 1

_SIGNAL_AT_PARENT_DEATH, _DROP_CAPABILITY = 1, 24
_MACHINE = os.uname().machine
_LIBC = ctypes.CDLL(None, use_errno=True)


def unshare(kinds: int) -> None:
    _call("unshare", kinds)


def enter_network(namespace: int) -> None:
    """Move this thread to the network namespace with that descriptor."""
    _call("setns", namespace, NETWORK)


def become_user(user: int, group: int) -> None:
    """Enter a new user namespace, in which this process has these ids. It must have no threads."""
    outer_user, outer_group = os.geteuid(), os.getegid()
    unshare(USERS)
    write("/proc/self/setgroups", "deny")
    write("/proc/self/uid_map", f"{user} {outer_user} 1")
    write("/proc/self/gid_map", f"{group} {outer_group} 1")


def keep_only_network_rights() -> None:
    """Take all other capabilities from the programs that this process executes as root."""
    for capability in range(64):
        try:
            if capability not in _NETWORK_CAPABILITIES:
                _call("prctl", _DROP_CAPABILITY, capability, 0, 0, 0)
        except OSError as error:
            if error.errno != errno.EINVAL:  # the kernel has fewer
                raise


def mount(source: str, target: str, kind: str, flags: int, options: str = "") -> None:
    paths = os.fsencode(source), os.fsencode(target)
    _call("mount", *paths, kind.encode(), flags, options.encode() or None)


def architecture() -> int:
    return _ARCHITECTURES[_MACHINE]


def call_number(name: str) -> int:
    """Return the number of a system call. Raises ``OSError`` on other architectures."""
    if _MACHINE not in _ARCHITECTURES:
        raise OSError(errno.ENOSYS, f"{name}: its number on {_MACHINE} is not known")
    return _CALLS[name][[*_ARCHITECTURES].index(_MACHINE)]


def system_call(name: str, *arguments: int | bytes) -> int:
    return _call("syscall", call_number(name), *arguments)


def open_process(pid: int) -> int:
    """Return a descriptor that becomes readable when the process ends."""
    return system_call("pidfd_open", pid, 0)


def open_memory_file(name: str) -> TextIO:
    """Return an empty file that is on no disk."""
    return os.fdopen(system_call("memfd_create", name.encode(), _CLOSE_ON_EXEC), "w+")


def signal_thread(pid: int, thread: int, number: int) -> None:
    system_call("tgkill", pid, thread, number)


def ask_for_short_time_slices() -> None:
    """Let this thread run sooner after it wakes, with the same share of processor time."""
    policy = os.sched_getscheduler(0)
    nice = os.getpriority(os.PRIO_PROCESS, 0)
    wanted = _SCHEDULING.pack(_SCHEDULING.size, policy, nice, _SHORTEST_SLICE_NS)
    system_call("sched_setattr", 0, wanted, 0)


def end_with_parent() -> None:
    _call("prctl", _SIGNAL_AT_PARENT_DEATH, int(signal.SIGKILL), 0, 0, 0)


def write(path: str, text: str) -> None:
    descriptor = os.open(path, os.O_WRONLY)
    try:
        os.write(descriptor, text.encode())
    finally:
        os.close(descriptor)


def _call(name: str, *arguments: int | bytes | None) -> int:
    passed = (ctypes.c_ulong(each) if isinstance(each, int) else each for each in arguments)
    if (result := int(getattr(_LIBC, name)(*passed))) < 0:
        number = ctypes.get_errno()
        raise OSError(number, f"{name}: {os.strerror(number)}")
    return result
