"""Losses of Ray nodes: the raylet is killed with every host on its node."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence

from cluster.live.actors.power import LivePower
from cluster.live.chaos.book import Book
from cluster.live.chaos.process_lookup import ProcessLookup
from cluster.live.network.guest_journals import keep_journals
from cluster.live.run.fault_registry import WrittenFault
from cluster.live.run.machines import RAYLET, SUPERVISOR, far_machine_of, is_far
from cluster.live.run.run_state import RecordedProcess
from cluster.live.timing.shared_clock import clock_of
from cluster.runtime.injector import Health
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from fusion.chaos.faults.schedule import Fault
from fusion.errors import FusionError, Refused

#: Wall time limit of steps that wait for Ray to detect the loss of a node, which can take a minute.
DETECTED_S = 120.0
RETRY_S = 1.0


class NodeLosses:
    """Losses of the nodes that carry the targets. At the end, the hosts are switched on on other
    nodes.

    The node of the VRM cannot be lost, because nothing could be measured without it. With a
    supervisor, that holds for its node and for that of this machine's relay instead.
    """

    def __init__(self, lookup: ProcessLookup, book: Book, network: Network) -> None:
        self._lookup = lookup
        self._book = book
        self._power = LivePower(network)

    def victims(self, fault: Fault) -> tuple[RecordedProcess, ...]:
        run = self._lookup.run
        if not run.ray_address:
            raise Refused(
                f"datacenter {run.datacenter} is running on a single Ray node, together with its "
                "VRM; launch it on a multi-node cluster with 'fusion up --ray-address ADDRESS'"
            )
        found: dict[RecordedProcess, None] = {}
        for host in fault.targets:
            found[self._raylet_of(host)] = None
        living = filter(self._lookup.alive, self._lookup.recorded())
        carried = [each for each in living if self._lookup.raylet(each) in found]
        return (*found, *carried)

    async def begin(self, written: WrittenFault) -> None:
        if any(map(is_far, written.victims)):
            await self._keep_journals(written.fault)
        await self._book.inject(written)
        # Ray may report the death of a role only when it has restarted it, which can take long.
        of_hosts = {each for each in written.victims if any(self._hosts_in(each))}

        def noticed() -> bool:
            left = of_hosts & set(self._lookup.recorded())
            return not left and not any(map(self._lookup.alive, written.victims))

        names = ", ".join(self._hosts(written))
        await self._lookup.until(
            noticed, DETECTED_S, f"power control has not detected the loss of {names}"
        )

    async def end(self, written: WrittenFault, others: Sequence[WrittenFault]) -> None:
        still = {host for other in others for host in self._hosts(other)}
        hosts = [host for host in self._hosts(written) if host not in still]
        async with self._lookup.clock.timeout(DETECTED_S):
            await asyncio.gather(*map(self._switch_on, hosts))

    async def health(self, written: WrittenFault) -> Health:
        names = ", ".join(self._hosts(written))
        if any(map(self._lookup.alive, written.victims)):
            return Health(False, f"the Ray node running {names} is still alive")
        return Health(True, f"the Ray node running {names} is lost")

    async def _keep_journals(self, fault: Fault) -> None:
        """Fetch the guest record from the machines of the targets, whose relays end with them."""
        run = self._lookup.run
        machines = {far_machine_of(run, host) for host in fault.targets} - {""}
        try:
            await asyncio.to_thread(keep_journals, run, machines, clock_of(run).now)
        except OSError as error:
            raise FusionError(f"the guest record cannot be copied: {error}") from error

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
        raylet = process and self._lookup.raylet(process)
        if raylet is None:
            raise Refused(f"{host} has no running process, so there is no Ray node to lose")
        for title, needed in self._needed().items():
            if self._lookup.raylet(needed) == raylet:
                raise Refused(
                    f"{host} shares its Ray node with {title}, which must keep running; choose "
                    "another target"
                )
        return raylet

    def _needed(self) -> dict[str, RecordedProcess]:
        """Return the processes whose nodes cannot be lost, by their titles."""
        run = self._lookup.run
        if run.supervisor:
            found = (each for each in self._lookup.recorded() if each.what == SUPERVISOR)
            title, process = "the supervisor", next(filter(self._lookup.alive, found), None)
        else:
            title, process = "the VRM", self._lookup.process(VRM)
        if process is None:
            raise Refused(
                f"{title} is down, and its Ray node must not be lost; wait until it is back up"
            )
        return {title: process} | ({"this machine's relay": run.launcher} if run.supervisor else {})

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
