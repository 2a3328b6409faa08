"""The guest record of a simulated site, which its hosts write without any message."""

from __future__ import annotations

from itertools import count

from cluster.roles.agent.agent import Agent
from cluster.runtime.hooks import Event
from cluster.simulated.time.loop import VirtualLoop
from cluster.simulated.world.power import SimulatedPowerSupply
from cluster.simulated.world.process import SimulatedProcess
from fusion.availability.guest_record.entries import DownCause, Entry, ProcessChange
from fusion.availability.guest_record.record import GuestRecord


class SimulatedGuestFeed:
    """Adds the entries of each new process of hosts to ``record``, and its hangs and its death."""

    def __init__(self, supply: SimulatedPowerSupply, loop: VirtualLoop) -> None:
        #: It may be replaced before the launch.
        self.record = GuestRecord()
        #: Called with each entry.
        self.added = Event[[Entry]]()
        self._loop = loop
        self._is_closed = False
        self._starts = count(1)
        supply.agent_started.follow(self._follow)

    def _follow(self, process: SimulatedProcess, agent: Agent) -> None:
        source = f"{process.name}.{next(self._starts)}"
        party = process.party

        def add_while_alive(entry: Entry) -> None:
            if not party.dead:  # its tasks still unwind
                self._add(entry)

        def note_process() -> None:
            cause = DownCause.HOST_HANG if party.frozen else None
            if party.dead:
                cause = DownCause.HOST_DEAD
            self._add(ProcessChange(self._loop.now_s, source, cause))

        agent.record_guests(source, add_while_alive)
        process.changed.follow(note_process)

    def close(self) -> None:
        """Keep the end of the world, which kills all processes, out of the record."""
        self._is_closed = True

    def _add(self, entry: Entry) -> None:
        if not self._is_closed:
            self.record.add(entry)
            self.added(entry)
