"""Identity of this machine, by which processes detect that they share pids or a clock.

Host names are no identity: copies of a virtual machine share one, and that of a laptop changes
with the network. Without /proc, the name of the platform is enough, since Ray clusters of several
machines need Linux.
"""

from __future__ import annotations

import socket
import sys
from functools import cache
from ipaddress import ip_address
from pathlib import Path

_BOOT = Path("/proc/sys/kernel/random/boot_id")
_NAMESPACES = Path("/proc/self/ns")


@cache
def process_space() -> str:
    """Return an identity shared by all processes that can find each other by pid."""
    return _identity("pid")


def clock_space() -> str:
    """Return an identity shared by all processes with the same monotonic clock."""
    return _identity("time")


def is_here(address: str) -> bool:
    """Return whether the host ``address`` is this machine.

    Binding to the address would be no proof, since some machines allow any (``ip_nonlocal_bind``).
    """
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    with socket.socket(family, socket.SOCK_DGRAM) as probe:
        try:
            probe.connect((address, 1))  # sends nothing, only selects a local address
        except OSError:
            return False
        there, from_here = probe.getpeername()[0], probe.getsockname()[0]
    # For a connection to itself, a machine uses the same address at both ends.
    return there == from_here or ip_address(there).is_loopback


def boot_identity() -> str:
    """Return an identity that changes when the machine restarts."""
    try:
        return _BOOT.read_text(encoding="ascii").strip()
    except OSError:
        return sys.platform


def _identity(namespace: str) -> str:
    try:
        return f"{boot_identity()} {(_NAMESPACES / namespace).readlink()}"
    except OSError:  # a kernel without such namespaces
        return boot_identity()
