"""Answers about networks, which are the port groups of the datacenter."""

from __future__ import annotations

from collections.abc import Callable, Sequence

from cluster.frontends.libvirt.answers.lists import listed, passes
from cluster.frontends.libvirt.documents import resources as documents
from cluster.frontends.libvirt.machines import Host, Network
from cluster.frontends.libvirt.protocol.errors import Code, LibvirtError
from cluster.frontends.libvirt.uuids import uuid_text

Named = tuple[str, bytes]

#: Bits of networks and pools, which are active, persistent and start by themselves; their groups.
LASTING, GROUPS = 0x2 | 0x4 | 0x10, (0x3, 0xC, 0x30)


class NetworkAnswers:
    def __init__(self, host: Host) -> None:
        self._host = host

    def _first(self, fits: Callable[[Network], bool], wanted: str) -> Network:
        for network in self._host.networks():
            if fits(network):
                return network
        raise LibvirtError(Code.NO_NETWORK, f"Network not found: no network {wanted}")

    def _known(self, network: Named) -> Network:
        return self._first(lambda each: each.uuid == network[1], repr(network[0]))

    def connect_list_all_networks(self, wanted: int, flags: int) -> tuple[Sequence[Network], int]:
        return listed(self._host.networks() if passes(LASTING, flags, GROUPS) else (), wanted)

    def connect_num_of_networks(self) -> int:
        return len(self._host.networks())

    def connect_list_networks(self, most: int) -> list[str]:
        return [each.name for each in self._host.networks()][: max(most, 0)]

    def network_lookup_by_name(self, name: str) -> Network:
        return self._first(lambda each: each.name == name, repr(name))

    def network_lookup_by_uuid(self, uuid: bytes) -> Network:
        return self._first(lambda each: each.uuid == uuid, uuid_text(uuid))

    def network_get_xml_desc(self, network: Named, flags: int) -> str:
        return documents.network(self._known(network))

    def network_get_bridge_name(self, network: Named) -> str:
        return self._known(network).name

    def _yes(self, network: Named) -> int:
        self._known(network)
        return 1

    network_is_active = network_is_persistent = network_get_autostart = _yes

    def network_get_dhcp_leases(
        self, network: Named, mac: str | None, wanted: int, flags: int
    ) -> tuple[list[object], int]:
        self._known(network)
        return [], 0
