"""Ports that the network cards of VMs need."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.configuration import NetworkConfiguration
from cluster.roles.vrm.tasks.events import Severity
from fusion.errors import FusionError
from fusion.networks.subnet_addresses import SubnetAddresses
from fusion.networks.switching.addressing import mac_address
from fusion.networks.switching.config import Binding
from fusion.networks.switching.ports import Port
from fusion.networks.vm_cards import cards_of, fits, group_of
from fusion.spec import Vnic

#: Distance of the MAC addresses of two VMs; each has at most as many network cards.
_CARDS = 16


class PortMaker:
    """Makes ports, and takes their addresses."""

    def __init__(
        self,
        core: Core,
        configuration: NetworkConfiguration,
        named: Collection[str],
        *,
        release_unused: Callable[[], None],
    ) -> None:
        """``release_unused`` is called when no address is free."""
        self._events = core.events
        self._configuration = configuration
        self._release_unused = release_unused
        self.addresses = SubnetAddresses(lambda: configuration.config, named)

    def ports_of(
        self, vm: Vm, before: tuple[Port, ...], *, on: bool, again: bool = False
    ) -> tuple[Port, ...]:
        """Return the ports of ``vm``, which had those ``before``. Dynamic ones exist while it is
        ``on``.

        Those for which there was no free address are made ``again``.
        """
        cards, former = cards_of(vm.spec), {port.vnic: port for port in before}
        wanted = [k for k, card in cards.items() if on or not self.is_dynamic(group_of(card))]
        ports = {
            k: port
            for k, port in former.items()
            if k in wanted
            and fits(port, cards[k])
            and (port.addresses or not again or not self._subnet(port.group))
        }
        self.release(port for port in before if port.vnic not in ports)
        missing = [k for k in wanted if k not in ports]
        for k in sorted(missing, key=lambda k: not cards[k].address):  # named addresses first
            ports[k] = self._port(vm, k, cards[k], former.get(k))
        return tuple(ports[k] for k in wanted)

    def release(self, ports: Iterable[Port]) -> None:
        """Release the addresses of ``ports``."""
        for port in ports:
            for address in port.addresses:
                self.addresses.release(port.group, address)

    def is_dynamic(self, group: str) -> bool:
        """Return whether ports of a port group exist only while their VMs are on."""
        return self._configuration.config.port_groups[group].binding is Binding.DYNAMIC

    def _port(self, vm: Vm, vnic: int, card: Vnic, former: Port | None) -> Port:
        """Return a new port, which replaces the ``former`` one."""
        group, address = group_of(card), card.address
        if former and former.addresses and self._subnet(former.group) == self._subnet(group):
            address = address or former.addresses[0]
        return Port(
            name=f"{vm.name}.{vnic}",
            vm=vm.name,
            group=group,
            mac=card.mac or mac_address((_CARDS * vm.number + vnic) % (1 << 24)),
            vnic=vnic,
            addresses=self._take(vm, group, address) if self._subnet(group) else (),
            security_groups=card.security_groups,
            up=former is None or former.up,
            ip_mac_binding=card.ip_mac_binding,
        )

    def _take(self, vm: Vm, group: str, address: str) -> tuple[str, ...]:
        """Take ``address``, or any. Without a free one, the port gets none."""
        try:
            return (self.addresses.take(group, address),)
        except FusionError:
            self._release_unused()
        try:
            return (self.addresses.take(group, address),)
        except FusionError as problem:
            text = f"VM {vm.title} has no address: {problem}"
            self._events.emit_about(vm, Severity.ERROR, "vm.no-address", text)
            return ()

    def _subnet(self, group: str) -> str:
        return self._configuration.config.port_groups[group].subnet
