"""Link and processors that a host has for all its migrations."""

from __future__ import annotations

from collections.abc import Container
from typing import NamedTuple

from fusion.migration.goodput import WIRE_EFFICIENCY, goodput_bytes_s
from fusion.networks.shaping.packet_cost import PACKET_BYTES, CoreSpeed, Work, packets_per_s
from fusion.settings.scheduler import MOST_OWN_SHARE
from fusion.spec import HostSpec, Nic

#: Work of Dom0 for pages on a card of VMs: each buffer is handed over once, without a switch.
SENDING = Work(buffers=1, copies=1)

#: Processor time of that work for each byte.
_SENDING_S = 1 / (float(packets_per_s(SENDING, CoreSpeed())) * PACKET_BYTES * WIRE_EFFICIENCY)


class Endpoint(NamedTuple):
    """Host with a link of ``bytes_s`` each way. Its ``cores`` compress pages, and need ``byte_s``
    seconds for each byte on the link.
    """

    name: str
    bytes_s: float
    cores: float
    byte_s: float = 0.0

    @staticmethod
    def of(host: HostSpec, *, has_switch: bool) -> Endpoint:
        """Return a host whose network cards all have a link.

        With a distributed switch Dom0 does the work, otherwise the processors of VMs do.
        """
        card = shared_card(host) if has_switch else None
        bytes_s = goodput_bytes_s(
            min(host.migration_bps, card.link_bps) if card else host.migration_bps
        )
        if has_switch and host.dom0.vcpus:
            return Endpoint(host.name, bytes_s, host.dom0.vcpus, _SENDING_S if card else 0.0)
        return Endpoint(host.name, bytes_s, MOST_OWN_SHARE * host.vm_cpu_mhz / host.core_mhz)

    def part(self, name: str, users: int = 1) -> Endpoint:
        """Return the part that one of so many ``users`` has, under another name."""
        return Endpoint(name, self.bytes_s / users, self.cores / users, self.byte_s)


def shared_card(host: HostSpec, without_link: Container[str] = ()) -> Nic | None:
    """Return the network card that migrations share with VMs, if there is one.

    It is the first of their cards that has a link. If none has, they wait at the first one.
    """
    cards = [nic for nic in host.nics if "migration" in nic.planes]
    working = [nic for nic in cards if nic.name not in without_link]
    return next(iter(working or cards), None)
