"""The guest record of a simulated site in the folder of its run, where commands read it."""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path

from cluster.api.worlds.simulation import Simulation
from cluster.files.guest_record import entry_to_line
from cluster.live.guest_record.folder import write_record
from cluster.live.guest_record.journal import ENDING, FOLDER, SEALED
from cluster.live.run.permissions import write_private
from cluster.simulated.world.world import SimulatedWorld


def keep_guest_record(simulation: Simulation, site: SimulatedWorld, run: Path) -> None:
    """Write the record so far, and new entries after each step. The caller holds the world."""
    write_record(run, site.guests.record)
    file = run / FOLDER / f"simulation{ENDING}"
    file.parent.mkdir(mode=0o700, exist_ok=True)
    write_private(file, SEALED.decode())
    unwritten = bytearray()

    def write() -> None:
        if unwritten:
            with suppress(OSError), file.open("ab", buffering=0) as journal:  # else the next step
                del unwritten[: journal.write(unwritten)]

    site.guests.added.follow(lambda entry: unwritten.extend(entry_to_line(entry)))
    simulation.stepped.follow(write)
