"""Ports of VMs with their places in the distributed switch, for clients that often list VMs."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import NamedTuple

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.rpc import networks
from cluster.rpc.v1 import network_pb2 as pb
from fusion.networks.switching.config import NetworkConfig
from fusion.networks.switching.ports import Port
from fusion.networks.switching.tagging import tagging_of


class GroupPlace(NamedTuple):
    """Switch and VLANs of a port group, and the name that REST clients gave it."""

    switch: str
    vlans: str
    title: str


#: Places of port groups by name.
Places = Mapping[str, GroupPlace]


def port_message(port: Port, vm_number: int, places: Places) -> pb.PortStatus:
    """Return a port, without its host, as clients see it that often list VMs."""
    place = places[port.group]
    return pb.PortStatus(
        port=networks.port_to_message(port, vm_number),
        switch=place.switch,
        vlans=place.vlans,
        group_title=place.title,
    )


class ShownPorts:
    """Ports of VMs; ``title_of`` returns the name that REST clients gave a port group."""

    def __init__(
        self, inventory: Inventory, switch: DistributedSwitch, title_of: Callable[[str], str]
    ) -> None:
        self._inventory = inventory
        self._switch = switch
        self._title_of = title_of
        self._config = NetworkConfig()
        self._wired: dict[str, tuple[str, str]] = {}  # in this configuration, by port group

    def messages(self, names: Iterable[str]) -> list[pb.PortStatus]:
        """Return the ports of the VMs that exist of those with these ``names`` or identities."""
        vms = [vm for vm in map(self._inventory.known_vm, names) if vm is not None]
        found, places = self.of(vms)
        return [
            port_message(port, vm.number, places)
            for vm, ports in zip(vms, found, strict=True)
            for port in ports
        ]

    def of(self, vms: Iterable[Vm]) -> tuple[list[tuple[Port, ...]], Places]:
        """Return the ports of each of ``vms``, as they are in effect, and places of port groups."""
        found = self._switch.ports.of_vms(vms)
        if self._switch.mistakes.by_vm:
            found = [tuple(map(self._switch.ports.with_mistake, ports)) for ports in found]
        groups = {port.group for ports in found for port in ports}
        return found, {group: self._place(group) for group in groups}

    def _place(self, group: str) -> GroupPlace:
        config = self._switch.configuration.config
        if config is not self._config:
            self._config, self._wired = config, {}
        if group not in self._wired:
            found = config.port_groups[group]
            self._wired[group] = found.switch, str(tagging_of(found, config))
        return GroupPlace(*self._wired[group], self._title_of(group))
