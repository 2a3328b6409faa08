"""Answers about the connection itself, and about the library at this end."""

from __future__ import annotations

from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError

#: 1,000,000 * major + 1,000 * minor + release
HYPERVISOR_VERSION, LIBRARY_VERSION = 8_002_000, 9_000_000

_FEATURES = frozenset(
    {
        2,  # a server of the remote protocol
        4,  # migration by one call at the source; the manager does the rest
        6,  # migration, version 3
        9,  # parameters may be texts
        10,  # keepalive messages
        13,  # parameters of migrations are named
        14,  # events name the callback that they are for
        15,  # the client can register for the end of the connection
    }
)
_READ_ONLY = 1


class ConnectionAnswers:
    def __init__(self, read_only: bool) -> None:
        self.read_only = read_only
        self.opened = self.closed = False

    def auth_list(self) -> list[int]:
        return [0]  # none

    def connect_open(self, name: str | None, flags: int) -> None:
        if name and not name.startswith("qemu:"):
            raise LibvirtError(Code.INVALID_ARGUMENT, f"this host is qemu:///system, not {name}")
        self.read_only = self.read_only or bool(flags & _READ_ONLY)
        self.opened = True

    def connect_close(self) -> None:
        self.closed = True

    def connect_supports_feature(self, feature: int) -> int:
        return int(feature in _FEATURES)

    def connect_get_type(self) -> str:
        return "QEMU"

    def connect_get_version(self) -> int:
        return HYPERVISOR_VERSION

    def connect_get_lib_version(self) -> int:
        return LIBRARY_VERSION

    def connect_get_uri(self) -> str:
        return "qemu:///system"

    def connect_is_secure(self) -> int:
        return 1

    def connect_register_close_callback(self) -> None:
        pass

    def connect_unregister_close_callback(self) -> None:
        pass
