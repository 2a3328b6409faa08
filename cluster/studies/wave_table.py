"""Waves of a relocation, as a number or as a table with a row for each VM."""

from __future__ import annotations

import re
import unicodedata
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

from cluster.files.importers.inventory import Cluster, Vm
from cluster.files.importers.loads.matching import VmFinder
from cluster.files.importers.places import sheets_of
from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Columns, Row, table_of
from cluster.system.file_names import check_accessible
from fusion.base.names import format_names
from fusion.errors import InvalidInput
from fusion.units import format_count

#: More would be no plan that anybody carries out, and take long to compute.
MOST_WAVES = 100

_COLUMNS = Columns(
    names={
        "vm": (
            *("vm", "vmname", "name", "virtualmachine", "virtualmachinename", "server", "machine"),
            *("hostname", "guest", "workload"),
        ),
        "wave": (
            *("wave", "wave#", "waveno", "wavename", "wavenumber", "migrationwave", "movewave"),
            *("movegroup", "migrationgroup", "batch", "phase", "step", "welle"),
        ),
    },
    required={},
)

#: What people write for VMs without a wave.
_NONE = "-", "n/a", "none", "tbd", "?", "nan", "#n/a"

_NUMBER = re.compile(r"[0-9]+")
#: Whole number in a format of spreadsheets: 2.0, or 1.0E+01.
_WHOLE = re.compile(r"[0-9]+\.0{1,2}|[0-9.]+E\+[0-9]+")
_MOST_NAMED = 3


@dataclass(frozen=True, slots=True)
class WaveTable:
    """Names of waves in their order, and that of each VM.

    ``notes`` are sentences on rows that concern no VM of the estate.
    """

    names: Sequence[str]
    wave_of: dict[str, str]
    notes: Sequence[str]


def parse_waves(written: str) -> int | Path:
    """Return the number of waves, or the path of their table. Raises ``InvalidInput``."""
    text = written.strip()
    if not text.isdecimal():
        if not Path(text).is_file():
            check_accessible(Path(text))
            raise InvalidInput(
                f"--waves: {written!r} is neither a number of waves nor a file; use a number such "
                "as 4, or a table with the columns VM and wave"
            )
        return Path(text)
    if not 1 <= int(text[:9]) <= MOST_WAVES:
        raise InvalidInput(
            f"--waves: {text[:12]} is out of range; it must be between 1 and {MOST_WAVES}"
        )
    return int(text)


def read_waves(path: Path, vms: Sequence[str]) -> WaveTable:
    """Return the waves in the table at ``path``, of an estate with these ``vms``.

    Waves come in the order of their numbers, after a pilot and before others without a number.
    Raises ``InvalidInput``.
    """
    finder = VmFinder([_named(name) for name in vms])
    wave_of, spelt, unknown = dict[str, str](), dict[str, str](), []
    for row in _rows(path):
        found = finder.find(row.text("vm"), "")
        if len(found) > 1:
            raise InvalidInput(
                f"{row.place('vm')}: {row.text('vm')!r} could be "
                f"{format_names([vm.name for vm in found], _MOST_NAMED)}; use the full name"
            )
        wave = spelt.setdefault(_wave(row).casefold(), _wave(row))
        if not found:
            unknown.append(row.text("vm"))
        elif wave_of.setdefault(found[0].name, wave) != wave:
            raise InvalidInput(
                f"{row.place('wave')}: {found[0].name} is also in wave {wave_of[found[0].name]}; "
                "remove one of the rows"
            )
    names = list(dict.fromkeys(wave_of.values()))
    if not names:
        raise InvalidInput(f"{path}: no row has both a VM from the estate and a wave")
    if len(names) > MOST_WAVES:
        raise InvalidInput(f"{path}: there are {len(names):,} waves; the limit is {MOST_WAVES}")
    names.sort(key=_order)  # equal ones stay in the order of the table
    notes = []
    if unknown:
        notes.append(
            f"{path.name} lists {format_count(len(unknown), 'VM')} not found in the estate: "
            f"{format_names(unknown, _MOST_NAMED)}"
        )
    return WaveTable(names, wave_of, notes)


def _order(wave: str) -> tuple[int, list[int]]:
    numbers = [int(number) for number in _NUMBER.findall(wave)]
    is_pilot = not numbers and "pilot" in wave.casefold()
    return (0 if is_pilot else 1 if numbers else 2), numbers


def _wave(row: Row) -> str:
    """Return the name of the wave in a row, empty if there is none."""
    wave = " ".join(row.text("wave").split()).removesuffix(" 00:00:00")  # of a date
    wave = unicodedata.normalize("NFKC", wave)
    if _WHOLE.fullmatch(wave) and (number := cells.whole(wave)) is not None:
        return str(number)
    return "" if wave.casefold() in _NONE else wave


def _rows(path: Path) -> Iterator[Row]:
    """Yield the rows that have a VM and a wave."""
    for sheet in sheets_of(path):
        table = table_of(sheet, _COLUMNS)
        if table.columns.keys() != _COLUMNS.names.keys():
            raise InvalidInput(
                f"{sheet.title}: expected the columns VM and wave; put those names in the first row"
            )
        for row in table.rows():
            if row.text("vm") and _wave(row):
                yield row


def _named(name: str) -> Vm:
    return Vm(name, Cluster(""), None, vcpus=1, mhz=0, memory_bytes=0, start=True)
