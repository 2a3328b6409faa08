"""All that a simulation has in real time: its pacer, and the ports of its sites."""

from __future__ import annotations

import threading
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from typing import TYPE_CHECKING

from cluster.api.served.entrance import SiteEntrance
from cluster.api.served.pacer import Pacer
from cluster.api.served.site import ServedSite
from cluster.api.served.threads import Threads
from cluster.api.worlds.loop_thread import LoopThread
from cluster.api.worlds.simulation import Simulation
from fusion.base.time_status import TimeStatus
from fusion.programs.published import Published

if TYPE_CHECKING:
    from cluster.simulated.world.programs import WorldPrograms


class Serving:
    """Ends with its ``simulation``. It has no thread before a port is opened or the pacer started.

    Nothing is logged if it ``is_silent``.
    """

    def __init__(self, simulation: Simulation, speed: float, *, is_silent: bool) -> None:
        self.simulation = simulation
        self.pacer = Pacer(simulation, speed)
        #: Closed after all ports.
        self.held = ExitStack()
        self._is_silent = is_silent
        self._threads = Threads()
        self._loop: LoopThread | None = None
        self._lock = threading.Lock()
        with simulation.turn():
            self.sites = [
                ServedSite(SiteEntrance(simulation, site, self.pacer), self._threads, self.loop)
                for site in simulation.world.sites
            ]
            simulation.serving = self
            simulation.bind_to_process()

    def loop(self) -> LoopThread:
        """Return the event loop of the REST interface and of libvirt."""
        with self._lock:
            if self._loop is None:
                self._loop = LoopThread(is_embedded=self._is_silent)
            return self._loop

    def run_programs(self, run_folder: Path, published: Sequence[Published]) -> WorldPrograms:
        """Run the real programs until the end, before the pacer starts. Raises ``Refused``."""
        from cluster.simulated.world.programs import running_programs

        with self.simulation.turn():
            programs = running_programs(self.simulation.world, run_folder, published)
            self.pacer.programs = self.held.enter_context(programs)
            self.simulation.note_programs(run_folder)
        return self.pacer.programs

    def time_status(self) -> TimeStatus:
        return self.pacer.status()

    def close(self) -> None:
        with self.held:
            self.pacer.close()
            for site in self.sites:
                site.close()
            if self._loop is not None:
                self._loop.close()
            self._threads.join()
