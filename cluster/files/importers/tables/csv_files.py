"""CSV files as sheets, within the limits of workbooks."""

from __future__ import annotations

from itertools import islice
from pathlib import Path

from cluster.files.importers.tables.limits import MAX_FILE_BYTES, MAX_ROWS
from cluster.files.importers.tables.table import Sheet
from cluster.files.tables import all_rows, open_lines
from fusion.errors import InvalidInput


def read_csv(path: Path, encoding: str | None = None) -> Sheet:
    """Return the rows of a CSV file. Raises ``InvalidInput`` if it cannot be read."""
    with open_lines(path, encoding, MAX_FILE_BYTES) as file:
        rows = list(islice(all_rows(file, str(path)), MAX_ROWS + 1))
    if len(rows) > MAX_ROWS:
        raise InvalidInput(f"{path} has too many rows; the limit is {MAX_ROWS:,}")
    return Sheet(path.name, rows)
