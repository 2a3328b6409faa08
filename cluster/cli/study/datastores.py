"""Table of the fullest datastores, in the overview and after a move."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence

from cluster.cli.terminal import columns
from cluster.cli.terminal.columns import SHORTEST_NAME, Column
from cluster.cli.terminal.text import table_width
from cluster.studies.resource_names import format_capacity, format_part
from fusion.storage.datastores import DatastoreUse

#: Datastores that a terminal lists; JSON has all.
_MOST_DATASTORES = 5


def datastores_text(found: Sequence[DatastoreUse]) -> Iterator[str]:
    """Yield an empty line and the first datastores that are in use; nothing if none is."""
    used = [each for each in found if each.volumes or each.allocated_bytes]
    if used:
        yield ""
        yield from _table(used[:_MOST_DATASTORES])
    if len(used) > _MOST_DATASTORES:
        yield f"and {len(used) - _MOST_DATASTORES:,} more (use --json to see them all)"


def _table(found: Sequence[DatastoreUse]) -> Iterator[str]:
    def shares(title: str, sizes_bytes: Iterable[int]) -> Column:
        return Column(title, list(map(format_part, sizes_bytes, found)), right=True)

    table = [
        Column("DATASTORE", [each.name for each in found], shortest=SHORTEST_NAME),
        Column("SIZE", list(map(format_capacity, found)), right=True),
        shares("PROVISIONED", (each.provisioned_bytes for each in found)),
        shares("THICK", (each.thick_bytes for each in found)),
    ]
    if any(each.swap_bytes for each in found):
        table.append(shares("SWAP", (each.swap_bytes for each in found)))
    if any(each.copy_bytes for each in found):
        table.append(shares("COPIES", (each.copy_bytes for each in found)))
    if any(each.allocated_bytes > each.thick_bytes + each.swap_bytes for each in found):
        table.append(shares("USED", (each.allocated_bytes for each in found)))
    return columns.lines(table, table_width())
