"""Calls of ``fsync`` and its relatives, which the kernel holds until this process answers.

That is seccomp_unotify(2). It needs no privileges, and also covers programs without the C library.
"""

from __future__ import annotations

import ctypes
import fcntl
import os
import select
import struct
from collections import namedtuple
from contextlib import suppress

from cluster.programs import kernel
from cluster.programs.init import DATA

#: A held call. It ``waits`` for the VM's disk, and then ``reaches_real_disk``, or returns 0.
SyncCall = namedtuple("SyncCall", "id thread waits reaches_real_disk")

_CALLS = ("fsync", "fdatasync", "syncfs", "sync", "msync", "sync_file_range")
#: Files below these paths are on no disk, so their syncs do not wait.
_IN_MEMORY = ("/run/", "/dev/", "/proc/", "/sys/", "/memfd:")
#: Flags with which msync(2) and sync_file_range(2) wait for the disk.
_MS_SYNC, _RANGE_WAITS = 4, 1 | 4

#: Instructions of classic BPF.
_LOAD, _JUMP_IF_EQUAL, _RETURN = 0x20, 0x15, 0x06
#: Offsets in ``struct seccomp_data``.
_NUMBER, _ARCHITECTURE = 0, 4
#: SECCOMP_RET_ALLOW and SECCOMP_RET_USER_NOTIF.
_ALLOW, _NOTIFY = 0x7FFF0000, 0x7FC00000
#: SECCOMP_SET_MODE_FILTER, and three of the flags SECCOMP_FILTER_FLAG_*.
_SET_FILTER, _ALLOW_SPECULATION, _NEW_LISTENER, _WAIT_KILLABLE = 1, 4, 8, 32
#: SECCOMP_IOCTL_NOTIF_RECV, SECCOMP_IOCTL_NOTIF_SEND and SECCOMP_USER_NOTIF_FLAG_CONTINUE.
_RECEIVE, _SEND, _CONTINUE = 0xC0502100, 0xC0182101, 1
#: ``struct seccomp_notif`` and ``struct seccomp_notif_resp``.
_CALL, _ANSWER = struct.Struct("QI4xi12x6Q"), struct.Struct("QqiI")


class SyncCalls:
    """Holds the syncs of this process, and of all that it starts. Raises ``OSError``."""

    def __init__(self) -> None:
        self._names = {kernel.call_number(name): name for name in _CALLS}
        code = ctypes.create_string_buffer(_filter([*self._names]))
        program = struct.pack("HP", len(code) // 8, ctypes.addressof(code))
        # Without the last flag, from Linux 5.19, each signal would interrupt or restart a sync.
        flags = _ALLOW_SPECULATION | _NEW_LISTENER | _WAIT_KILLABLE
        #: File descriptor that is readable while a call waits to be received.
        self.listener = kernel.system_call("seccomp", _SET_FILTER, flags, program)

    def receive(self) -> SyncCall | None:
        """Return the next call; None if there is none, or its thread has ended."""
        if not select.select([self.listener], [], [], 0)[0]:
            return None
        try:
            received = fcntl.ioctl(self.listener, _RECEIVE, bytes(_CALL.size))
        except (FileNotFoundError, InterruptedError):
            return None
        identity, thread, number, *arguments = _CALL.unpack(received)
        return SyncCall(identity, thread, *_treatment(self._names[number], thread, arguments))

    def release(self, call: SyncCall) -> None:
        answer = _ANSWER.pack(call.id, 0, 0, _CONTINUE if call.reaches_real_disk else 0)
        while True:
            with suppress(InterruptedError):
                with suppress(FileNotFoundError):  # it was killed
                    fcntl.ioctl(self.listener, _SEND, answer)
                return


def can_hold_syncs() -> bool:
    """Return whether this kernel allows it. This process must be root in its user namespace."""
    if child := os.fork():
        return os.waitpid(child, 0)[1] == 0
    try:
        SyncCalls()
        os._exit(0)
    finally:
        os._exit(1)


def _filter(numbers: list[int]) -> bytes:
    """Return a program of BPF that notifies of the calls with these numbers."""
    steps = [
        (_LOAD, 0, 0, _ARCHITECTURE),
        (_JUMP_IF_EQUAL, 0, len(numbers) + 1, kernel.architecture()),
        (_LOAD, 0, 0, _NUMBER),
        *((_JUMP_IF_EQUAL, len(numbers) - row, 0, each) for row, each in enumerate(numbers)),
        (_RETURN, 0, 0, _ALLOW),
        (_RETURN, 0, 0, _NOTIFY),
    ]
    return b"".join(struct.pack("HBBI", *step) for step in steps)


def _treatment(name: str, thread: int, arguments: list[int]) -> tuple[bool, bool]:
    """Return whether a call waits, and whether it goes on to the real disk.

    For ``DATA``, the model's write replaces the real one, whose time would be added.
    """
    if name == "sync":
        return True, False
    if name == "msync":
        return bool(arguments[2] & _MS_SYNC), True
    try:
        path = os.readlink(f"/proc/{thread}/fd/{arguments[0] & 0xFFFFFFFF}") + "/"
    except FileNotFoundError:  # the kernel answers with EBADF
        return False, True
    except OSError:  # the program hides its descriptors
        return True, True
    is_on_disk = path.startswith("/") and not path.startswith(_IN_MEMORY)
    if name == "sync_file_range":
        return is_on_disk and bool(arguments[3] & _RANGE_WAITS), True
    return is_on_disk, not path.startswith(f"{DATA}/")
