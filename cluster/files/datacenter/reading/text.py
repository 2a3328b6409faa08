"""Decoder of text files in UTF-8 or UTF-16, with or without a byte-order mark."""

from __future__ import annotations

from pathlib import Path

from cluster.files.text_encoding import marked_encoding
from fusion.errors import InvalidInput

#: Bytes that are read first. A buffer for the largest file would cost more than a short file does,
#: and imported estates have one for each VM.
_SHORT_BYTES = 1 << 16


def read_text(path: Path, most_bytes: int) -> str:
    """Return the text of the file at ``path`` with ``\\n`` as line ends.

    Raises ``InvalidInput`` if it has more than ``most_bytes`` or is not text, and ``OSError`` if it
    cannot be read.
    """
    with path.open("rb") as file:
        content = file.read(min(_SHORT_BYTES, most_bytes + 1))
        if len(content) == _SHORT_BYTES:
            content += file.read(most_bytes + 1 - _SHORT_BYTES)
    if len(content) > most_bytes:
        raise InvalidInput(f"is too large; the limit is {most_bytes >> 20} MiB")
    return decoded(content)


def decoded(content: bytes) -> str:
    """Return the text of ``content``. Raises ``InvalidInput`` if it is not text."""
    encoding = marked_encoding(content) or "utf-8"
    if encoding == "utf-8" and b"\0" in content[:1000]:
        raise InvalidInput(
            "is not UTF-8 text; if it is UTF-16, save it with a byte-order mark, or as UTF-8"
        )
    try:
        text = content.decode(encoding)
    except UnicodeDecodeError as error:
        if encoding.startswith("utf-8"):
            line = content.count(b"\n", 0, error.start) + 1
            raise InvalidInput(
                "is not UTF-8 text; save it as UTF-8 (the first invalid character is on line "
                f"{line})"
            ) from None
        raise InvalidInput(
            f"starts like {encoding.upper()} text, but isn't valid; save it as UTF-8"
        ) from None
    return text.replace("\r\n", "\n").replace("\r", "\n")
