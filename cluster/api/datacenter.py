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
    """A datacenter of either world. ``simulate``, ``launch`` and ``connect`` give one.

    It is closed at the end of a ``with`` block, by ``close``, or at the exit of Python.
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
    ) -> Self:
        """Start a datacenter in this process and in virtual time, and return when its VMs run.

        ``seed``, ``name`` and ``platform`` replace those of the file. ``policy`` and ``datasets``
        are those of ``fusion up``. As there, the ``faults`` of the file are not injected. ``speed``
        is that at which time passes by itself once a port is open. With ``run_programs``, the real
        programs of the file run, time passes by itself at speed 1, and it returns when they are
        ready. A ``RuntimeWarning`` names VMs and programs that have not started, with the reason.
        """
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
        return cls._simulate(beginning, speed)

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
        """Launch a datacenter in real processes, as ``fusion up`` does, and return when it is up.

        It ends when it is closed, or with this process, even if that is killed.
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
        """Connect to the running datacenter ``name``, or to the only one. It goes on afterwards."""
        from cluster.api.worlds.remote_driver import RemoteDriver  # a simulation needs none of it

        return cls(RemoteDriver.connect(None if name is None else values.text(name, "name")))

    @property
    def name(self) -> str:
        """Its name."""
        return self._driver.name

    @property
    def world(self) -> World:
        """The world in which it runs."""
        remote = self._driver.remote
        return World.SIMULATED if remote is None else World(remote.state.world)

    @property
    def seed(self) -> int:
        """Seed of all its random numbers."""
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
        """Hash of all that has happened, which the same script and seed repeat. None unless it is
        simulated in this process, without real programs.
        """
        simulation = self._simulation
        if simulation is None or simulation.run_folder is not None:
            return None
        return simulation.world.trace.digest

    @property
    def published(self) -> dict[str, int]:
        """Ports of 127.0.0.1 that lead to real programs, by their targets such as ``db-1:5432``."""
        from cluster.programs.client import SupervisorClient

        self._driver.check_open()
        if (folder := self._driver.run_folder) is None:
            return {}
        return dict(SupervisorClient(folder).status()["published"])

    @property
    def closed(self) -> bool:
        """Whether it was closed."""
        return self._driver.closed

    def run(self, duration: Duration, *, skip_quiet: bool = False) -> SkippedTime:
        """Let emulated time pass; a simulated datacenter does so as fast as it can.

        With ``skip_quiet`` it leaves out time in which nothing happens; a live one refuses that.
        """
        return pass_time(self._driver, duration, skip_quiet, self._driver.run)

    def wait_until(
        self,
        condition: Callable[[], object],
        *,
        timeout: Duration = "10m",
        every: Duration = "100ms",
    ) -> float:
        """Let time pass until ``condition`` returns something true; return the emulated seconds.

        It counts as false while the VRM does not answer. Raises ``WaitTimeout``, with the values
        that it has read last.
        """
        return wait_until(self._driver, condition, timeout, every)

    def write_run(self, folder: str | PathLike[str]) -> None:
        """Write the run up to now to a new folder, for ``fusion console`` and ``fusion replay``.

        A simulation is repeated for that, which takes about twice as long as it has taken. Of
        other datacenters, ``fusion console`` shows what their own console has seen.
        """
        self._driver.write_run(values.path(folder, "folder"))

    def check(self) -> None:
        """Raise ``SimulationFailed`` for an invariant that is checked only at the end of a run.

        The end of a ``with`` block calls it. Only simulations in this process have invariants.
        """
        self._driver.check_open()
        if (simulation := self._simulation) is not None:
            simulation.check_end()

    def close(self) -> None:
        """End a datacenter that was simulated or launched, or the connection to another one."""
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
