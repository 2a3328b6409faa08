"""Changes of the recorded faults by a command, on one machine.

The *book* is the registry of a run's faults. Roles read it, and apply the faults that concern them.
``shared_book`` has the same operations for a run on several machines.
"""

from __future__ import annotations

from collections.abc import Collection
from pathlib import Path

from cluster.live.chaos import signals
from cluster.live.run.fault_registry import FaultRegistry, WrittenFault
from cluster.live.run.healed_faults import HealedFaults


class Book:
    """Writes the ``records`` in the folder ``run``, and signals processes.

    All methods raise ``FusionError``.
    """

    def __init__(self, run: Path) -> None:
        self._run = run
        self.records = FaultRegistry(run)
        #: Emulated instants at which orders had reached other machines, and how long they took.
        self.delays: list[tuple[float, float]] = []

    async def refresh(self) -> None:
        """Return when the files of the run show the present state of all machines."""

    async def write(self, unnamed: WrittenFault) -> WrittenFault:
        """Record a fault, and return it with its name."""
        return self.records.add(unnamed)

    async def inject(self, written: WrittenFault, disks: Collection[str] = ()) -> None:
        """Stop or kill the victims of a fault. Those named in ``disks`` also lose their stores."""
        signals.inject(self._run, written, written.victims, disks)

    async def end(self, written: WrittenFault) -> None:
        """End a fault for the affected processes; its record remains."""
        self.records.end(written)

    async def remove(self, written: WrittenFault, until_s: float | None) -> None:
        """Remove a fault that was healed at ``until_s``; None: it has never begun."""
        if until_s is not None:
            affected = self.records.affected(written.name)
            HealedFaults(self._run).keep(written.name, written.fault, until_s, affected)
        self.records.remove(written.name)
