"""Clients of a site whose processes have all ended, beside the other site.

    python -m cluster.live.site_clients FOLDER DATACENTER

Real clients are elsewhere, but their gateway has ended with its site. This program continues it
from its log in ``FOLDER``, until ``DATACENTER`` ends or the lost site is launched again.
"""

from __future__ import annotations

import asyncio
import os
import sys
from contextlib import suppress
from pathlib import Path

from cluster.live.actors import logs
from cluster.live.actors.stores import LiveStores
from cluster.live.network.addresses import AddressBook
from cluster.live.network.clock import LiveClock
from cluster.live.network.network import LiveNetwork
from cluster.live.run import processes
from cluster.live.run.permissions import PRIVATE_UMASK
from cluster.live.run.port_registry import choosing_ports
from cluster.live.run.ports import LOOPBACK, choose
from cluster.live.run.run_state import RunState, find
from cluster.live.run.saved_datacenter import file_of, load_datacenter
from cluster.live.run.site_gateway import is_lost, record_gateway
from cluster.roles.gateway.gateway import Gateway
from cluster.runtime.parties import GATEWAY, SITE_MARK
from cluster.runtime.role import Endpoint

POLL_S = 0.1


def main(folder: Path, run: RunState) -> None:
    """Run the clients of the run in ``folder``."""
    os.umask(PRIVATE_UMASK)
    logs.write_to(Path(run.folder) / "logs", f"{GATEWAY}-of-{folder.parent.name}")
    with choosing_ports() as ports:
        port = choose([GATEWAY], None, ports.reserved())[GATEWAY]
        ports.reserve([port])
    try:
        asyncio.run(_serve(folder, run, f"{LOOPBACK}:{port}"))
    finally:
        ports.release()


async def _serve(folder: Path, run: RunState, address: str) -> None:
    datacenter = load_datacenter(folder)
    book = AddressBook(run.file, {})

    def address_of(name: str) -> str:
        if name == GATEWAY:
            return address
        return book(name) if SITE_MARK in name else book.nobody

    gateway = Gateway(
        clients=datacenter.clients,
        endpoint=Endpoint(GATEWAY, address, "", os.getpid()),
        # The datacenter was saved at the instant of its launch.
        clock=LiveClock(file_of(folder).stat().st_mtime, datacenter.speed),
        network=LiveNetwork(address_of, datacenter.speed),
        stores=LiveStores(folder),
        interval_s=datacenter.heartbeat_interval_s,
        second_site=run.datacenter,
    )
    serving = asyncio.create_task(gateway.run(lambda: record_gateway(run, address)))
    while processes.alive(run.launcher) and is_lost(datacenter.name) and not serving.done():
        await asyncio.wait([serving], timeout=POLL_S)
    serving.cancel()
    with suppress(asyncio.CancelledError):
        await serving


if __name__ == "__main__":
    main(Path(sys.argv[1]), find(sys.argv[2]))
