"""Network namespaces of Linux, which setns(2) sets for each thread.

They have no names, so none is left behind: the kernel removes a namespace and its links with the
last process or descriptor that holds it.
"""

from __future__ import annotations

import ctypes
import os
import shutil
import subprocess
from collections.abc import Iterator, Sequence
from contextlib import contextmanager

from cluster.system.features import Feature
from fusion.errors import FusionError, Refused

_CLONE_NEWNET = 0x40000000
_OF_THIS_THREAD = "/proc/thread-self/ns/net"

#: Namespace of the machine, in which the first thread of a process stays.
OF_THE_MACHINE = "/proc/self/ns/net"


def check(option: str) -> None:
    """Raise ``Refused``, naming ``option``, where this process cannot create namespaces."""
    Feature.NETWORK_NAMESPACES.require(option)
    if os.geteuid() != 0:
        raise Refused(f"{option}: network namespaces need root; run as root, or remove the option")
    if shutil.which("ip") is None:
        raise Refused(
            f"{option}: the 'ip' program is missing; install iproute2, or remove the option"
        )


def new(option: str) -> int:
    """Return a descriptor of a new, empty namespace. Raises ``Refused``."""
    with visiting(OF_THE_MACHINE):
        try:
            _call("unshare", _CLONE_NEWNET)
        except OSError as error:
            raise Refused(
                f"{option}: the kernel refused to create a network namespace ({error.strerror}), "
                "which happens in containers without CAP_SYS_ADMIN; remove the option"
            ) from error
        return os.open(_OF_THIS_THREAD, os.O_RDONLY)


def path_of(descriptor: int) -> str:
    """Return a path to the namespace for other processes, valid while this process runs."""
    return f"/proc/{os.getpid()}/fd/{descriptor}"


def enter(namespace: str) -> None:
    """Move this thread to ``namespace``; threads that it starts inherit it."""
    descriptor = os.open(namespace, os.O_RDONLY)
    try:
        _call("setns", descriptor, _CLONE_NEWNET)
    finally:
        os.close(descriptor)


@contextmanager
def visiting(namespace: str) -> Iterator[None]:
    """Move this thread to ``namespace`` during the block."""
    before = os.open(_OF_THIS_THREAD, os.O_RDONLY)
    try:
        enter(namespace)
        yield
    finally:
        _call("setns", before, _CLONE_NEWNET)
        os.close(before)


def ip(namespace: str, lines: Sequence[str]) -> None:
    """Run the commands in ``lines`` with ip(8) in ``namespace``. Raises ``FusionError``."""
    with visiting(namespace):
        done = subprocess.run(
            ["ip", "-batch", "-"],
            input="".join(f"{line}\n" for line in lines),
            text=True,
            capture_output=True,
            check=False,
        )
    if done.returncode != 0:
        errors = "; ".join(done.stderr.split("\n")).strip("; ")
        raise FusionError(f"ip(8) failed in the commands starting with {lines[0]!r}: {errors}")


def _call(name: str, *arguments: int) -> None:
    if getattr(ctypes.CDLL(None, use_errno=True), name)(*arguments) != 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))
