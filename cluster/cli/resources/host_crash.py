"""``host crash``: a shortcut for the fault ``host_crash``."""

from __future__ import annotations

import asyncio
from typing import Annotated

import typer

from cluster.api.worlds.remote import opened
from cluster.api.worlds.silence import find_living
from cluster.cli.terminal.options import DatacenterName


def crash(
    names: Annotated[list[str], typer.Argument(metavar="HOST...", help="Names of the hosts.")],
    datacenter: DatacenterName = None,
) -> None:
    """Crash hosts to test HA: cut their power and let the VRM detect the failure.

    Each host gets a host_crash fault, and stays off until you run 'fusion chaos heal' or 'fusion
    host on'. For a crash that is healed after a set time, use 'fusion chaos inject host_crash'.
    """
    from cluster.api.operations.faults import check_hosts, crash_host

    async def cut_power() -> None:
        async with opened(find_living(datacenter)) as connection:
            for name in await check_hosts(connection, names):
                fault = await crash_host(connection, name)
                print(f"{name}: power cut; the VRM was not notified ({fault.name})")

    asyncio.run(cut_power())
