"""Black boxes of a simulated site as files in the folder of its run, as a live one has them."""

from __future__ import annotations

import time
from contextlib import closing, suppress
from pathlib import Path

from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.black_boxes.mapped_file import MappedFile
from cluster.telemetry.black_boxes.run_folder import ENDING, FOLDER

#: Shortest wall time between two writes, and the multiple of their duration that it has at least.
_INTERVAL_S, _PAUSES = 5.0, 100.0


class BoxFiles:
    """Copies the journals of hosts, which are in memory. The caller holds the world."""

    def __init__(self, site: SimulatedWorld, run: Path) -> None:
        self._site = site
        self._folder = run / FOLDER
        self._written: dict[str, int] = {}  # hashes of the journals, by file
        self._due_s = 0.0
        self._population = 0

    def write_if_due(self) -> None:
        """Write now and then, and when a process has died, hangs, or is back."""
        if time.monotonic() >= self._due_s or self._site.fabric.population != self._population:
            self.write()

    def write(self) -> None:
        began_s, self._population = time.monotonic(), self._site.fabric.population
        with suppress(OSError):  # the next write tries again
            self._folder.mkdir(mode=0o700, exist_ok=True)
            for name, journal in self._journals().items():
                if journal and self._written.get(name) != hash(journal):
                    with closing(MappedFile(self._folder / f"{name}{ENDING}")) as file:
                        file.write(journal)
                    self._written[name] = hash(journal)
        self._due_s = began_s + max(_INTERVAL_S, _PAUSES * (time.monotonic() - began_s))

    def _journals(self) -> dict[str, bytes]:
        """Return the journals of all processes of hosts, dead or alive, by file name."""
        supply, found = self._site.supply, dict[str, bytes]()
        for chassis, host in {supply.chassis(it).name: it for it in supply.powered}.items():
            series = {
                name: list(some) for name, some in self._site.disk(chassis).black_boxes.items()
            }
            if (process := supply.process(host)) is not None:
                series.setdefault(chassis, []).append(process.box_files.read())
            for name, journals in series.items():
                mark = "" if name == chassis else "off-"
                found |= {f"{name}.{mark}{k}": each for k, each in enumerate(journals, 1)}
        return found
