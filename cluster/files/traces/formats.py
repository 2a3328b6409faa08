"""Recognition of the formats of traces, and one way to read them all.

The readers are imported where they are needed, which takes longer than to read a short file.
"""

from __future__ import annotations

import re
from dataclasses import replace
from enum import StrEnum
from pathlib import Path

from cluster.files.traces.selection import Selection, part_of
from cluster.files.traces.trace_set import TraceSet
from cluster.files.traces.whole_percents import OTHERS
from fusion.errors import InvalidInput


class Format(StrEnum):
    """Format of a set of traces. PlanetLab's files have one percentage per line."""

    PLANETLAB = "planetlab"
    BITBRAINS = "bitbrains"
    AZURE = "azure"
    HUAWEI_EAST_1 = "huawei-east-1"
    CSV = "csv"


#: Parts of the names of Azure's files.
_TABLE, _READINGS = "vmtable", "vm_cpu_readings"

#: Bytes of a file that show PlanetLab's format.
_FEW_BYTES = 256
_FEW_LINES = 4
_ONE_NUMBER = re.compile(r'"?-?[0-9]+([.,][0-9]+)? ?%?"?[,;]?(\s*#.*)?', re.ASCII)


ALL = Selection()


def recognised(path: Path, encoding: str | None = None) -> Format:
    """Return the format of a file or a folder, by its first file.

    A file without a known header is taken for one of PlanetLab's. Raises ``InvalidInput``.
    """
    if path.is_dir() and any(_READINGS in name or _TABLE in name for name in _names_below(path)):
        return Format.AZURE
    first = next(iter(trace_files(path)), None)
    if first is None or is_planetlab(first):
        return Format.PLANETLAB
    from cluster.files import tables
    from cluster.files.traces import azure, bitbrains, huawei, plain_csv

    for found, recognises in (
        (Format.BITBRAINS, bitbrains.recognises),
        (Format.HUAWEI_EAST_1, huawei.recognises),
        (Format.CSV, plain_csv.recognises),
    ):
        if tables.find_header(first, recognises, encoding):
            return found
    return Format.AZURE if azure.table_header(first, encoding) else Format.PLANETLAB


def read(
    path: Path,
    written: str,
    form: Format,
    selection: Selection = ALL,
    *,
    encoding: str | None = None,
    loaded: bool = True,
) -> TraceSet:
    """Return a part of the traces at ``path``, which the user calls ``written``.

    Unless ``loaded``, the loads are left out where they take long to read. Raises ``InvalidInput``
    with the file, line and column of a mistake.
    """
    from cluster.files.traces import azure, bitbrains, huawei, plain_csv

    def source(file: Path) -> str:
        return str(Path(written) / file.relative_to(path)) if file != path else written

    if form is Format.AZURE:
        table, readings = _azure_files(path, written)
        readings = readings if loaded else []
        sources = list(map(source, readings))
        found = azure.read(table, source(table), readings, sources, selection, encoding=encoding)
        if not loaded:
            del found.corrections[azure.WITHOUT_READINGS]
        return part_of(found, selection)
    files = trace_files(path)
    if not files:
        raise InvalidInput(f"folder {path} doesn't contain any files")
    match form:
        case Format.BITBRAINS:
            files = files[: selection.count]
            found = bitbrains.read(files, list(map(source, files)), selection, encoding)
            found = replace(found, vms=found.vms[: selection.count])
        case Format.HUAWEI_EAST_1:
            found = huawei.read(files[0], source(files[0]), selection, encoding)
        case _:
            found = plain_csv.read(files, list(map(source, files)), selection.interval_s, encoding)
            found = replace(found, vms=found.vms[: selection.count])
    return part_of(found, selection)


def _names_below(folder: Path) -> list[str]:
    """Return the names of the entries of ``folder`` and of the folders in it."""
    entries = list(folder.iterdir())
    return [each.name for each in entries] + [
        each.name for entry in entries if entry.is_dir() for each in entry.iterdir()
    ]


def trace_files(path: Path) -> list[Path]:
    """Return the files with traces of a folder, or of the only folder in it.

    Numbers in their names count as such: 2.csv comes before 10.csv.
    """
    if path.is_file():
        return [path]
    entries = [each for each in path.iterdir() if not OTHERS.fullmatch(each.name)]
    if files := [each for each in entries if each.is_file()]:
        return sorted(files, key=lambda file: _natural(file.name))
    folders = sorted((each for each in entries if each.is_dir()), key=str)
    if len(folders) > 1:
        names = ", ".join(folder.name for folder in folders[:3])
        raise InvalidInput(f"folder {path} contains several folders ({names}); specify one of them")
    return trace_files(folders[0]) if folders else []


def _natural(name: str) -> list[tuple[int, str]]:
    parts = re.split(r"([0-9]+)", name)
    return [(int(part), "") if part.isdecimal() else (-1, part) for part in parts]


def is_planetlab(file: Path) -> bool:
    with file.open("rb") as opened:
        return not opened.read(_FEW_BYTES).strip(b"0123456789\r\n")


def has_one_column(file: Path, encoding: str | None) -> bool:
    """Return whether ``file`` begins with one number a line, also below the name of a column.

    That is PlanetLab's format, in all forms that people give it.
    """
    from cluster.files.tables import first_lines

    lines = [line.strip() for line in first_lines(file, 1 + _FEW_LINES, encoding)]
    return any(lines) and all(
        not line or _ONE_NUMBER.fullmatch(line) for line in lines[1:] or lines
    )


def _azure_files(path: Path, written: str) -> tuple[Path, list[Path]]:
    """Return the table of VMs, and the files of readings in the order of time."""
    if path.is_file():
        return path, []
    files = sorted(
        (file for file in path.rglob("*.csv*") if file.is_file()),
        key=lambda file: _natural(file.name),
    )
    table = next((file for file in files if _TABLE in file.name), None)
    if table is None:
        raise InvalidInput(f"{written} doesn't contain vmtable.csv or vmtable.csv.gz")
    return table, [file for file in files if _READINGS in file.name]
