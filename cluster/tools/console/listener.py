"""Socket of a server whose readers may stand still."""

from __future__ import annotations

import socket

from cluster.system.sockets import end_unread_connections

#: On Linux, a connection ends if its browser reads nothing for so long.
PATIENCE_S = 60

#: What the system keeps for a browser that reads slowly; by itself, it would keep megabytes.
WAITING_BYTES = 256 * 1024


def listener(address: str, port: int) -> socket.socket:
    """Return a socket that listens at ``address``. Its connections inherit the limits."""
    family = socket.AF_INET6 if ":" in address else socket.AF_INET
    found = socket.create_server((address, port), family=family, backlog=128)
    found.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, WAITING_BYTES)
    end_unread_connections(found, PATIENCE_S)
    return found
