"""Present state of a datacenter that runs on this machine."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from pathlib import Path

from cluster.api.operations.present_state import Reading, read
from cluster.api.worlds.fault_control import fault_control
from cluster.live.network.beside import network_beside
from cluster.live.network.guest_journals import record_of_run
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.runtime.faults import StartedFault
from cluster.tools.fault_forecast.present import ActiveFault, Present, present
from fusion.chaos.splits.ends import pairs_of
from fusion.spec import PresentDatacenter


async def read_running(run: RunState) -> Present:
    """Return the present state of the datacenter of ``run``, without changing anything.

    Raises ``FusionError`` if its VRM does not answer.
    """
    running = load_datacenter(Path(run.folder))
    guests = await asyncio.to_thread(record_of_run, run)  # noqa: TID251 - it reads files
    network = network_beside(run)
    try:
        reading = await read(
            network,
            switched=running.network is not None,
            pooled=bool(running.pools),
            pairs=pairs_of(running),
            guests=guests,
        )
        faults = await fault_control(run, network).under_way(examined=False)
    finally:
        await network.close()
    return present_with(running, reading, faults)


def present_with(
    running: PresentDatacenter, reading: Reading, faults: Sequence[StartedFault]
) -> Present:
    """Return the present state, in which those of ``faults`` last that are not over."""
    lasting = [ActiveFault(it.fault, it.age_s, it.left_s) for it in faults if it.left_s > 0]
    return present(running, reading, lasting)
