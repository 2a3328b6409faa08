"""``net firewall``: rules for connections of hosts with other parties."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Annotated

import typer

from cluster.api.operations import firewalls as operations
from cluster.api.operations.rows import Row
from cluster.cli.terminal import network_tables, output, tables
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.options import DatacenterName, Json

firewalls = typer.Typer(help="Manage host firewall rules.", no_args_is_help=True)

Host = Annotated[
    str, typer.Argument(metavar="HOST", help="Name of a host, or a pattern such as 'cna-*'.")
]


def add_to(net: typer.Typer) -> None:
    """Add the commands to ``net``."""
    net.add_typer(firewalls, name="firewall")


@firewalls.command("add")
def add_rule(
    host: Host,
    rule: Annotated[
        str,
        typer.Argument(metavar="RULE", help="The rule, such as 'refuse migration from cna-03'."),
    ],
    *,
    number: Annotated[
        int,
        typer.Option(
            metavar="N", help="Position in the rule list, starting at 1; 0 appends the rule."
        ),
    ] = 0,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Add a firewall rule for a host's inbound (from) or outbound (to) connections.

    The first matching rule wins. A bad rule can isolate the host. To recover, remove the rule, then
    reboot the host with --force.

    Examples:

    fusion net firewall add cna-01 "refuse management from cna-*"

    fusion net firewall add "cna-*" "allow migration,storage to any" --number 1
    """
    changed = ask(datacenter, lambda it: operations.add_rule(it, host, rule, number))
    _print_changed(changed, "rule added", json=json)


@firewalls.command("list")
def list_rules(datacenter: DatacenterName = None, json: Json = False) -> None:
    """List the firewall rules of all hosts."""
    found = ask(datacenter, operations.list_firewalls)
    if json:
        output.document({"firewalls": found})
    else:
        columns = network_tables.firewall_columns(found)
        tables.show(output.console(), columns, "No hosts have firewall rules.")


@firewalls.command("remove")
def remove_rule(
    host: Host,
    number: Annotated[
        int, typer.Argument(metavar="[N]", help="Rule number; 0 removes all rules.")
    ] = 0,
    datacenter: DatacenterName = None,
    json: Json = False,
) -> None:
    """Remove one or all of a host's firewall rules."""
    changed = ask(datacenter, lambda it: operations.remove_rule(it, host, number))
    _print_changed(changed, "rule removed" if number else "all rules removed", json=json)


def _print_changed(changed: Sequence[Row], done: str, *, json: bool) -> None:
    if json:
        output.document({"firewalls": changed})
        return
    more = f" and {len(changed) - 1} more" if len(changed) > 1 else ""
    output.sentence(f"{changed[0]['host']}{more}: {done}")
