"""``net subnet`` and ``net switch``: addresses, and uplinks of the distributed switches."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations import network_topology as operations
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.network_objects import print_row
from cluster.cli.terminal.options import DatacenterName, Json

subnets = typer.Typer(help="Networks that give ports their addresses.", no_args_is_help=True)
switches = typer.Typer(help="Distributed switches and their uplinks.", no_args_is_help=True)

Name = Annotated[str, typer.Argument(metavar="NAME", help="Name.")]
Gateway = Annotated[
    str | None,
    typer.Option(metavar="ADDRESS", help="Address of the router; none: it reaches no other."),
]
Reserved = Annotated[
    list[str] | None,
    typer.Option(
        metavar="RANGE", help="Addresses for no port, such as 10.0.0.2-10.0.0.9; can be repeated."
    ),
]
Vlans = Annotated[
    str | None, typer.Option(metavar="LIST", help="Its VLANs, such as 1-100; default: all.")
]
Uplinks = Annotated[
    str | None,
    typer.Option(metavar="NAMES", help="Network cards of hosts, such as eth0,eth1; default: all."),
]
Bonding = Annotated[
    str | None, typer.Option(metavar="WORD", help="Use of several: active-backup or balanced.")
]


def add_to(net: typer.Typer) -> None:
    """Add the commands to ``net``."""
    net.add_typer(subnets, name="subnet")
    net.add_typer(switches, name="switch")


@subnets.command("add")
def add_subnet(
    name: Name,
    *,
    vlan: Annotated[int, typer.Option(metavar="N", help="Its VLAN.")],
    network: Annotated[str, typer.Option(metavar="NETWORK", help="Such as 10.0.10.0/24.")],
    gateway: Gateway = None,
    reserved: Reserved = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Add a subnet. The router has its first address, unless another is given."""
    row = ask(
        datacenter,
        lambda it: operations.put_subnet(
            it, name, vlan=vlan, network=network, gateway=gateway, reserved=reserved
        ),
    )
    print_row(row, f"subnet {name} added", json=json)


@subnets.command("set")
def set_subnet(
    name: Name,
    *,
    vlan: Annotated[int | None, typer.Option(metavar="N", help="Its VLAN.")] = None,
    network: Annotated[
        str | None, typer.Option(metavar="NETWORK", help="Such as 10.0.10.0/23.")
    ] = None,
    gateway: Gateway = None,
    reserved: Reserved = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Change a subnet. Ports keep their addresses."""
    row = ask(
        datacenter,
        lambda it: operations.put_subnet(
            it, name, vlan=vlan, network=network, gateway=gateway, reserved=reserved, replace=True
        ),
    )
    print_row(row, f"subnet {name} changed", json=json)


@subnets.command("remove")
def remove_subnet(name: Name, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Remove a subnet that no port group uses."""
    row = ask(datacenter, lambda it: operations.remove_subnet(it, name))
    print_row(row, f"subnet {name} removed", json=json)


@switches.command("add")
def add_switch(
    name: Name,
    *,
    uplinks: Uplinks = None,
    vlans: Vlans = None,
    bonding: Bonding = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Add a distributed switch over all hosts."""
    row = ask(
        datacenter,
        lambda it: operations.put_switch(it, name, uplinks=uplinks, vlans=vlans, bonding=bonding),
    )
    print_row(row, f"switch {name} added", json=json)


@switches.command("set")
def set_switch(
    name: Name,
    *,
    uplinks: Uplinks = None,
    vlans: Vlans = None,
    bonding: Bonding = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Change a distributed switch. Hosts follow within two heartbeats."""
    row = ask(
        datacenter,
        lambda it: operations.put_switch(
            it, name, uplinks=uplinks, vlans=vlans, bonding=bonding, replace=True
        ),
    )
    print_row(row, f"switch {name} changed", json=json)


@switches.command("remove")
def remove_switch(name: Name, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Remove a distributed switch without port groups."""
    row = ask(datacenter, lambda it: operations.remove_switch(it, name))
    print_row(row, f"switch {name} removed", json=json)
