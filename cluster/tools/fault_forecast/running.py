"""Present state of a datacenter that runs on this machine."""

from __future__ import annotations

from pathlib import Path

from cluster.live.network.beside import network_beside
from cluster.live.run.fault_registry import FaultRegistry
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.live.timing.shared_clock import clock_of
from cluster.tools.fault_forecast.present import ActiveFault, Present, present
from cluster.tools.fault_forecast.reading import read


async def read_running(run: RunState) -> Present:
    """Return the present state of the datacenter of ``run``, without changing anything.

    Raises ``FusionError`` if its VRM does not answer.
    """
    launched = load_datacenter(Path(run.folder))
    network = network_beside(run)
    try:
        reading = await read(network, switched=launched.network is not None)
    finally:
        await network.close()
    now_s = clock_of(run).now()
    lasting = [
        ActiveFault(each.fault, now_s - each.fault.at_s, each.until_s - now_s)
        for each in FaultRegistry.of(run).active(now_s)
    ]
    return present(launched, reading, lasting)
