"""Small files in the formats of published traces."""

from __future__ import annotations

import gzip
from collections.abc import Iterable, Sequence
from pathlib import Path

BITBRAINS = (
    "Timestamp [ms]",
    "CPU cores",
    "CPU capacity provisioned [MHZ]",
    "CPU usage [MHZ]",
    "CPU usage [%]",
    "Memory capacity provisioned [KB]",
    "Memory usage [KB]",
)
START_S = 1376265600
GIB_IN_KB = 1048576.0

#: Per VM: cores, and the load of every five minutes.
Steps = Sequence[tuple[int, float]]


def bitbrains(folder: Path, vms: Iterable[Steps], *, delimiter: str = ";\t") -> Path:
    """Write one file per VM, with 2 GiB and 2,000 MHz for each core."""
    folder.mkdir(parents=True, exist_ok=True)
    for number, steps in enumerate(vms, start=1):
        rows = [
            (
                START_S + 300 * step,
                cores,
                2000.0 * cores,
                20 * cores * percent,
                percent,
                2 * cores * GIB_IN_KB,
                0.0,
            )
            for step, (cores, percent) in enumerate(steps)
        ]
        lines = [delimiter.join(map(str, row)) for row in (BITBRAINS, *rows)]
        (folder / f"{number}.csv").write_text("\n".join(lines) + "\n")
    return folder


def azure(folder: Path, vms: Sequence[tuple[int, int, str, str]], readings: int) -> Path:
    """Write VMs of the given creation, deletion, cores and memory, the first of which have loads.

    The load of a VM is ten times its number, in per cent, and 7 more in every second interval.
    """
    (folder / "readings").mkdir(parents=True)
    table = [
        f"vm-{number},s,d,{created},{deleted},90,{10 * number}.5,50,Unknown,{cores},{memory}"
        for number, (created, deleted, cores, memory) in enumerate(vms)
    ]
    _pack(folder / "vmtable.csv.gz", table)
    found = sorted(
        (at, f"{at},vm-{number},0,99,{10 * number + at // 300 % 2 * 7}")
        for number, (created, deleted, *_) in enumerate(vms[:readings])
        for at in range(created, deleted + 1, 300)
    )
    half = len(found) // 2
    for part, lines in enumerate((found[:half], found[half:]), start=1):
        name = f"vm_cpu_readings-file-{part}-of-2.csv.gz"
        _pack(folder / "readings" / name, [line for _, line in lines])
    return folder


def _pack(path: Path, lines: Sequence[str]) -> None:
    path.write_bytes(gzip.compress(("\n".join(lines) + "\n").encode()))
