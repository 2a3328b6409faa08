"""Looks up the processes of a running datacenter, on any machine, by the names of its parties."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from pathlib import Path

from cluster.live.run import process_table
from cluster.live.run.machines import (
    RAYLET,
    ProcessFacts,
    ProcessState,
    is_far,
    machine_of,
    machines_of,
    own_machine,
)
from cluster.live.run.run_state import RecordedProcess, RunState
from cluster.runtime.clock import Clock
from fusion.errors import FusionError, NotFound

_POLL_S = 0.05


class ProcessLookup:
    """Looks up parties in the files of ``run``, which its launcher or relay keeps up to date.

    ``clock`` is a ``Patience``: processes start and end in wall time.
    """

    def __init__(self, run: RunState, clock: Clock) -> None:
        self.clock = clock
        self._first = run

    @property
    def run(self) -> RunState:
        """The run as it is recorded now. Raises ``FusionError`` if it has ended."""
        return self._first.reread()

    def sharing(self, name: str) -> frozenset[str]:
        """Return all parties that share a process with ``name``. Raises ``NotFound``."""
        return _sharing(self.run, name)

    def process(self, name: str) -> RecordedProcess | None:
        """Return the living process of ``name``, if it has one."""
        return next(iter(self.processes([name])), None)

    def processes(self, names: Iterable[str]) -> list[RecordedProcess]:
        """Return the living processes of ``names``; of a pair, that of its active node."""
        run, wanted = self.run, set[str]()
        for name in names:
            if name in run.active_nodes:
                wanted.add(run.active_nodes[name])
            elif name not in wanted:
                wanted |= _sharing(run, name)
        return [each for each in self.recorded() if each.what in wanted and self.alive(each)]

    def recorded(self) -> list[RecordedProcess]:
        """Return all processes but those whose end the launcher or supervisor has noticed."""
        return [*self.run.processes, *self._far()]

    def alive(self, process: RecordedProcess) -> bool:
        if is_far(process):
            return self._facts(process).state is not ProcessState.DEAD
        return process_table.alive(process)

    def stopped(self, process: RecordedProcess) -> bool:
        if is_far(process):
            return self._facts(process).state is ProcessState.STOPPED
        return process_table.stopped(process)

    def stopped_names(self) -> set[str]:
        """Return the names of the stopped processes of all machines."""
        here = filter(process_table.stopped, self.run.processes)
        far = (it for it, facts in self._far().items() if facts.state is ProcessState.STOPPED)
        return {process.what for process in (*here, *far)}

    def raylet(self, process: RecordedProcess) -> RecordedProcess | None:
        """Return the raylet of the Ray node of ``process``."""
        if is_far(process):
            return self._facts(process).raylet
        return process_table.parent(process, RAYLET)

    def silent_machines(self, names: Iterable[str] | None = None) -> list[str]:
        """Return the machines that do not answer: all, or only the machines of ``names``."""
        machines = machines_of(Path(self._first.folder))
        if machines is None:
            return []
        run, silent = self.run, set(machines.silent)
        if machines.is_cut_off:
            silent |= set(machines.answering) - {own_machine(run)}
        if names is not None:
            silent &= {machine_of(run, name) for name in names}
        return sorted(silent)

    async def until(self, reached: Callable[[], bool], within_s: float, pending: str) -> None:
        """Wait until ``reached`` returns true. Raises ``FusionError`` with the ``pending`` state
        after the time limit.
        """
        deadline_s = self.clock.now() + within_s
        while not reached():
            if self.clock.now() > deadline_s:
                why = silence_of(self.silent_machines())
                raise FusionError(f"after {within_s:.0f} s, {pending}{why and f', and {why}'}")
            await self.clock.sleep(_POLL_S)

    def _facts(self, process: RecordedProcess) -> ProcessFacts:
        return self._far().get(process, ProcessFacts(ProcessState.DEAD))

    def _far(self) -> Mapping[RecordedProcess, ProcessFacts]:
        """Return the processes of other machines, as their relays have last reported them."""
        machines = machines_of(Path(self._first.folder))
        return {} if machines is None else machines.processes


def silence_of(machines: list[str]) -> str:
    """Return a clause on silent ``machines``; nothing if there are none."""
    if len(machines) > 1:
        return f"machines {', '.join(machines)} are not responding"
    return f"machine {machines[0]} is not responding" if machines else ""


def _sharing(run: RunState, name: str) -> frozenset[str]:
    addresses = run.addresses
    if name not in addresses:
        raise NotFound(f"component {name!r} not found in this datacenter")
    same = (each for each, where in addresses.items() if where == addresses[name])
    return frozenset((*same, *run.nodes.get(name, ())))
