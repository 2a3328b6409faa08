"""Options of port groups."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Annotated, Any

import typer


def _rate(text: str, example: str = "100Mbit/s") -> Any:
    return typer.Option(metavar="RATE", help=f"{text}, such as {example}, or none.")


@dataclass(frozen=True, slots=True)
class Vlans:
    """VLANs of a port group."""

    vlan: Annotated[
        str | None,
        typer.Option(
            metavar="N",
            help="VLAN ID for an access (untagged) port group; 0 for no VLAN.",
        ),
    ] = None
    trunk: Annotated[
        str | None, typer.Option(metavar="LIST", help="VLAN IDs for a trunk, such as 1-5,9.")
    ] = None
    native: Annotated[
        int | None, typer.Option(metavar="N", help="Native VLAN of a trunk, for untagged frames.")
    ] = None


@dataclass(frozen=True, slots=True)
class PortSettings:
    """Settings of each port of a group."""

    binding: Annotated[
        str | None,
        typer.Option(
            metavar="MODE",
            help="Port binding: static, or dynamic (a port exists only while its VM is on).",
        ),
    ] = None
    sent: Annotated[str | None, _rate("Average outbound bandwidth per VM")] = None
    sent_peak: Annotated[str | None, _rate("Peak outbound bandwidth")] = None
    sent_burst: Annotated[
        str | None, typer.Option(metavar="SIZE", help="Outbound burst size, such as 50Mbit.")
    ] = None
    received: Annotated[str | None, _rate("Average inbound bandwidth per VM")] = None
    received_peak: Annotated[str | None, _rate("Peak inbound bandwidth")] = None
    received_burst: Annotated[
        str | None, typer.Option(metavar="SIZE", help="Inbound burst size, such as 50Mbit.")
    ] = None
    priority: Annotated[
        int | None,
        typer.Option(
            metavar="N", help="Priority on congested uplinks, from 2 (highest) to 7 (lowest)."
        ),
    ] = None
    weight: Annotated[
        int | None,
        typer.Option(
            metavar="N", help="Bandwidth shares among ports of the same priority, 1 to 100."
        ),
    ] = None
    dhcp_isolation: Annotated[
        bool | None,
        typer.Option(
            "--dhcp-isolation/--no-dhcp-isolation", help="Block DHCP servers running in the VMs."
        ),
    ] = None
    ip_mac_binding: Annotated[
        bool | None,
        typer.Option(
            "--ip-mac-binding/--no-ip-mac-binding",
            help="Allow VMs to use only their own IP and MAC addresses (anti-spoofing).",
        ),
    ] = None
    arp_suppression: Annotated[str | None, _rate("Limit for a VM's ARP broadcasts", "2kbit/s")] = (
        None
    )
    ip_suppression: Annotated[
        str | None, _rate("Limit for a VM's other broadcasts", "10kbit/s")
    ] = None
