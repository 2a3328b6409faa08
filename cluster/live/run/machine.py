"""Identity of this machine, by which processes detect that they share pids or a clock.

Host names are no identity: copies of a virtual machine share one, and that of a laptop changes
with the network.
"""

from __future__ import annotations

import socket
from functools import cache
from ipaddress import ip_address

from cluster.system.machine import namespace_identity


@cache
def process_space() -> str:
    """Return an identity shared by all processes that can find each other by pid."""
    return namespace_identity("pid")


def clock_space() -> str:
    """Return an identity shared by all processes with the same monotonic clock."""
    return namespace_identity("time")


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
