"""Losses of Ray nodes: the raylet is killed with every host on its node."""

from __future__ import annotations

import asyncio
import signal
from collections.abc import Iterator, Sequence

from cluster.live.actors.power import LivePower
from cluster.live.chaos.machines import GONE_S
from cluster.live.chaos.process_lookup import ProcessLookup
from cluster.live.run.fault_registry import WrittenFault
from cluster.live.run.process_table import alive, parent, send
from cluster.live.run.run_state import RecordedProcess
from cluster.runtime.injector import Health
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError, Refused

RAYLET = "raylet"

#: Wall time until hosts of a lost node are on again: Ray takes half a minute to detect the loss.
ELSEWHERE_S = 120.0
RETRY_S = 1.0


class NodeLosses:
    """Losses of the nodes that carry the targets. At the end, the hosts are switched on on other
    nodes.

    The node of the VRM cannot be lost, because nothing could be measured without it. With a
    supervisor, that holds for the node of this machine's relay instead.
    """

    def __init__(self, lookup: ProcessLookup, network: Network) -> None:
        self._lookup = lookup
        self._power = LivePower(network)

    def victims(self, fault: Fault) -> tuple[RecordedProcess, ...]:
        run = self._lookup.run
        if not run.ray_address:
            raise Refused(
                f"datacenter {run.datacenter} runs on one Ray node of its own, with its VRM; "
                "launch it on a cluster of several with 'fusion up --ray-address ADDRESS'"
            )
        found: dict[RecordedProcess, None] = {}
        for host in fault.targets:
            found[self._raylet_of(host)] = None
        carried = [each for each in run.processes if alive(each) and parent(each, RAYLET) in found]
        return (*found, *carried)

    async def begin(self, written: WrittenFault) -> None:
        for process in written.victims:
            send(process, signal.SIGKILL)

        def noticed() -> bool:
            left = set(written.victims) & set(self._lookup.run.processes)
            return not left and not any(map(alive, written.victims))

        names = ", ".join(self._hosts(written))
        await self._lookup.until(
            noticed, GONE_S, f"the launcher has not detected the loss of {names}"
        )

    async def end(self, written: WrittenFault, others: Sequence[WrittenFault]) -> None:
        still = {host for other in others for host in self._hosts(other)}
        hosts = [host for host in self._hosts(written) if host not in still]
        async with self._lookup.clock.timeout(ELSEWHERE_S):
            await asyncio.gather(*map(self._switch_on, hosts))

    async def health(self, written: WrittenFault) -> Health:
        names = ", ".join(self._hosts(written))
        if any(map(alive, written.victims)):
            return Health(False, f"the node of {names} lives")
        return Health(True, f"the node of {names} is lost")

    async def _switch_on(self, host: str) -> None:
        """Retry until ``host`` is on: for some time Ray still sends processes to the lost node."""
        while True:
            try:
                await self._power.on(host)
            except FusionError:
                await self._lookup.clock.sleep(RETRY_S)
            else:
                return

    def _raylet_of(self, host: str) -> RecordedProcess:
        process = self._lookup.process(host)
        raylet = parent(process, RAYLET) if process is not None else None
        if raylet is None:
            raise Refused(f"{host} is on no Ray node of this machine; end its node where it is")
        run = self._lookup.run
        if run.supervisor:
            if parent(run.launcher, RAYLET) == raylet:
                raise Refused(
                    f"{host} is on the Ray node of this machine's relay, which must keep running; "
                    "choose another target"
                )
            return raylet
        vrm = self._lookup.process(VRM)
        if vrm is None:
            raise Refused("the VRM is down, and its Ray node cannot be lost; wait until it is up")
        if parent(vrm, RAYLET) == raylet:
            raise Refused(
                f"{host} is on the Ray node of the VRM, which must keep running; choose another "
                "target"
            )
        return raylet

    def _hosts(self, written: WrittenFault) -> list[str]:
        """Return the hosts of the node, sorted by name."""
        return sorted({name for each in written.victims for name in self._hosts_in(each)})

    def _hosts_in(self, process: RecordedProcess) -> Iterator[str]:
        nodes = (node for pair in self._lookup.run.nodes.values() for node in pair)
        if process.what in (RAYLET, *nodes):
            return
        names = self._lookup.sharing(process.what)
        yield from (
            names - {process.what} or names
        )  # a process with several hosts has a name of its own
