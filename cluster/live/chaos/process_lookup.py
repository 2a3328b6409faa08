"""Looks up the processes of a running datacenter by the names of its parties."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from pathlib import Path

from cluster.live.run.machine import is_here
from cluster.live.run.process_table import alive
from cluster.live.run.run_state import RecordedProcess, RunState, read
from cluster.runtime.clock import Clock
from fusion.errors import FusionError, NotFound

_POLL_S = 0.05


class ProcessLookup:
    """Looks up parties in the run-state file, which the launcher keeps up to date.

    ``clock`` is a ``Patience``: processes start and end in wall time.
    """

    def __init__(self, run_file: Path, clock: Clock) -> None:
        self.clock = clock
        self._run_file = run_file

    @property
    def run(self) -> RunState:
        """The run as it is recorded now. Raises ``FusionError`` if it has ended."""
        try:
            return read(self._run_file)
        except OSError as error:
            raise FusionError("the datacenter has ended") from error

    def sharing(self, name: str) -> frozenset[str]:
        """Return all parties that share a process with ``name``. Raises ``NotFound``."""
        run = self.run
        addresses = run.addresses
        if name not in addresses:
            raise NotFound(f"this datacenter has no component called {name}")
        same = (each for each, where in addresses.items() if where == addresses[name])
        return frozenset((*same, *run.nodes.get(name, ())))

    def process(self, name: str) -> RecordedProcess | None:
        """Return the living process of ``name``; None if there is none on this machine."""
        run = self.run
        names = {run.active_nodes[name]} if name in run.active_nodes else self.sharing(name)
        living = (each for each in run.processes if each.what in names and alive(each))
        return next(living, None)

    def elsewhere(self, names: Iterable[str]) -> list[str]:
        """Return those of ``names`` that have a process on another machine."""
        run = self.run
        if not run.ray_address or run.cabling is not None:
            return []

        def is_far(name: str) -> bool:
            address = run.addresses.get(name, "")
            host = run.routes.get(address, address).rpartition(":")[0].strip("[]")
            return bool(host) and not is_here(host)

        return [it for it in names if any(map(is_far, (it, *run.nodes.get(it, ()))))]

    async def until(self, reached: Callable[[], bool], within_s: float, pending: str) -> None:
        """Wait until ``reached`` returns true. Raises ``FusionError`` with the ``pending`` state
        after the time limit.
        """
        deadline_s = self.clock.now() + within_s
        while not reached():
            if self.clock.now() > deadline_s:
                raise FusionError(f"after {within_s:.0f} s {pending}")
            await self.clock.sleep(_POLL_S)
