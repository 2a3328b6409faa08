"""Racks of hosts and arrays of datastores, from a small table, since exports have neither."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path

from cluster.files.importers.inventory import Datastore, Host, ImportedInventory
from cluster.files.importers.names import is_same_host, short
from cluster.files.importers.tables.csv_files import read_csv
from cluster.files.importers.tables.table import Columns, Row, Sheet, table_of
from cluster.files.importers.tables.workbook import Workbook, is_workbook
from fusion.base.host_names import AmbiguousHostError
from fusion.base.names import closest
from fusion.base.valid_names import usable
from fusion.errors import InvalidInput
from fusion.settings.unknowns import UnknownKind

_COLUMNS = Columns(
    names={
        "host": ("host", "hostname"),
        "rack": ("rack",),
        "mhz": ("mhz", "speed"),
        "datastore": ("datastore",),
        "array": ("array",),
    },
    required={},
)
_PAIRS = (("host", "rack"), ("host", "mhz"), ("datastore", "array"))


def apply_places(path: Path, inventory: ImportedInventory, encoding: str | None) -> None:
    """Set the racks, speeds and arrays in the table at ``path``.

    Raises ``InvalidInput`` for other tables, and for names that the export does not have.
    """
    for sheet in sheets_of(path, encoding):
        table = table_of(sheet, _COLUMNS)
        if not any(set(pair) <= set(table.columns) for pair in _PAIRS):
            raise InvalidInput(
                f"{sheet.title}: expected the columns host and rack, or datastore and array; put "
                "those names in the first row"
            )
        found = 0
        for row in table.rows():
            found += bool(row.text("host") or row.text("datastore"))
            for host in _named(row, "host", inventory.hosts):
                host.rack = row.text("rack") or host.rack
                _set_speed(host, row.whole("mhz"), inventory)
            for datastore in _named(row, "datastore", inventory.datastores):
                if row.text("array"):  # the user knows better than the type, as of an external Ceph
                    datastore.array, datastore.not_modelled = row.text("array"), []
                    datastore.unknown.clear()
                    datastore.move_to_array()
        table.check()
        if not found:
            raise InvalidInput(
                f"{sheet.title} doesn't list any hosts or datastores; save the table again"
            )


def sheets_of(path: Path, encoding: str | None = None) -> Sequence[Sheet]:
    """Return the first sheet of a workbook, or the one of a CSV file."""
    if is_workbook(path):
        workbook = Workbook(path)
        return workbook.sheets(workbook.names[:1])
    return [read_csv(path, encoding)]


def _named[Named: (Host, Datastore)](row: Row, key: str, entries: Sequence[Named]) -> list[Named]:
    """Return the entries that a row names, also without their domain."""
    written = row.text(key).casefold()
    if not written:
        return []
    found = [each for each in entries if each.name.casefold() == written]
    found = found or [  # as the file calls the second of one name
        each for each in entries if f"{each.name}.{short(usable(each.group))}".casefold() == written
    ]
    if not found:
        found = [each for each in entries if is_same_host(each.name, written)]
        full_names = list(dict.fromkeys(each.name for each in found))
        # The name of a local datastore stands for those of all hosts.
        if key == "host" and len(full_names) > 1:
            raise InvalidInput(f"{row.place(key)}: {AmbiguousHostError(row.text(key), full_names)}")
    if not found:
        close = closest(short(written), (short(each.name) for each in entries))
        hint = f"did you mean {close}?" if close else f"use a {key} from the export"
        raise InvalidInput(f"{row.place(key)}: {key} {row.text(key)!r} not found; {hint}")
    return found


def _set_speed(host: Host, mhz: int, inventory: ImportedInventory) -> None:
    if mhz:
        if host.stated.used_mhz is not None:  # it was a share of the former speed
            host.stated.used_mhz *= mhz / host.mhz
        host.mhz = mhz
        host.unknown.discard(UnknownKind.MHZ)
        for vm in inventory.vms:
            if vm.host is host:
                vm.mhz = mhz
