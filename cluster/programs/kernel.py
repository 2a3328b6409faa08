"""Calls of Linux for namespaces, which Python lacks before 3.12."""

from __future__ import annotations

import ctypes
import os
import signal

MOUNTS, HOST_NAME, IPC = 0x00020000, 0x04000000, 0x08000000
USERS, PROCESSES, NETWORK = 0x10000000, 0x20000000, 0x40000000

#: Flags of ``mount``.
NO_SETUID, NO_DEVICES, NO_EXECUTION = 2, 4, 8
BIND, RECURSIVE, SLAVE = 1 << 12, 1 << 14, 1 << 19

_SIGNAL_AT_PARENT_DEATH = 1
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


def mount(source: str, target: str, kind: str, flags: int) -> None:
    _call("mount", os.fsencode(source), os.fsencode(target), kind.encode(), flags, None)


def end_with_parent() -> None:
    _call("prctl", _SIGNAL_AT_PARENT_DEATH, int(signal.SIGKILL), 0, 0, 0)


def write(path: str, text: str) -> None:
    descriptor = os.open(path, os.O_WRONLY)
    try:
        os.write(descriptor, text.encode())
    finally:
        os.close(descriptor)


def _call(name: str, *arguments: int | bytes | None) -> None:
    passed = (ctypes.c_ulong(each) if isinstance(each, int) else each for each in arguments)
    if getattr(_LIBC, name)(*passed) != 0:
        number = ctypes.get_errno()
        raise OSError(number, f"{name}: {os.strerror(number)}")
