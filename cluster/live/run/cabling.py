"""Addresses of all parties when each host process has a network namespace of its own.

A central namespace has all other parties, and the bridge that connects the hosts. These addresses
are valid inside the namespaces only; operators use the machine's loopback.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass
from typing import TYPE_CHECKING

from cluster.live.run import netns
from cluster.runtime.parties import BMC
from fusion.errors import NotFound

if TYPE_CHECKING:
    from fusion.chaos.faults.schedule import Fault

#: Name under which the links between namespaces record their faults.
CABLES = "cables"


@dataclass(frozen=True, slots=True)
class Cabling:
    """``addresses`` are ``ip:port`` by name, ``namespaces`` are paths by IP address, and ``ports``
    are those of the bridge, by the IP address at the other end of the link.
    """

    addresses: Mapping[str, str]
    namespaces: Mapping[str, str]
    ports: Mapping[str, str]

    def address_of(self, name: str) -> str:
        """Return the ``ip:port`` of ``name``. Raises ``NotFound``."""
        address = self.addresses.get(name)
        if address is None:
            raise NotFound(f"component {name!r} not found in this datacenter")
        return address

    def has(self, address: str) -> bool:
        """Return whether ``address`` belongs to the network of the namespaces."""
        return _ip(address) in self.namespaces

    def enter(self, name: str) -> None:
        """Move this thread to the namespace of ``name``; threads that it starts inherit it.

        It has to be called before gRPC starts threads.
        """
        netns.enter(self.namespaces[_ip(self.address_of(name))])

    @contextmanager
    def at(self, address: str) -> Iterator[None]:
        """Move this thread, during the block, to the namespace that has ``address``."""
        with netns.visiting(self.namespaces.get(_ip(address), netns.OF_THE_MACHINE)):
            yield

    def isolated_by(self, fault: Fault) -> frozenset[str]:
        """Return the names in the host process that ``fault`` isolates from all other parties.

        Taking the link of that process down has the same effect. For other faults, the result is
        empty.
        """
        # Most readers of a run's record, which has the cabling, need no faults.
        from fusion.chaos.faults.parameters import PLANES, Direction, LinkCut

        cut = fault.parameters
        if not isinstance(cut, LinkCut) or cut.direction is not Direction.BOTH:
            return frozenset()
        if not set(PLANES) <= set(cut.planes):
            return frozenset()
        all_parties = {address for name, address in self.addresses.items() if name != BMC}
        targets, peers = self._all(fault.targets), self._all(cut.peers)
        for alone, others in ((targets, peers), (peers, targets)):
            if len(alone) == 1 and alone | others >= all_parties:
                (address,) = alone
                names = (name for name, where in self.addresses.items() if where == address)
                return frozenset(names) if _ip(address) in self.ports else frozenset()
        return frozenset()

    def port_of(self, names: Collection[str]) -> str:
        """Return the port of the bridge for the link that ``names`` share."""
        (address,) = self._all(names)
        return self.ports[_ip(address)]

    def _all(self, names: Collection[str]) -> frozenset[str]:
        return frozenset(self.addresses[name] for name in names if name in self.addresses)


def _ip(address: str) -> str:
    return address.rpartition(":")[0]
