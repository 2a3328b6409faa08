"""CSV files as sheets, within the limits of workbooks."""

from __future__ import annotations

from itertools import islice
from pathlib import Path

from cluster.files.importers.tables.table import Sheet
from cluster.files.importers.tables.workbook import MAX_FILE_BYTES, MAX_ROWS
from cluster.files.tables import TextFile, all_rows
from fusion.errors import InvalidInput


def read_csv(path: Path, encoding: str | None = None) -> Sheet:
    """Return the rows of a CSV file. Raises ``InvalidInput`` if it cannot be read."""
    with TextFile(path, encoding, MAX_FILE_BYTES) as file:
        found = all_rows(file, str(path))
        rows = list(islice(found, MAX_ROWS))
        if more := sum(1 for _ in found):
            raise InvalidInput(
                f"{path} has {MAX_ROWS + more:,} rows; at most {MAX_ROWS:,} are read"
            )
    return Sheet(path.name, rows, file.assumed_encoding)
