"""Network cards of VMs in the JSON of FusionCompute."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, NamedTuple

from cluster.frontends.identities import Urns
from cluster.rpc.v1 import common_pb2, network_pb2, vrm_pb2
from fusion.networks.card_numbers import by_number

#: Name of the switch and of the port group in datacenters without a distributed switch.
NO_SWITCH = "default"


#: Ports of VMs by number; ``None`` without a distributed switch.
Ports = Mapping[int, Sequence[network_pb2.PortStatus]] | None


class Place(NamedTuple):
    """Switch of a port group, the name of the group for clients, and its VLANs."""

    switch: str
    group: str
    name: str
    vlans: str = ""  # as the VRM writes them: ``VLAN 10``, or ``VLANs 10-12, untagged: 10``

    def view(self, urns: Urns) -> dict[str, int | str]:
        """Return the port group for the JSON of a network card."""
        word, _, vlans = self.vlans.partition(" ")
        return {
            "portGroupType": int(word == "VLANs"),
            "portGroupVlanRange": vlans.partition(", untagged")[0] or "0",
            "portGroupName": self.name,
            "portGroupUrn": urns.of("dvswitchs", self.switch, "portgroups", self.group),
        }


def nic_views(
    urns: Urns,
    vm: vrm_pb2.Vm,
    ports: Sequence[network_pb2.PortStatus] | None,
    labels: Mapping[str, str],
) -> list[dict[str, Any]]:
    """Return the network cards of a VM, with the names and port identities of its client.

    Without a distributed switch there are no ports, and cards have the addresses that clients gave
    them. A VM always has a card, since clients read the first one without a check.
    """
    known = {status.port.vnic: status for status in ports or ()}
    numbers = sorted({*by_number(vm.spec.vnics), *known}) or [0]
    views = []
    for number in numbers:
        status = known.get(number)
        view = nic_view(urns, vm, number, status.port if status else None)
        if ports is None:
            group = labels.get(f"nics.{number}.portGroup", NO_SWITCH)
            view |= Place(NO_SWITCH, group, group).view(urns)
            view["ip"] = view["ipList"] = labels.get(f"nics.{number}.ip", "")
            view["mac"] = labels.get(f"nics.{number}.mac", "")
        elif status:
            group = status.port.group
            place = Place(status.switch, group, status.group_title or group, status.vlans)
            view |= place.view(urns)
        for name in ("name", "portId"):
            view[name] = labels.get(f"nics.{number}.{name}", view[name])
        views.append(view)
    return views


def nic_view(
    urns: Urns,
    vm: vrm_pb2.Vm,
    number: int,
    port: network_pb2.Port | None,
) -> dict[str, Any]:
    name = f"{vm.spec.name}.{number}"
    group = port.group if port is not None else ""
    addresses = [*port.addresses] if port is not None else []
    card = by_number(vm.spec.vnics).get(number)
    emulated = card is not None and card.kind == common_pb2.VNIC_KIND_EMULATED
    return {
        **urns.both("vms", vm.id, "virtualNics", str(number)),
        "name": name,
        "portId": name,
        "portGroupUrn": "",
        "portGroupName": group,
        "portGroupType": 0,
        "portGroupVlanRange": "0",
        "connectAtPowerOn": True,
        "mac": port.mac if port is not None else "",
        "ip": addresses[0] if addresses else "",
        "ipList": ";".join(addresses),
        "ips6": [],
        "sequenceNum": number,
        "virtIo": 0 if emulated else 1,
        "nicType": 0,
    }
