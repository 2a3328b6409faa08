"""Addresses of VMs for their programs, and the networks in which they are."""

from __future__ import annotations

from ipaddress import IPv4Address, IPv4Network

from fusion.networks.vm_cards import cards_of, group_of
from fusion.spec import Datacenter

#: Private ranges, those for benchmarks, and that of the clients.
_USUAL = ("10.0.0.0/8", "172.16.0.0/12", "192.168.0.0/16", "198.18.0.0/15", "203.0.113.0/24")
_SPARE = ("10.76.0.0/14", "172.28.0.0/14", "198.18.0.0/15")


def mac_of(address: str) -> str:
    """Return the MAC address for an IPv4 address. So no table of neighbours is ever wrong."""
    return f"02:4d:{IPv4Address(address).packed.hex(':')}"


class Addresses:
    """A VM has the address of its first port. If that is in no subnet, it has a spare one."""

    def __init__(self, datacenter: Datacenter) -> None:
        config = datacenter.network
        subnets = () if config is None else config.subnets.values()
        self._subnets = [IPv4Network(subnet.network, strict=False) for subnet in subnets]
        spare = [IPv4Network(each) for each in _SPARE]
        free = (each for each in spare if not any(map(each.overlaps, self._subnets)))
        self._spare = next(free, spare[-1])
        self._spare_of: dict[str, str] = {}
        #: Addresses by VM, as far as they are known.
        self.by_vm: dict[str, str] = {}
        for planned in datacenter.vms:
            card = next(iter(cards_of(planned.spec).values()))
            if card.address or config is None or not config.port_groups[group_of(card)].subnet:
                self.note(planned.spec.name, card.address)

    @property
    def networks(self) -> list[str]:
        """Networks to which VMs and clients have a route."""
        return list(dict.fromkeys([*_USUAL, *map(str, self._subnets)]))

    def note(self, vm: str, address: str) -> bool:
        """Take the address of a VM's port, which may be empty; return whether anything changed."""
        if not address:
            number = len(self._spare_of) + 1
            address = self._spare_of.setdefault(vm, str(self._spare[number]))
        before, self.by_vm[vm] = self.by_vm.get(vm), address
        return before != address

    def remove(self, vm: str) -> bool:
        """Forget the address of a VM; return whether it had one."""
        return self.by_vm.pop(vm, None) is not None

    def prefix_of(self, address: str) -> int:
        """Return the length of the prefix of the network of ``address``."""
        own = IPv4Network(address)
        networks = (*self._subnets, self._spare)
        return next((each.prefixlen for each in networks if own.subnet_of(each)), 32)
