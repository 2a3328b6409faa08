"""``vrm``: the active and the standby VRM, and planned switchovers."""

from __future__ import annotations

import typer

from cluster.api.operations.pairs import switch_vrm, vrm_status
from cluster.api.worlds.silence import find_living
from cluster.cli.terminal import pair_nodes
from cluster.cli.terminal.client import ask_parties
from cluster.cli.terminal.options import DatacenterName, Json

vrm_nodes = typer.Typer(
    help="Show the management server (VRM), or switch over to its standby.", no_args_is_help=True
)


@vrm_nodes.command("status")
def status(datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show the active and standby nodes, replication lag and last switchover."""
    pair_nodes.show_state(ask_parties(find_living(datacenter), vrm_status), json=json)


@vrm_nodes.command("switch")
def switch(datacenter: DatacenterName = None, json: Json = False) -> None:
    """Switch over to the standby node, and wait until it is active."""
    pair_nodes.show_switchover(ask_parties(find_living(datacenter), switch_vrm), json=json)
