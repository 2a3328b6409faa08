"""``net``: the distributed switch, with its ports, port groups and security groups."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

import typer

from cluster.api.operations import network_rows
from cluster.api.operations import networks as operations
from cluster.cli.resources import (
    network_captures,
    network_firewalls,
    network_mirrors,
    network_top,
    network_topology,
    network_trace,
    network_traffic,
)
from cluster.cli.resources.network_groups import port_groups, security_groups
from cluster.cli.terminal import network_tables, output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.network_objects import print_row
from cluster.cli.terminal.options import DatacenterName, Json
from fusion.networks.switching.port_state import PortState

net = typer.Typer(
    help="Manage and inspect the network: switches, port groups, firewalls.", no_args_is_help=True
)
ports = typer.Typer(
    help="List and change ports, which connect VMs to port groups.", no_args_is_help=True
)

PortName = Annotated[
    str, typer.Argument(metavar="PORT", help="Name of the port, or of a VM with one port.")
]


@net.command("list")
def list_networks(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List switches, port groups, subnets, security groups and uplinks.

    Limits, usage and peaks are shown for the ports in each port group, and for each uplink.
    """
    network = ask(datacenter, operations.read_network)
    if json:
        output.document(network_rows.network_row(network))
        return
    console = output.console()
    tables.show(console, network_tables.switch_columns(network.switches), "")
    for some, columns in (
        (network.port_groups, network_tables.port_group_columns(network)),
        (network.subnets, network_tables.subnet_columns(network.subnets)),
        (network.security_groups, network_tables.security_group_columns(network.security_groups)),
        (network.uplinks, network_tables.uplink_columns(network.uplinks)),
    ):
        if some:
            print()
            tables.show(console, columns, "")
    if len(network.uplinks) > network_tables.MOST_UPLINKS:
        output.note(f"and {len(network.uplinks) - network_tables.MOST_UPLINKS} more uplinks")
    _print_out_of_sync(network.out_of_sync_hosts)


def _print_out_of_sync(hosts: Sequence[str]) -> None:
    if hosts:
        print()
        output.sentence(network_tables.out_of_sync_line(hosts))


net.add_typer(ports, name="port")
net.add_typer(port_groups, name="port-group")
net.add_typer(security_groups, name="security-group")
for part in (
    network_trace,
    network_topology,
    network_top,
    network_mirrors,
    network_captures,
    network_firewalls,
    network_traffic,
):
    part.add_to(net)


# Ports


@ports.command("list")
def list_ports(
    vm: Annotated[str, typer.Argument(metavar="[VM]", help="Only show this VM's ports.")] = "",
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """List all VM ports with their addresses, hosts and states.

    The state shows whether traffic gets through. If a host is out of sync, the state reflects the
    older configuration that the host is still using.
    """
    rows = ask(datacenter, lambda it: operations.list_ports(it, vm))
    if json:
        output.document({"ports": rows})
    else:
        tables.show(output.console(), network_tables.port_columns(rows), "There are no ports.")
        _print_out_of_sync(sorted({row["host"] for row in rows if row["out_of_sync"]}))


@ports.command("show")
def show_port(name: PortName, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show the details of a port."""
    row = ask(datacenter, lambda it: operations.show_port(it, name))
    if not json:
        row = row | {"state": network_tables.port_phrase(row)}
        del row["up"], row["out_of_sync"]  # the state has both
    print_row(row, json=json)


@ports.command("set")
def set_port(
    name: PortName,
    *,
    port_group: Annotated[
        str | None,
        typer.Option("--port-group", metavar="GROUP", help="Move the port to this port group."),
    ] = None,
    security_group: Annotated[
        list[str] | None,
        typer.Option(
            "--security-group",
            metavar="GROUP",
            help="Replace the port's security groups; can be repeated. 'none' removes them all.",
        ),
    ] = None,
    address: Annotated[
        str | None,
        typer.Option(
            "--address",
            metavar="ADDRESS",
            help="IPv4 address for the port, or 'any' to pick a free one.",
        ),
    ] = None,
    ip_mac_binding: Annotated[
        str | None,
        typer.Option(
            "--ip-mac-binding",
            metavar="on|off|group",
            help="on: the VM can only use its own IP and MAC addresses (anti-spoofing). group: "
            "use the port group's setting.",
        ),
    ] = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Change a port's settings, even while its VM is running.

    The host applies the change within two heartbeats.

    Examples:

    fusion net port set web-01 --security-group web --security-group monitored

    fusion net port set db-01.1 --port-group backup --address 10.0.30.7
    """
    row = ask(
        datacenter,
        lambda it: operations.set_port(
            it,
            name,
            port_group=port_group,
            security_group=security_group,
            address=address,
            ip_mac_binding=ip_mac_binding,
        ),
    )
    print_row(row, f"port {row['name']} changed", json=json)


@ports.command("up")
def open_port(name: PortName, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Bring a port back up."""
    _set_port(datacenter, name, down=False, json=json)


@ports.command("down")
def close_port(name: PortName, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Take a port down, blocking its traffic in both directions."""
    _set_port(datacenter, name, down=True, json=json)


def _set_port(datacenter: str | None, name: str, *, down: bool, json: bool) -> None:
    row = ask(datacenter, lambda it: operations.switch_port(it, name, up=not down))
    text = f"port {row['name']} is {'down' if down else 'up'}"
    if row["out_of_sync"]:
        text = f"port {row['name']} is set to {'down' if down else 'up'}, but "
        text += network_tables.out_of_sync_line([row["host"]])
    elif not down and row["state"] and PortState(row["state"]).blocks_vm:
        text += f", but clients can't reach {row['vm']}: {PortState(row['state']).clause}"
    print_row(row, text, json=json)
