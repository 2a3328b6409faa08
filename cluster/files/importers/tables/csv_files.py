"""Reader of CSV files in the encodings, and with the separators, that spreadsheets write."""

from __future__ import annotations

import csv
import io
import re
from pathlib import Path

from cluster.files.datacenter.reading.text import decoded
from cluster.files.importers.tables.table import Sheet
from cluster.files.importers.tables.workbook import MAX_FILE_BYTES, MAX_ROWS
from fusion.errors import InvalidInput

#: Encoding of files on Windows that are not marked as Unicode.
_WINDOWS = "cp1252"
_SEPARATORS = ",;\t|"
#: First line of some files, which names the separator for spreadsheets.
_SEP = re.compile(r'"?sep=(.)"?\n', re.IGNORECASE)
_QUOTED = re.compile(r'"[^"]*"')
#: Lines in which separators are counted; titles may have none.
_HEAD_LINES = 20


def read_csv(path: Path, encoding: str | None = None) -> Sheet:
    """Return the rows of a CSV file. Raises ``InvalidInput`` if it cannot be read."""
    if path.stat().st_size > MAX_FILE_BYTES:
        raise InvalidInput(f"{path} is too large; at most {MAX_FILE_BYTES >> 20} MiB are read")
    text, assumed = _text(path, encoding)
    marked = _SEP.match(text)
    separator = marked[1] if marked else _separator(text)
    # The line stays as an empty one, so that rows keep their numbers.
    lines = io.StringIO(text[marked.end() - 1 :] if marked else text)
    csv.field_size_limit(1 << 20)
    try:
        rows = list(csv.reader(lines, delimiter=separator))
    except csv.Error as error:
        raise InvalidInput(f"{path} is not a CSV file: {error}; export it again") from None
    if len(rows) > MAX_ROWS:
        raise InvalidInput(f"{path} has {len(rows):,} rows; at most {MAX_ROWS:,} are read")
    return Sheet(path.name, rows, assumed)


def _text(path: Path, encoding: str | None) -> tuple[str, str]:
    """Return the text of a file, and its encoding if that is assumed."""
    content = path.read_bytes()
    if encoding is not None:
        try:
            return _with_line_ends(content.decode(encoding)), ""
        except LookupError:
            raise InvalidInput(
                f"--encoding: {encoding!r} is unknown; write for example cp1252 or latin-1"
            ) from None
        except UnicodeError:
            raise InvalidInput(
                f"--encoding: {path} is not text in {encoding}; name another encoding"
            ) from None
    try:
        return decoded(content), ""
    except InvalidInput as error:
        if b"\0" in content:
            raise InvalidInput(f"{path} {error}") from None
    return _with_line_ends(content.decode(_WINDOWS, "replace")), _WINDOWS


def _with_line_ends(text: str) -> str:
    return text.replace("\r\n", "\n").replace("\r", "\n")


def _separator(text: str) -> str:
    """Return the separator in most lines of the beginning, outside of quotes, and of several the
    most frequent one. Decimal commas can be as frequent, but not in the header.
    """
    head = [_QUOTED.sub("", line) for line in text.split("\n", _HEAD_LINES)[:_HEAD_LINES]]
    counts = {each: [line.count(each) for line in head] for each in _SEPARATORS}
    return max(_SEPARATORS, key=lambda each: (sum(map(bool, counts[each])), max(counts[each])))
