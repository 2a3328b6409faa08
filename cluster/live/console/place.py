"""Address of the console: on loopback, or one for others, with TLS and a login."""

from __future__ import annotations

import socket
from dataclasses import dataclass
from ipaddress import ip_address

from cluster.live.run.ports import LOOPBACK
from fusion.errors import InvalidInput, Refused


@dataclass(frozen=True, slots=True)
class Place:
    """Address to listen at, and the name by which users find it."""

    address: str = LOOPBACK
    name: str = ""  # empty: only on loopback, without a login

    @property
    def public(self) -> bool:
        return bool(self.name)

    @property
    def names(self) -> tuple[str, ...]:
        """Names and addresses that lead here besides those of loopback."""
        if not self.public:
            return ()
        return tuple(dict.fromkeys((self.name, socket.gethostname())))


LOCAL = Place()


def place_of(wanted: str | None) -> Place:
    """Return the place for the option ``--console-address``, a name or an address.

    Raises ``InvalidInput`` for a name without an address, ``Refused`` for one of another machine.
    """
    if wanted is None:
        return LOCAL
    option = f"--console-address {wanted}"
    try:
        family, *_, found = socket.getaddrinfo(wanted, None, type=socket.SOCK_STREAM)[0]
    except OSError, UnicodeError:
        raise InvalidInput(
            f"{option}: no such name or address; to listen on all addresses, use 0.0.0.0"
        ) from None
    address = str(found[0])
    with socket.socket(family, socket.SOCK_STREAM) as probe:
        try:
            probe.bind((address, 0))
        except OSError:
            raise Refused(
                f"{option}: {address} is not one of this machine's addresses; to listen on all "
                "addresses, use 0.0.0.0"
            ) from None
    everywhere = ip_address(address.partition("%")[0]).is_unspecified
    return Place(address, socket.gethostname() if everywhere else wanted)
