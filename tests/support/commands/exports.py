"""Exports of simulated datacenters, as ``fusion state export`` writes those of launched ones."""

from __future__ import annotations

from pathlib import Path

from cluster import Datacenter
from cluster.api.connection import Connection
from cluster.api.operations.present_state import read
from cluster.files.datacenter.resolved import resolved_text
from cluster.tools.fault_forecast.launchable import launchable
from cluster.tools.fault_forecast.present import Present
from cluster.tools.fault_forecast.running import present_with


def present_of(dc: Datacenter) -> Present:
    """Return the state from which exports, forecasts and surveys begin."""

    async def ask(connection: Connection) -> Present:
        running = connection.deployment.spec()
        reading = await read(
            connection.network,
            switched=running.network is not None,
            pooled=bool(running.pools),
            guests=await connection.deployment.guest_record(),
        )
        return present_with(running, reading, await connection.faults.under_way(examined=False))

    return dc._driver.do(ask)


def export(dc: Datacenter, file: Path) -> Path:
    file.write_text(resolved_text(launchable(present_of(dc).settled)[0]), "utf-8")
    return file
