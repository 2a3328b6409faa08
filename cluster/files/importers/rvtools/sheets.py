"""Sheets of an RVTools export, found by their names or else by their columns."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path

from cluster.files.importers.rvtools.columns import INFO, SHEETS
from cluster.files.importers.tables.csv_files import read_csv
from cluster.files.importers.tables.table import Sheet, plain, table_of, tells
from cluster.files.importers.tables.workbook import Workbook
from cluster.files.importers.unknown_format import unknown_format
from cluster.files.text_encoding import WrongEncoding
from fusion.errors import InvalidInput

#: Usual names by plain name: of sheets without which there is no datacenter, and of the others.
REQUIRED = {plain(name): name for name in ("vInfo", "vHost")}
OPTIONAL = {
    plain(name): name for name in ("vCluster", "vCPU", "vMemory", "vDisk", "vNetwork", "vDatastore")
}

_CSV = (".csv", ".csv.gz")

#: Sheets of Nutanix Collector, whose other sheets have the names of RVTools.
_OF_COLLECTOR = ("vhosts", "vmlist")

#: Reader of the sheets with some names. It returns each sheet, or the error in it.
_Read = Callable[[Sequence[str]], Mapping[str, Sheet | InvalidInput]]


@dataclass(slots=True)
class Sheets:
    """Sheets by plain name, and the ``errors`` of optional ones by usual name."""

    found: dict[str, Sheet] = field(default_factory=dict)
    errors: dict[str, InvalidInput] = field(default_factory=dict)


def is_export(source: Path) -> bool:
    """Return whether ``source`` is a folder with CSV files of RVTools."""
    return source.is_dir() and any(_kind(path.name) in REQUIRED for path in source.glob("*.*"))


def is_sheet(name: str) -> bool:
    """Return whether a file of this name is one sheet of an export, as a CSV file."""
    return name.lower().endswith(_CSV) and _kind(name) is not None


def sheets_of_folder(source: Path, encoding: str | None) -> Sheets:
    """Return the CSV files in ``source``. Raises ``InvalidInput`` if it is no export."""
    files = {path.name for path in source.iterdir() if path.name.lower().endswith(_CSV)}
    names = sorted(files - {f"{name}.gz" for name in files})  # unpacking can leave both
    return _sheets(source, names, lambda wanted: {it: _csv(source / it, encoding) for it in wanted})


def sheets_of_workbook(workbook: Workbook, source: Path) -> Sheets:
    """Return the sheets of the workbook at ``source``, under the same condition."""
    return _sheets(
        source, workbook.names, lambda wanted: {it.title: it for it in workbook.sheets(wanted)}
    )


def _csv(path: Path, encoding: str | None) -> Sheet | InvalidInput:
    try:
        return read_csv(path, encoding)
    except WrongEncoding:  # an option fixes that, so even an optional sheet isn't left out
        raise
    except InvalidInput as error:
        return error
    except OSError as error:
        return InvalidInput(f"{path} cannot be read: {error.strerror}")


def _kind(name: str) -> str | None:
    """Return the kind of sheet that ``name`` contains: ``RVTools_tabvInfo`` is a vInfo."""
    return next((kind for kind in SHEETS if kind in plain(name)), None)


def _sheets(source: Path, names: Sequence[str], read: _Read) -> Sheets:
    """Return the sheet of each kind.

    Raises ``InvalidInput`` if a required one is missing, can't be read, or is there twice.
    """
    named: dict[str, list[str]] = {}
    for name in names:
        if (kind := _kind(name)) is not None:
            named.setdefault(kind, []).append(name)
    contents: Mapping[str, Sheet | InvalidInput] = {}
    if not named.keys() >= REQUIRED.keys():
        contents = read(names)
        for kind, name in _told_by_columns(contents):
            named.setdefault(kind, []).append(name)
    _check_format(source, named, names)
    chosen = {kind: _only(source, members, kind) for kind, members in named.items()}
    contents = contents or read([name for name in chosen.values() if isinstance(name, str)])
    sheets = Sheets()
    for kind, name_or_error in chosen.items():
        content = contents[name_or_error] if isinstance(name_or_error, str) else name_or_error
        if isinstance(content, Sheet):
            sheets.found[kind] = content
        elif kind in REQUIRED:
            raise content
        else:
            sheets.errors[OPTIONAL[kind]] = content
    if _lacks_vm_sizes(sheets.found["vinfo"]):
        _check_no_collector(source, names)
    return sheets


def _told_by_columns(contents: Mapping[str, Sheet | InvalidInput]) -> Iterable[tuple[str, str]]:
    """Yield the kind and the name of each renamed sheet."""
    for name, sheet in contents.items():
        if isinstance(sheet, Sheet) and _kind(name) is None:
            kinds = [kind for kind, columns in SHEETS.items() if tells(sheet, columns)]
            yield from ((kind, name) for kind in kinds[:1])


def _check_format(source: Path, named: Mapping[str, list[str]], names: Sequence[str]) -> None:
    """Raise ``InvalidInput`` if the sheets are another program's, or lack a required one."""
    if not any(map(_kind, names)) and REQUIRED.keys().isdisjoint(named):
        noun = "CSV files" if source.is_dir() else "sheets"
        content = f"its {noun} are {_listed(names)}" if names else f"it doesn't contain any {noun}"
        raise unknown_format(source, content)
    if missing := [name for kind, name in REQUIRED.items() if kind not in named]:
        _check_no_collector(source, names)
        raise InvalidInput(_no_export(source, missing, names))


def _check_no_collector(source: Path, names: Sequence[str]) -> None:
    if any(plain(name).removesuffix("csv").endswith(_OF_COLLECTOR) for name in names):
        raise unknown_format(source, "it looks like a Nutanix Collector export")


def _lacks_vm_sizes(info: Sheet) -> bool:
    columns = table_of(info, replace(INFO, required={})).columns
    return "vm" in columns and columns.keys().isdisjoint(("cpus", "memory"))


def _only(source: Path, names: Sequence[str], kind: str) -> str | InvalidInput:
    """Return the one of ``names`` that is the sheet of a ``kind``, or the error if several are."""
    exact = [name for name in names if plain(name).removesuffix("csv").endswith(kind)]
    if len(exact) != 1 and len(names) > 1:
        return InvalidInput(
            f"{source}: found several sheets of the same kind: {_listed(names)}; keep one, or "
            "merge them"
        )
    return (exact or list(names))[0]


def _no_export(source: Path, missing: Sequence[str], names: Sequence[str]) -> str:
    noun = "CSV file" if source.is_dir() else "sheet"
    there = f"found {_listed(names)}" if names else f"no other {noun}s found"
    return (
        f"{source}: missing {noun}{'s' * (len(missing) > 1)} {' and '.join(missing)} ({there}); "
        "export all sheets with RVTools (File, Export all)"
    )


def _listed(names: Iterable[str]) -> str:
    first = [repr(name[:60]) for name in names]
    return ", ".join(first[:6]) + (", ..." if len(first) > 6 else "")
