"""``array``: the active node and the standby of a storage array, and planned switchovers."""

from __future__ import annotations

from typing import Annotated

import typer

from cluster.api.operations.arrays import array_status, switch_array
from cluster.api.worlds.silence import find_living
from cluster.cli.terminal import pair_nodes
from cluster.cli.terminal.client import ask_parties
from cluster.cli.terminal.options import DatacenterName, Json

ArrayName = Annotated[
    str | None,
    typer.Argument(
        metavar="[ARRAY]", help="Name of the storage array; default: the only array with a standby."
    ),
]

array_nodes = typer.Typer(
    help="Show or switch over storage arrays that have a standby node.", no_args_is_help=True
)


@array_nodes.command("status")
def status(name: ArrayName = None, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show the active and standby nodes, replication lag and last switchover."""
    found = ask_parties(find_living(datacenter), lambda it: array_status(it, name))
    pair_nodes.show_state(found, json=json)


@array_nodes.command("switch")
def switch(name: ArrayName = None, datacenter: DatacenterName = None, json: Json = False) -> None:
    """Switch over to the standby node, and wait until it is active."""
    done = ask_parties(find_living(datacenter), lambda it: switch_array(it, name))
    pair_nodes.show_switchover(done, json=json)
