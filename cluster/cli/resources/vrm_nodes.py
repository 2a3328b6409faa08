"""``vrm``: the active and the standby VRM, and planned switchovers."""

from __future__ import annotations

import asyncio
from contextlib import suppress

import typer

from cluster.api.worlds.remote import RemoteConnection
from cluster.api.worlds.silence import killed
from cluster.cli.terminal import pair_nodes
from cluster.cli.terminal.client import ask
from cluster.cli.terminal.options import DatacenterName, Json
from cluster.live.run import processes
from cluster.live.run.run_state import RunState, find
from cluster.runtime.parties import VRM_NODES
from fusion.errors import FusionError, Refused

#: Time for which hosts are awaited after a switchover, and the pause between two looks.
HOSTS_S, POLL_S = 3.0, 0.1

vrm_nodes = typer.Typer(help="Active and standby VRM.", no_args_is_help=True)


@vrm_nodes.command("status")
def status(datacenter: DatacenterName = None, json: Json = False) -> None:
    """Show the active node, the standby with its lag, and the last switchover."""
    pair_nodes.show_status(_run(datacenter), VRM_NODES, "the VRM", json=json)


@vrm_nodes.command("switch")
def switch(datacenter: DatacenterName = None, json: Json = False) -> None:
    """Let the standby take over, and wait until it is active."""
    pair_nodes.switch_over(_run(datacenter), VRM_NODES, "the VRM", json=json)
    with suppress(FusionError, TimeoutError):
        ask(datacenter, _wait_for_hosts)


async def _wait_for_hosts(vrm: RemoteConnection) -> None:
    """Return when hosts have reported their VMs; until then, the VRM refuses most orders."""
    async with asyncio.timeout(HOSTS_S):
        while any(cluster.vms_unknown for cluster in await vrm.clusters()):  # noqa: ASYNC110
            await asyncio.sleep(POLL_S)


def _run(datacenter: str | None) -> RunState:
    """Return the state of a datacenter. Raises ``Refused`` if its VRM has no standby."""
    run = find(datacenter)
    if not processes.alive(run.launcher):
        raise killed(run)
    if not all(name in run.addresses for name in VRM_NODES):
        raise Refused(
            f"{run.datacenter} has one VRM; for a second one, write 'vrm: {{standby: true}}' into "
            "its file, and launch it again"
        )
    return run
