"""Reader of measured loads in workbooks: of Live Optics, and tables that were saved as such."""

from __future__ import annotations

import csv
import tempfile
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path

from cluster.files.importers.live_optics.columns import VM_LOADS
from cluster.files.importers.live_optics.host_loads import host_loads
from cluster.files.importers.live_optics.reader import has_inventory
from cluster.files.importers.loads.metrics import metric_of
from cluster.files.importers.loads.readings import Hints, Measured
from cluster.files.importers.loads.summaries import summaries_in
from cluster.files.importers.loads.table_form import form_of
from cluster.files.importers.loads.tables import read_table
from cluster.files.importers.tables import cells
from cluster.files.importers.tables.table import Row, Sheet, plain
from cluster.files.importers.tables.workbook import Workbook
from cluster.files.tables import HEADER_LINES
from fusion.errors import InvalidInput


def read_workbook(path: Path, source: str, hints: Hints) -> Measured:
    """Return the loads in the workbook at ``path``, which the user calls ``source``.

    Raises ``InvalidInput`` if no sheet has any.
    """
    workbook = Workbook(path)
    hints = hints._replace(notation=replace(hints.notation, encoding=None))  # that of CSV files
    if "vinfo" in map(plain, workbook.names):
        raise InvalidInput(
            f"{source} is an inventory, without loads over time; pass it as the first argument, "
            "and pass load files with --loads"
        )
    # Other sheets of Live Optics have numbers of processors.
    names = [name for name in workbook.names if plain(name) == VM_LOADS] or workbook.names
    for sheet in workbook.sheets(names):
        with tempfile.TemporaryDirectory() as folder:
            table = _saved(sheet, Path(folder) / f"{path.stem}.csv")
            if form_of(table) or summaries_in(table):
                found = read_table(table, f"{source}, {sheet.title}", hints)
                return replace(found, hosts=_host_loads(workbook))
    raise InvalidInput(
        f"{source} contains neither a Live Optics VM Performance sheet nor a load table"
    )


def _host_loads(workbook: Workbook) -> Sequence[Row]:
    try:
        return host_loads(workbook)
    except InvalidInput:
        if has_inventory(workbook):  # its import leaves the sheet out, and says so
            return ()
        raise


def has_loads_of_vms(workbook: Workbook) -> bool:
    """Return whether a workbook of Live Optics has loads, which a collection can leave out."""
    sheets = workbook.sheets([name for name in workbook.names if plain(name) == VM_LOADS])
    return any(
        metric_of(cells.text(name)) and any(map(any, sheet.rows[number:]))
        for sheet in sheets
        for number, row in enumerate(sheet.rows[:HEADER_LINES], start=1)
        for name in row
    )


def _saved(sheet: Sheet, file: Path) -> Path:
    """Write ``sheet`` as a spreadsheet saves it, with the same numbers of lines."""
    with file.open("w", encoding="utf-8", newline="") as stream:
        csv.writer(stream).writerows(map(_text, row) for row in sheet.rows)
    return file


def _text(value: object) -> str:
    """Return the text of a cell. An exponent shows that the point of a number is a decimal one."""
    text = cells.text(value)
    return f"{text}e0" if isinstance(value, float) and "." in text and "e" not in text else text
