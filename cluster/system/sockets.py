"""Options, ports and paths of sockets."""

from __future__ import annotations

import os
import socket
import sys
import tempfile
from contextlib import suppress

from cluster.system.processes import PROC

#: Linux assigns ports from here on unless it is set up otherwise; other systems begin later.
_USUAL_EPHEMERAL_START = 32768

#: State of a TCP connection in ``TCP_INFO`` of Linux.
_TCP_CLOSED = 7


def ephemeral_start() -> int:
    """Return the first port that the system assigns to outgoing connections."""
    if sys.platform == "linux":
        with suppress(OSError, ValueError, IndexError):
            ports = (PROC / "sys/net/ipv4/ip_local_port_range").read_text(encoding="ascii")
            return int(ports.split()[0])
    return _USUAL_EPHEMERAL_START


def ignore_closed_connections(server: socket.socket) -> None:
    """Let ``server`` bind a port that only closed connections still have.

    Windows does so by itself. With this option, it would also bind a port that is in use.
    """
    if sys.platform != "win32":
        server.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)


def end_unread_connections(server: socket.socket, after_s: int) -> None:
    """Have Linux end the connections of ``server`` whose peers read nothing for so long."""
    if sys.platform == "linux":
        server.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, after_s * 1000)


def is_known_to_be_open(connection: socket.socket) -> bool:
    """Return whether one side still waits for the other's acknowledgement. Only Linux tells."""
    is_open = False
    if sys.platform == "linux":
        is_open = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, 1)[0] != _TCP_CLOSED
    return is_open


def unix_socket() -> socket.socket:
    """Return a new Unix socket. Raises ``OSError`` on Windows."""
    if sys.platform == "win32":
        raise OSError("Python has no Unix sockets on Windows")
    return socket.socket(socket.AF_UNIX)


def folder_for_sockets(below_bytes: int) -> str:
    """Return a folder for temporary files, below which Unix sockets can have paths so long."""
    usual = tempfile.gettempdir()
    is_too_long = len(os.fsencode(usual)) + below_bytes > longest_socket_path()
    return "/tmp" if is_too_long and sys.platform != "win32" else usual


def longest_socket_path() -> int:
    """Return the bytes of the longest path that a Unix socket can have."""
    return 107 if sys.platform == "linux" else 103
