"""``net trace``: way of a packet through the network."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations import networks as operations
from cluster.api.operations.rows import Row
from cluster.cli.terminal import output
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.network_tables import out_of_sync_line
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.trace_lines import print_path
from fusion.units import format_count

#: Ports that a verdict names.
_PORTS_NAMED = 10


def add_to(net: typer.Typer) -> None:
    """Add the command to ``net``."""
    net.command("trace")(trace)


def trace(
    source: Annotated[
        str,
        typer.Argument(
            metavar="FROM",
            help="Sending VM, port or IP address, or 'client' for a sender outside the datacenter.",
        ),
    ],
    destination: Annotated[
        str,
        typer.Argument(
            metavar="TO",
            help="Receiving VM, port or IP address, or 'broadcast' for all ports in the VLAN.",
        ),
    ],
    *,
    port: Annotated[
        int, typer.Option("--port", metavar="N", help="Destination port number, for tcp and udp.")
    ] = 0,
    protocol: Annotated[
        str,
        typer.Option(
            "--protocol",
            metavar="PROTOCOL",
            help="tcp, udp, icmp, arp, or dhcp (a DHCP server's reply).",
        ),
    ] = "",
    sender: Annotated[
        str,
        typer.Option(
            metavar="ADDRESS", help="Source IPv4 address to use instead of the sender's own."
        ),
    ] = "",
    sender_mac: Annotated[
        str,
        typer.Option(
            metavar="ADDRESS", help="Source MAC address to use instead of the sender's own."
        ),
    ] = "",
    sender_port: Annotated[
        int, typer.Option(metavar="N", help="Source port number, for tcp and udp.")
    ] = 0,
    rate: Annotated[
        str,
        typer.Option(
            metavar="RATE", help="Rate at which the packet is repeated, such as 500kbit/s."
        ),
    ] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Trace a packet's path through every hop, rule and mirror, without sending it.

    Examples:

    fusion net trace web-01 db-01 --port 5432

    fusion net trace client web-01 --port 80

    fusion net trace web-01 broadcast --rate 500kbit/s
    """
    found = ask(
        datacenter,
        lambda it: operations.trace(
            it,
            source,
            destination,
            port=port,
            protocol=protocol,
            sender=sender,
            sender_mac=sender_mac,
            sender_port=sender_port,
            rate=rate,
        ),
    )
    if json:
        output.document(found)
        return
    if found["steps"]:
        print_path(found["steps"])
        print()
    output.sentence(f"The packet {_verdict(found, destination)}")
    if found["out_of_sync_hosts"]:
        output.sentence(out_of_sync_line(found["out_of_sync_hosts"]))
    for copy in found["copies"]:
        output.sentence(f"Mirror {copy['mirror']} copies it to {copy['port'] or copy['address']}")


def _verdict(found: Row, destination: str) -> str:
    if not found["reached"]:
        where = "any port" if destination == operations.TO_ALL else destination
        return f"does not reach {where}. {found['dropped'] or found['sentence']}"
    if destination != operations.TO_ALL:
        return f"reaches {destination}"
    count = format_count(len(found["ports"]), "port")
    more = ", …" if len(found["ports"]) > _PORTS_NAMED else ""
    return f"reaches {count}: {', '.join(found['ports'][:_PORTS_NAMED])}{more}"
