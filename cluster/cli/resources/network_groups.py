"""``net port-group`` and ``net security-group``: settings and rules that ports share."""

from __future__ import annotations

from dataclasses import asdict
from typing import Annotated

import typer

from cluster.api.operations import port_groups as operations
from cluster.cli.terminal import output
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.network_objects import print_row
from cluster.cli.terminal.option_groups import with_groups
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.cli.terminal.port_group_settings import PortSettings, Vlans

port_groups = typer.Typer(
    help="Manage port groups: VLANs, traffic shaping and port security.", no_args_is_help=True
)
security_groups = typer.Typer(
    help="Manage security groups: firewall rules for VM ports.", no_args_is_help=True
)

Name = Annotated[str, typer.Argument(metavar="NAME", help="Name of the group.")]
Rules = Annotated[
    list[str] | None,
    typer.Option(
        "--rule",
        metavar="RULE",
        help="A rule, such as 'allow tcp 80 from 10.0.0.0/8'; can be repeated. The first matching "
        "rule wins.",
    ),
]


# Port groups


@port_groups.command("add")
@with_groups
def add_port_group(
    name: Name,
    *,
    vlans: Vlans,
    subnet: Annotated[
        str,
        typer.Option(
            "--subnet", metavar="SUBNET", help="Subnet that provides the ports' IP addresses."
        ),
    ] = "",
    switch: Annotated[
        str,
        typer.Option(
            "--switch",
            metavar="SWITCH",
            help="Distributed switch; needed only if there are several.",
        ),
    ] = "",
    settings: PortSettings,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Add a port group for a single VLAN, a trunk, or a subnet's VLAN.

    Examples:

    fusion net port-group add web --vlan 10 --sent 100Mbit/s --sent-peak 400Mbit/s

    fusion net port-group add guests --subnet guests --ip-mac-binding --dhcp-isolation
    """
    row = ask(
        datacenter,
        lambda it: operations.add_port_group(
            it, name, subnet=subnet, switch=switch, **asdict(vlans), **asdict(settings)
        ),
    )
    print_row(row, f"port group {name} added", json=json)


@port_groups.command("set")
@with_groups
def set_port_group(
    name: Name,
    *,
    vlans: Vlans,
    subnet: Annotated[
        str | None,
        typer.Option(
            "--subnet",
            metavar="SUBNET",
            help="Subnet that provides the ports' IP addresses, or 'none'.",
        ),
    ] = None,
    up: Annotated[
        bool | None,
        typer.Option("--up/--down", help="Bring all ports in the group up, or take them down."),
    ] = None,
    settings: PortSettings,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Change a port group. Hosts apply the change within two heartbeats.

    Another VLAN cuts its VMs off until you set it back. To renumber, move the ports to a new group.
    """
    row = ask(
        datacenter,
        lambda it: operations.set_port_group(
            it, name, subnet=subnet, up=up, **asdict(vlans), **asdict(settings)
        ),
    )
    print_row(row, f"port group {name} changed", json=json)
    if row["problem"]:
        output.warning(row["problem"])


@port_groups.command("remove")
def remove_port_group(name: Name, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Remove a port group that has no ports."""
    row = ask(datacenter, lambda it: operations.remove_port_group(it, name))
    print_row(row, f"port group {name} removed", json=json)


# Security groups


@security_groups.command("add")
def add_security_group(
    name: Name, rule: Rules = None, datacenter: DatacenterName = None, json: Json = False
) -> None:
    """Add a security group. Members can reach each other; its rules govern all other traffic."""
    row = ask(datacenter, lambda it: operations.put_security_group(it, name, rule or ()))
    print_row(row, f"security group {name} added", json=json)


@security_groups.command("set")
def set_security_group(
    name: Name, rule: Rules = None, datacenter: DatacenterName = None, json: Json = False
) -> None:
    """Replace a security group's rules. Hosts apply the change within two heartbeats."""
    row = ask(
        datacenter, lambda it: operations.put_security_group(it, name, rule or (), replace=True)
    )
    print_row(row, f"security group {name} changed", json=json)


@security_groups.command("remove")
def remove_security_group(
    name: Name, datacenter: DatacenterName = None, json: Json = False
) -> None:
    """Remove a security group that no port or rule uses."""
    row = ask(datacenter, lambda it: operations.remove_security_group(it, name))
    print_row(row, f"security group {name} removed", json=json)
