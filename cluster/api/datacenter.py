"""A datacenter as a Python object."""

from __future__ import annotations

import weakref
from collections.abc import Callable
from dataclasses import replace
from os import PathLike
from pathlib import Path
from types import TracebackType
from typing import Self

from cluster.api import sources, values
from cluster.api.errors import Unreachable, WaitTimeout
from cluster.api.handles.faults import WithFaults
from cluster.api.handles.hosts import WithHosts
from cluster.api.handles.networks import WithNetworks
from cluster.api.handles.serving import WithServing
from cluster.api.handles.storage import WithStorage
from cluster.api.handles.vms import WithVms
from cluster.api.sources import Source
from cluster.api.values import Duration
from cluster.api.worlds.driver import Driver
from cluster.api.worlds.remote_driver import RemoteDriver
from cluster.api.worlds.silence import find_living
from cluster.api.worlds.simulation import Simulation
from cluster.simulated.runs.provenance import current_origin
from cluster.simulated.runs.record import record
from cluster.simulated.world.world import SimulatedWorld
from fusion.errors import InvalidInput
from fusion.units import format_duration


class Datacenter(WithVms, WithHosts, WithStorage, WithNetworks, WithFaults, WithServing):
    """A datacenter of either world. ``simulate``, ``launch`` and ``connect`` give one."""

    def __init__(self, driver: Driver) -> None:
        super().__init__(driver)
        self._close = weakref.finalize(self, driver.close)

    @classmethod
    def simulate(cls, source: Source = "demo", *, seed: int | None = None) -> Self:
        """Start a datacenter in this process and in virtual time; return when its VMs run."""
        spec = sources.described(source)
        spec = replace(spec, faults=None, seed=spec.seed if seed is None else seed)
        driver = Simulation(SimulatedWorld(spec, spec.seed))
        while (facts := driver.world.vrm_facts) is None or facts.deploying:
            driver.run(0.25)
        return cls(driver)

    @classmethod
    def connect(cls, name: str | None = None) -> Self:
        """Connect to a running datacenter, which goes on afterwards."""
        return cls(RemoteDriver(find_living(name)))

    @property
    def name(self) -> str:
        """Its name."""
        return self._driver.name

    @property
    def now(self) -> float:
        """Emulated seconds since the launch."""
        return self._driver.now()

    @property
    def digest(self) -> str:
        """Hash of all that has happened."""
        assert isinstance(self._driver, Simulation)
        return self._driver.world.trace.digest

    def run(self, duration: Duration) -> None:
        """Let emulated time pass."""
        self._driver.run(values.duration(duration, "duration"))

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
        timeout_s, every_s = values.duration(timeout, "timeout"), values.duration(every, "every")
        if not callable(condition) or not every_s:
            mistake = "condition: write a function, such as lambda: vm.state == 'running'"
            raise InvalidInput(mistake if every_s else "every: write a time above 0")
        driver, began_s = self._driver, self.now
        while True:
            seen: dict[str, object] = {}
            driver.last_read = seen
            try:
                if result := condition():
                    return self.now - began_s
                last = ", ".join(f"{what} was {value}" for what, value in seen.items())
                last = last or f"it returned {result!r}"
            except Unreachable as silence:
                last = str(silence)
            finally:
                driver.last_read = None
            if (left_s := began_s + timeout_s - self.now) <= 0:
                raise WaitTimeout(f"not true after {format_duration(timeout_s)}: {last}")
            driver.run(min(every_s, left_s))

    def write_run(self, folder: str | PathLike[str]) -> None:
        """Write the run up to now, for ``fusion console`` and ``fusion replay``."""
        assert isinstance(self._driver, Simulation)
        record(self._driver.request, Path(folder), current_origin())

    def close(self) -> None:
        """End a datacenter that was simulated or launched, or the connection to another one."""
        self._close()

    def __enter__(self) -> Self:
        return self

    def __exit__(
        self,
        kind: type[BaseException] | None,
        error: BaseException | None,
        traceback: TracebackType | None,
    ) -> None:
        self.close()
