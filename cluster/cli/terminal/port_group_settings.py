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
        str | None, typer.Option(metavar="N", help="One VLAN, without tags (0: none).")
    ] = None
    trunk: Annotated[
        str | None, typer.Option(metavar="LIST", help="Several VLANs, such as 1-5,9.")
    ] = None
    native: Annotated[
        int | None, typer.Option(metavar="N", help="VLAN of untagged frames of a trunk.")
    ] = None


@dataclass(frozen=True, slots=True)
class PortSettings:
    """Settings of each port of a group."""

    binding: Annotated[
        str | None,
        typer.Option(metavar="WORD", help="static, or dynamic: ports exist while VMs are on."),
    ] = None
    sent: Annotated[str | None, _rate("Average of what a VM sends")] = None
    sent_peak: Annotated[str | None, _rate("Highest rate in bursts")] = None
    sent_burst: Annotated[
        str | None, typer.Option(metavar="SIZE", help="Burst, such as 50Mbit.")
    ] = None
    received: Annotated[str | None, _rate("Average of what a VM receives")] = None
    received_peak: Annotated[str | None, _rate("Highest rate in bursts")] = None
    received_burst: Annotated[
        str | None, typer.Option(metavar="SIZE", help="Burst, such as 50Mbit.")
    ] = None
    priority: Annotated[
        int | None,
        typer.Option(metavar="N", help="On congested uplinks: 2 is served first, 7 last."),
    ] = None
    weight: Annotated[
        int | None, typer.Option(metavar="N", help="Share among ports of one priority, 1 to 100.")
    ] = None
    dhcp_isolation: Annotated[
        bool | None,
        typer.Option("--dhcp-isolation/--no-dhcp-isolation", help="Let no VM serve DHCP."),
    ] = None
    ip_mac_binding: Annotated[
        bool | None,
        typer.Option(
            "--ip-mac-binding/--no-ip-mac-binding", help="Let VMs use only their own addresses."
        ),
    ] = None
    arp_suppression: Annotated[str | None, _rate("Limit of its ARP broadcasts", "2kbit/s")] = None
    ip_suppression: Annotated[str | None, _rate("Limit of other broadcasts", "10kbit/s")] = None
