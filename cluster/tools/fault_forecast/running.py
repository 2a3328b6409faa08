"""Present state of a datacenter that runs on this machine."""

from __future__ import annotations

from pathlib import Path

from cluster.live.network.addresses import AddressBook
from cluster.live.network.clock import LiveClock
from cluster.live.network.network import LiveNetwork
from cluster.live.run.fault_registry import FaultRegistry, WrittenFault
from cluster.live.run.run_state import RunState
from cluster.live.run.saved_datacenter import load_datacenter
from cluster.tools.fault_forecast.present import ActiveFault, Present, present
from cluster.tools.fault_forecast.reading import read


async def read_running(run: RunState) -> Present:
    """Return the present state of the datacenter of ``run``, without changing anything.

    Raises ``FusionError`` if its VRM does not answer.
    """
    launched = load_datacenter(Path(run.folder))
    network = LiveNetwork(AddressBook(run.file, run.addresses))
    try:
        reading = await read(network, switched=launched.network is not None)
    finally:
        await network.close()
    clock = LiveClock(run.launched_at, run.speed)

    def active(written: WrittenFault) -> ActiveFault:
        """Return a recorded fault, whose instants are Unix times, with emulated ones."""
        left_s = float("inf")
        if written.until:
            left_s = (written.until - run.launched_at) * run.speed - clock.now()
        age_s = clock.now() - (written.began - run.launched_at) * run.speed
        return ActiveFault(written.fault, age_s, left_s)

    lasting = [active(each) for each in FaultRegistry.of(run).faults() if not each.over]
    return present(launched, reading, lasting)
