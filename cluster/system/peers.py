"""Check that a TCP connection on loopback comes from this user or root.

Linux finds the peer's socket by its two addresses (sock_diag(7)) in a few microseconds. The answer
is never cached, since another user can take over the port of a closed connection.
"""

from __future__ import annotations

import errno
import os
import socket
import struct
import sys
import threading
from contextlib import closing

type Address = tuple[str, int]

_NETLINK_SOCK_DIAG, _SOCK_DIAG_BY_FAMILY = 4, 20
_REQUEST, _DUMP = 0x1, 0x300
_TCP_LISTEN = 10

#: ``nlmsghdr`` and ``inet_diag_req_v2``, without a socket cookie.
_QUESTION = struct.Struct("=IHH8x BB6x 4s16s16s 4xq")
#: Message type, and the state, user and inode in ``inet_diag_msg``.
_ANSWER = struct.Struct("=4xH10x xB62xII")


class OwnerCheck:
    """Check for the user and the network namespace of the thread that creates it.

    It admits everybody unless the system ``can_tell`` the user of a socket.
    """

    def __init__(self) -> None:
        self._kernel: socket.socket | None = None
        self._users: tuple[int, ...] = ()
        self._asking = threading.Lock()
        if sys.platform == "linux":
            self._kernel, self._users = _open_socket_diagnostics(), (0, os.geteuid())

    @property
    def can_tell(self) -> bool:
        return self._kernel is not None

    def admits(self, peer: Address, own: Address) -> bool:
        """Return whether this user or root holds the connection from ``peer`` to ``own``."""
        if self._kernel is None:
            return True
        try:
            with self._asking:
                answer = _ask(self._kernel, _REQUEST, peer, own)
            kind, state, user, inode = _ANSWER.unpack_from(answer)
        except OSError, struct.error:
            return False
        # A closed socket has no inode, and may show user 0. Without any connection, Linux answers
        # with whatever listens at the peer's port.
        is_open = kind == _SOCK_DIAG_BY_FAMILY and inode != 0 and state != _TCP_LISTEN
        return is_open and user in self._users

    def admits_connection(self, accepted: socket.socket) -> bool:
        try:
            return self.admits(accepted.getpeername(), accepted.getsockname())
        except OSError:  # the peer has reset it
            return False

    def close(self) -> None:
        if self._kernel is not None:
            with self._asking:
                self._kernel.close()


def is_from_owner(accepted: socket.socket) -> bool:
    """Return whether this user or root has opened a connection; see ``OwnerCheck``."""
    with closing(OwnerCheck()) as check:
        return check.admits_connection(accepted)


def _open_socket_diagnostics() -> socket.socket | None:
    """Return a socket for questions, or None on a kernel without them, such as gVisor's."""
    if sys.platform != "linux":
        return None
    try:
        kernel = socket.socket(socket.AF_NETLINK, socket.SOCK_RAW, _NETLINK_SOCK_DIAG)
    except OSError as error:
        if error.errno in (errno.EMFILE, errno.ENFILE, errno.ENOMEM, errno.ENOBUFS):
            raise  # anybody can cause a shortage, so it must not disable the check
        return None
    # The list of the sockets in no state is only a status, which is 0 if TCP is supported.
    nobody = ("0.0.0.0", 0)
    if any(_ask(kernel, _REQUEST | _DUMP, nobody, nobody)[16:20]):
        kernel.close()
        return None
    return kernel


def _ask(kernel: socket.socket, flags: int, source: Address, destination: Address) -> bytes:
    head = _QUESTION.size, _SOCK_DIAG_BY_FAMILY, flags, socket.AF_INET, socket.IPPROTO_TCP
    ports = struct.pack("!HH", source[1], destination[1])
    hosts = socket.inet_aton(source[0]), socket.inet_aton(destination[0])
    kernel.send(_QUESTION.pack(*head, ports, *hosts, -1))
    return kernel.recv(1024)
