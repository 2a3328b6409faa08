"""``net subnet`` and ``net switch``: addresses, and uplinks of the distributed switches."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations import network_topology as operations
from cluster.cli.terminal import output
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.network_objects import print_row
from cluster.cli.terminal.options import DatacenterName, Json

subnets = typer.Typer(
    help="Manage subnets, which provide IP addresses for ports.", no_args_is_help=True
)
switches = typer.Typer(help="Manage distributed switches and their uplinks.", no_args_is_help=True)

Name = Annotated[str, typer.Argument(metavar="NAME", help="Name of the subnet or switch.")]
Gateway = Annotated[
    str | None,
    typer.Option(
        metavar="ADDRESS",
        help="Gateway IP address; 'none' isolates the subnet from other subnets.",
    ),
]
Reserved = Annotated[
    list[str] | None,
    typer.Option(
        metavar="RANGE",
        help="Addresses that are never assigned to ports, such as 10.0.0.2-10.0.0.9; can be "
        "repeated.",
    ),
]
Vlans = Annotated[
    str | None,
    typer.Option(
        metavar="LIST",
        help="VLANs that the switch carries, such as 1-100; default for a new switch: all.",
    ),
]
Uplinks = Annotated[
    str | None,
    typer.Option(
        metavar="NAMES",
        help="Physical host NICs, such as eth0,eth1; default for a new switch: all.",
    ),
]
Bonding = Annotated[
    str | None,
    typer.Option(
        metavar="MODE", help="NIC teaming mode for multiple uplinks: active-backup or balanced."
    ),
]


def add_to(net: typer.Typer) -> None:
    """Add the commands to ``net``."""
    net.add_typer(subnets, name="subnet")
    net.add_typer(switches, name="switch")


@subnets.command("add")
def add_subnet(
    name: Name,
    *,
    vlan: Annotated[int, typer.Option(metavar="N", help="VLAN ID of the subnet.")],
    network: Annotated[
        str,
        typer.Option(
            metavar="NETWORK", help="Address range in CIDR notation, such as 10.0.10.0/24."
        ),
    ],
    gateway: Gateway = None,
    reserved: Reserved = None,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Add a subnet. By default, the gateway gets the first address."""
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
    vlan: Annotated[int | None, typer.Option(metavar="N", help="VLAN ID of the subnet.")] = None,
    network: Annotated[
        str | None,
        typer.Option(
            metavar="NETWORK", help="Address range in CIDR notation, such as 10.0.10.0/23."
        ),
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
    if "problem" in row:
        output.warning(row["problem"])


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
    """Add a distributed switch that spans all hosts."""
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
    """Change a distributed switch. Hosts apply the change within two heartbeats."""
    row = ask(
        datacenter,
        lambda it: operations.put_switch(
            it, name, uplinks=uplinks, vlans=vlans, bonding=bonding, replace=True
        ),
    )
    print_row(row, f"switch {name} changed", json=json)


@switches.command("remove")
def remove_switch(name: Name, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Remove a distributed switch that has no port groups."""
    row = ask(datacenter, lambda it: operations.remove_switch(it, name))
    print_row(row, f"switch {name} removed", json=json)
