"""Reader of whole text files."""

from __future__ import annotations

from pathlib import Path

from cluster.files.text_encoding import open_text


def read_text(path: Path, most_bytes: int, encoding: str | None = None, subject: str = "") -> str:
    """Return the text of the file at ``path``, as ``open_text`` reads it.

    Raises ``InvalidInput``, and ``OSError`` if it cannot be read.
    """
    with path.open("rb") as file, open_text(file, encoding, most_bytes, subject=subject) as text:
        return text.read()
