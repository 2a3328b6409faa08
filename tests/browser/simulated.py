"""A simulated datacenter behind the console's own server.

Its time passes only when a test says so, and while an order is carried out.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from datetime import timedelta

from cluster.api.operations.faults import crash_host
from cluster.simulated.chaos import FaultRunner
from cluster.simulated.runs.journal import silence
from cluster.simulated.runs.present_gateway import PresentGateway
from cluster.simulated.runs.present_parties import PresentParties
from cluster.simulated.runs.present_vrm import PresentVrm
from cluster.simulated.time.outer_loop import outer_loop_set_aside
from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.state_history.recorder import SECTIONS, Recorder, about, all_sections
from cluster.tools.console.app import build
from cluster.tools.console.live import LiveState
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import Parameters
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter
from tests.browser.orders import WorldFaults, connection_to, dispatcher_of
from tests.browser.server import Server


class LiveDatacenter:
    """A datacenter that the page takes for a running one.

    All of it lives in the thread of the server, since a store belongs to one thread.
    """

    def __init__(self, datacenter: Datacenter, seed: int = 1) -> None:
        self.datacenter = datacenter
        self.world = SimulatedWorld(datacenter, seed)
        self._vrm = PresentVrm()
        self._parties = PresentParties()
        gateway = PresentGateway()
        gateway.world = self.world
        sections = all_sections(gateway, datacenter) if datacenter.services else SECTIONS
        recorder = Recorder(
            self._vrm, datacenter, sections, self._parties, self._parties.guest_record
        )
        service = WorldFaults(self.world)
        dispatcher, faults = dispatcher_of(self.world, service)
        facts = {**about(datacenter, "live"), "orders": True}
        self._connection = connection_to(self.world, service)
        self.picture = LiveState(facts, recorder, self.world.loop.time, faults.read)
        orders = {"/orders": dispatcher.handle}
        self.server = Server(lambda access: build(self.picture, access, orders=orders))
        self._second = 0
        self.simulate(self.world.launch)

    @property
    def url(self) -> str:
        return self.server.url

    @property
    def clock(self) -> str:
        """Time of the last picture, as the page shows it."""
        starts, last_s = self.datacenter.starts_at, self.picture.history.counts[-1][0]
        return f"{starts + timedelta(seconds=last_s):%H:%M:%S}"

    def simulate[T](self, work: Callable[[], T]) -> T:
        """Return the result of ``work`` with the simulated world, which may let time pass."""

        def worked() -> T:
            with outer_loop_set_aside():
                return work()

        return self.server.call(worked).result(60)

    def wait(self, duration_s: int) -> None:
        """Let time pass, with a picture each second."""
        for _ in range(duration_s):
            self._second = max(self._second + 1, int(self.world.loop.now_s))
            until_s = max(self._second + 0.05, self.world.loop.now_s)
            self.simulate(lambda until_s=until_s: self.world.run_until(until_s))  # type: ignore[misc]
            self.look()

    def look(self) -> None:
        """Take a picture, and send it to all pages."""
        self._vrm.follow(self.world)
        self._parties.follow(self.world)
        self.server.run(self.picture.take_sample())

    def fail(
        self,
        kind: FaultKind,
        *targets: str,
        lasts_s: float = 60.0,
        parameters: Parameters = None,
    ) -> None:
        """Begin a fault at once."""
        fault = Fault(kind, self.world.loop.now_s + 0.01, lasts_s, targets, parameters)
        runner = FaultRunner(self.world, (fault,))
        self.simulate(lambda: self.world.spawn(runner.run()))

    def crash(self, host: str) -> None:
        """Do what ``fusion host crash`` does."""
        self.server.run(crash_host(self._connection, host))

    def close(self) -> None:
        self.simulate(self.world.close)
        self.server.close()


@contextmanager
def launched(datacenter: Datacenter, for_s: int = 15) -> Iterator[LiveDatacenter]:
    """Launch ``datacenter``, and let ``for_s`` pass, in which all its VMs start."""
    with silence():
        live = LiveDatacenter(datacenter)
        try:
            live.wait(for_s)
            yield live
        finally:
            live.close()
