"""Files of measured loads: exports that are read, and traces that are written."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from cluster.files import tables
from cluster.files.importers.inventory import ImportedInventory
from cluster.files.importers.live_optics.reader import has_inventory
from cluster.files.importers.loads.joined import Joined
from cluster.files.importers.loads.joining import join_loads
from cluster.files.importers.loads.json_series import JSON, read_json
from cluster.files.importers.loads.metrics import unit_named
from cluster.files.importers.loads.readings import NO_HINTS, Hints, Measured
from cluster.files.importers.loads.table_form import form_of
from cluster.files.importers.loads.tables import read_table
from cluster.files.importers.loads.workbooks import read_workbook
from cluster.files.importers.tables.limits import MAX_FILE_BYTES
from cluster.files.importers.tables.optional import on_unreadable
from cluster.files.importers.tables.workbook import Workbook, is_workbook
from cluster.files.output_files import reported, title_of, write_new_files
from cluster.files.traces import plain_csv
from cluster.files.traces.formats import trace_files
from cluster.files.traces.trace_set import DIGITS
from fusion.errors import InvalidInput, Refused

#: Load that is no share of a VM.
_MOST_PERCENT = 100.0

#: Notation for checking the form of a table, to which its values do not matter.
_ANY_NOTATION = tables.Notation(decimal_mark=".", day_first=True)


@dataclass(frozen=True, slots=True)
class LoadFiles:
    """Exports of loads for an inventory, whose traces are written to ``folder``.

    ``unit`` is that of loads without one, as the user wrote it, and ``notation`` that of tables.
    Loads ``are_optional`` if the user didn't ask for them, and the inventory just has them too.
    """

    paths: Sequence[Path]
    folder: Path
    unit: str | None = None
    notation: tables.Notation = tables.UNNAMED
    are_optional: bool = False

    def join(self, inventory: ImportedInventory, encoding: str | None = None) -> Joined | None:
        """Give the VMs of ``inventory`` these loads; None if they are left out.

        Raises ``InvalidInput``.
        """
        unit = None if self.unit is None else unit_named(self.unit)
        hints = Hints(replace(self.notation, encoding=encoding), unit)
        try:
            return join_loads(inventory, [_export(path, hints) for path in self.paths], unit)
        except InvalidInput as error:
            if not self.are_optional:
                raise
            inventory.omitted.append(on_unreadable("VM Performance", error))
            return None

    def name_traces(self, inventory: ImportedInventory) -> None:
        """Give each VM with a load the name of its trace, by that of the VM."""
        taken: set[str] = set()
        for vm in inventory.vms:
            if vm.samples is None:
                continue
            name = vm.name
            while name.casefold() in taken:  # some file systems ignore the letter case
                name += "~"
            taken.add(name.casefold())
            vm.trace = f"{self.folder.name}/{name}.txt"

    def traces(self, inventory: ImportedInventory) -> Iterator[tuple[Path, str]]:
        """Yield the file of each trace with its text."""
        for vm in inventory.vms:
            if vm.samples is not None:
                percent = np.round(vm.samples.astype(np.float64), DIGITS).tolist()
                yield self.folder.parent / vm.trace, "\n".join(map(repr, percent)) + "\n"


def _export(path: Path, hints: Hints) -> Measured:
    try:
        return read_loads(path, hints=hints)
    except OSError as error:
        raise InvalidInput(f"{path} cannot be read: {error.strerror}") from error


def write_traces(traces: Iterable[tuple[Path, str]], *, force: bool) -> None:
    """Write traces to their folder. Raises ``Refused`` if it exists, unless ``force``."""
    texts = list(traces)
    if not texts:
        return
    folder = texts[0][0].parent
    with reported(folder):
        if folder.exists() and not force:
            raise Refused(
                f"{title_of(folder)} already exists; choose another datacenter file name, or use "
                "--force to replace both"
            )
        folder.mkdir(exist_ok=True)
    write_new_files(texts)


def read_loads(path: Path, source: str | None = None, hints: Hints = NO_HINTS) -> Measured:
    """Return the loads in the export at ``path``, or in all files of a folder.

    Raises ``InvalidInput``, and ``OSError`` if it cannot be read.
    """
    source = path.name if source is None else source
    if path.is_dir():
        return _read_folder(path, hints)
    if path.stat().st_size > MAX_FILE_BYTES:
        raise InvalidInput(f"{path} is too large; the limit is {MAX_FILE_BYTES >> 20} MiB")
    if tables.is_empty(path):
        raise InvalidInput(f"{path} is empty; export the loads again")
    if is_workbook(path):
        return read_workbook(path, source, hints)
    if tables.beginning_of(path).lstrip().startswith(JSON):
        return read_json(path, source)
    return read_table(path, source, hints)


def _read_folder(folder: Path, hints: Hints) -> Measured:
    files = trace_files(folder)
    if not files:
        raise InvalidInput(f"{folder} doesn't contain any load files")
    found = [read_loads(file, f"{folder.name}/{file.name}".lstrip("/"), hints) for file in files]
    return Measured(
        [series for each in found for series in each.series],
        [summary for each in found for summary in each.summaries],
        [row for each in found for row in each.hosts],
    )


def are_loads_alone(path: Path, encoding: str | None) -> bool:
    """Return whether ``path`` has loads in a form or a unit that traces do not have."""
    try:
        if path.is_file() and is_workbook(path) and has_inventory(Workbook(path)):
            return False
        found = read_loads(path, hints=Hints(replace(_ANY_NOTATION, encoding=encoding)))
    except InvalidInput, OSError:
        return False
    if found.summaries or path.is_dir():
        return True
    if tables.find_header(path, plain_csv.recognises, encoding) is None:
        return True
    form = form_of(path, encoding)
    highest = max((max(each.loads, default=0.0) for each in found.series), default=0.0)
    return form is None or form.metric is not None or highest > _MOST_PERCENT
