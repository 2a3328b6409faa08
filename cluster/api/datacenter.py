"""A datacenter as a Python object."""

from __future__ import annotations

import atexit
from collections.abc import Callable
from enum import StrEnum
from os import PathLike
from pathlib import Path
from types import TracebackType
from typing import TYPE_CHECKING, Self, cast

from cluster.api import values
from cluster.api.handles.alarms import WithAlarms
from cluster.api.handles.availability import WithAvailability
from cluster.api.handles.balancing import WithBalancing
from cluster.api.handles.clusters import WithClusters
from cluster.api.handles.events import WithEvents
from cluster.api.handles.faults import WithFaults, WithForecasts
from cluster.api.handles.hosts import WithHosts
from cluster.api.handles.networks import WithNetworks
from cluster.api.handles.notebook import map_html
from cluster.api.handles.pairs import WithVrm
from cluster.api.handles.programs import WithPrograms
from cluster.api.handles.services import WithServices
from cluster.api.handles.serving import WithServing, embedded_of
from cluster.api.handles.sites import WithSites
from cluster.api.handles.states import WithStates
from cluster.api.handles.status import WithStatus
from cluster.api.handles.storage import WithStorage
from cluster.api.handles.time import SkippedTime, WithTime, pass_time
from cluster.api.handles.vms import WithVms
from cluster.api.handles.waiting import wait_until
from cluster.api.sources import Beginning, Publish, Source
from cluster.api.values import Duration
from cluster.api.worlds.driver import Driver
from fusion.base.time_status import check_new_speed
from fusion.errors import FusionError, InvalidInput
from fusion.units import format_duration

if TYPE_CHECKING:
    from cluster.api.worlds.simulation import Simulation

__all__ = ["Datacenter", "World"]


class World(StrEnum):
    """The world in which a datacenter runs."""

    #: In one process and in virtual time.
    SIMULATED = "simulated"
    #: In real processes, which Ray starts.
    LIVE = "live"


class Datacenter(
    WithVms,
    WithHosts,
    WithBalancing,
    WithSites,
    WithAlarms,
    WithStatus,
    WithAvailability,
    WithVrm,
    WithEvents,
    WithServices,
    WithPrograms,
    WithClusters,
    WithStorage,
    WithNetworks,
    WithFaults,
    WithForecasts,
    WithServing,
    WithStates,
    WithTime,
):
    """A simulated or live datacenter. Get one from ``simulate``, ``launch`` or ``connect``.

    It is closed at the end of a ``with`` block, by ``close``, or when Python exits.
    """

    def __init__(self, driver: Driver) -> None:
        if not isinstance(driver, Driver):
            raise InvalidInput("use Datacenter.simulate(…), .launch(…) or .connect(…)")
        super().__init__(driver)
        atexit.register(driver.close)

    @classmethod
    def simulate(
        cls,
        source: Source = "demo",
        *,
        seed: int | None = None,
        name: str | None = None,
        platform: str | None = None,
        policy: str | None = None,
        datasets: str | PathLike[str] | None = None,
        speed: float | None = None,
        run_programs: bool = False,
        publish: Publish = (),
        exact: bool = False,
    ) -> Self:
        """Start a datacenter in this process, in virtual time; return once its VMs are running.

        ``seed``, ``name`` and ``platform`` override the file's values. ``policy`` and ``datasets``
        work as in ``fusion up``. As with that command, the file's ``faults`` aren't injected.
        ``speed`` sets how fast time advances automatically once a port is open. With
        ``run_programs``, the file's real programs run, time advances automatically at speed 1, and
        the call returns once they are ready. A ``RuntimeWarning`` lists any VMs and programs that
        failed to start, and why. With ``exact``, ``run`` and waits for tasks skip no quiet time.
        """
        is_exact = values.switch(exact, "exact")
        beginning = Beginning.of(
            source,
            seed=seed,
            name=name,
            platform=platform,
            policy=policy,
            datasets=datasets,
            run_programs=run_programs,
            publish=publish,
        )
        datacenter = cls._simulate(beginning, speed)
        datacenter._driver.is_exact = is_exact
        return datacenter

    @classmethod
    def _simulate(cls, beginning: Beginning, speed: float | None) -> Self:
        from cluster.api.worlds.simulating import simulated  # others need none of the roles

        if speed is not None:
            check_new_speed(speed := values.positive(speed, "speed"))
        state = beginning.saved_state
        return cls(
            simulated(
                beginning, speed, lambda it, ports: embedded_of(it).serve_programs(ports, state)
            )
        )

    @classmethod
    def launch(
        cls,
        source: Source = "demo",
        *,
        seed: int | None = None,
        name: str | None = None,
        platform: str | None = None,
        policy: str | None = None,
        datasets: str | PathLike[str] | None = None,
        speed: float | None = None,
        ray_address: str | None = None,
        observe: bool = False,
        run_programs: bool = False,
        publish: Publish = (),
    ) -> Self:
        """Launch a datacenter in real processes, like ``fusion up``, and return once it is up.

        It shuts down when you close it or when this process exits, even if the process is killed.
        """
        from cluster.api.worlds.launching import launched

        return cls(
            launched(
                Beginning.of(
                    source,
                    seed=seed,
                    name=name,
                    platform=platform,
                    policy=policy,
                    datasets=datasets,
                    run_programs=run_programs,
                    publish=publish,
                ),
                speed=None if speed is None else values.positive(speed, "speed"),
                ray_address=None
                if ray_address is None
                else values.text(ray_address, "ray_address"),
                observe=values.switch(observe, "observe"),
            )
        )

    @classmethod
    def connect(cls, name: str | None = None) -> Self:
        """Connect to the running datacenter ``name``, or to the only one that is running.

        It keeps running after you disconnect.
        """
        from cluster.api.worlds.remote_driver import RemoteDriver  # a simulation needs none of it

        return cls(RemoteDriver.connect(None if name is None else values.text(name, "name")))

    @property
    def name(self) -> str:
        """The datacenter's name."""
        return self._driver.name

    @property
    def world(self) -> World:
        """The world it runs in."""
        remote = self._driver.remote
        return World.SIMULATED if remote is None else World(remote.state.world)

    @property
    def seed(self) -> int:
        """Seed for all of its random numbers."""
        if (simulation := self._simulation) is not None:
            return simulation.world.seed
        from cluster.live.run.saved_datacenter import load_datacenter

        assert self._driver.remote is not None
        return load_datacenter(Path(self._driver.remote.state.folder)).seed

    @property
    def now(self) -> float:
        """Emulated seconds since the launch."""
        return self._driver.now()

    @property
    def digest(self) -> str | None:
        """Hash of everything that has happened; the same script and seed give the same hash.

        None unless the datacenter is simulated in this process, without real programs.
        """
        simulation = self._simulation
        if simulation is None or simulation.run_folder is not None:
            return None
        return simulation.world.trace.digest

    @property
    def published(self) -> dict[str, int]:
        """Ports on 127.0.0.1 that forward to real programs, by target, such as ``db-1:5432``."""
        from cluster.programs.client import SupervisorClient

        self._driver.check_open()
        if (folder := self._driver.run_folder) is None:
            return {}
        return dict(SupervisorClient(folder).status()["published"])

    @property
    def closed(self) -> bool:
        """Whether it has been closed."""
        return self._driver.closed

    def run(
        self, duration: Duration, *, exact: bool | None = None, skip_quiet: bool | None = None
    ) -> SkippedTime:
        """Let emulated time pass; a simulated datacenter runs as fast as it can.

        A simulation without real programs skips time in which nothing happens, unless you pass
        ``exact=True`` or ``skip_quiet=False``. Other datacenters refuse ``skip_quiet=True``.
        """
        driver = self._driver
        return pass_time(driver, duration, driver.run, exact=exact, skip_quiet=skip_quiet)

    def wait_until(
        self,
        condition: Callable[[], object],
        *,
        timeout: Duration = "10m",
        every: Duration = "100ms",
    ) -> float:
        """Let time pass until ``condition`` returns a true value; return the emulated seconds.

        The condition counts as false while the VRM isn't responding. On timeout, raises
        ``WaitTimeout`` with the last values read.
        """
        return wait_until(self._driver, condition, timeout, every)

    def write_run(self, folder: str | PathLike[str]) -> None:
        """Write the run so far to a new folder, for ``fusion console`` and ``fusion replay``.

        A simulation is rerun to do this, which takes about twice as long as the original run. For
        other datacenters, ``fusion console`` shows what their own console saw.
        """
        self._driver.write_run(values.path(folder, "folder"))

    def check(self) -> None:
        """Check the end-of-run invariants, and raise ``SimulationFailed`` if one is violated.

        This is called at the end of a ``with`` block. Only simulations in this process have
        invariants.
        """
        self._driver.check_open()
        if (simulation := self._simulation) is not None:
            simulation.check_end()

    def close(self) -> None:
        """Shut down a simulated or launched datacenter, or disconnect from a connected one."""
        atexit.unregister(self._driver.close)
        self._driver.close()

    def __enter__(self) -> Self:
        self._driver.check_open()
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        try:
            if error is None and not self.closed:
                self.check()
        finally:
            self.close()

    def __repr__(self) -> str:
        state = "closed" if self.closed else f"at {format_duration(round(self.now))}"
        return f"<Datacenter {self.name}, {self.world}, {state}>"

    def _repr_html_(self) -> str | None:
        try:
            return map_html(self.name, self.now, self.hosts.to_dicts(), self.vms.to_dicts())
        except FusionError:
            return None  # the notebook shows its repr

    @property
    def _simulation(self) -> Simulation | None:
        return None if self._driver.remote else cast("Simulation", self._driver)


COMMANDS = {"up": "Datacenter.launch", "down": "Datacenter.close"}
