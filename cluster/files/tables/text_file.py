"""Lines of a text file, also of a gzipped one."""

from __future__ import annotations

import gzip
import io
import zlib
from collections.abc import Iterator
from contextlib import contextmanager
from itertools import islice
from pathlib import Path

from cluster.files.text_encoding import marked_encoding, open_text
from fusion.errors import InvalidInput

_GZIP = b"\x1f\x8b"
_BEGINNING_BYTES = 1 << 16


@contextmanager
def open_lines(
    path: Path, encoding: str | None = None, most_bytes: int | None = None
) -> Iterator[Iterator[str]]:
    """Yield the lines of the unpacked file, as ``open_text`` reads them.

    Raises ``InvalidInput``, and ``OSError`` if it cannot be read.
    """
    with (
        _unpacked(path) as content,
        open_text(content, encoding, most_bytes, subject=str(path)) as text,
    ):
        yield text


def first_lines(path: Path, count: int, encoding: str | None = None) -> list[str]:
    """Return up to ``count`` lines from the beginning of a file."""
    with open_lines(path, encoding) as lines:
        return list(islice(lines, count))


def beginning_of(path: Path) -> str:
    """Return the beginning of any file as text that shows its kind; some letters may be wrong."""
    with _unpacked(path) as content:
        first = content.read(_BEGINNING_BYTES)
    return first.decode(marked_encoding(first) or "utf-8", "replace")


def is_empty(path: Path) -> bool:
    """Return whether a file has nothing but white space at its beginning."""
    return not beginning_of(path).strip()


@contextmanager
def _unpacked(path: Path) -> Iterator[io.BufferedReader | gzip.GzipFile]:
    with path.open("rb") as file:
        try:
            yield gzip.GzipFile(fileobj=file) if file.peek().startswith(_GZIP) else file
        except (EOFError, gzip.BadGzipFile, zlib.error) as error:
            raise InvalidInput(f"{path} cannot be unpacked: {error}; copy it again") from None
