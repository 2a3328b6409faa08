"""Encoding of text files, by their byte-order marks."""

from __future__ import annotations

import codecs

#: Byte-order marks. UTF-32 comes before UTF-16, whose mark is its beginning.
_MARKS = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)


def marked_encoding(beginning: bytes) -> str | None:
    """Return the encoding that a byte-order mark at the ``beginning`` of a text names, if any."""
    return next((name for mark, name in _MARKS if beginning.startswith(mark)), None)
