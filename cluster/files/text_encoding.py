"""The one place where the files that users give us become text.

Encodings are never guessed: almost any bytes are valid in most code pages, so a wrong guess would
silently change names.
"""

from __future__ import annotations

import codecs
import io
import re
from collections.abc import Iterator
from contextlib import contextmanager
from typing import TYPE_CHECKING

from fusion.errors import InvalidInput

if TYPE_CHECKING:
    from gzip import GzipFile

#: Byte-order marks. UTF-32 comes before UTF-16, whose mark is its beginning.
_MARKS = (
    (codecs.BOM_UTF8, "utf-8-sig"),
    (codecs.BOM_UTF32_LE, "utf-32"),
    (codecs.BOM_UTF32_BE, "utf-32"),
    (codecs.BOM_UTF16_LE, "utf-16"),
    (codecs.BOM_UTF16_BE, "utf-16"),
)
#: First letter of UTF-16 or UTF-32 text, unlike other files with zero bytes.
_WIDE_LETTER = re.compile(rb"\0{0,3}[\t-~]\0")
#: Beginning of a file that is checked for zero bytes, which are valid UTF-8 but aren't text.
_CHECKED_BYTES = 1000
#: Bytes that are read first. A buffer for the largest file would cost more than a short file does,
#: and imported estates have one for each VM.
_SHORT_BYTES = 1 << 16

_CODE_PAGE = "it probably uses a code page, such as cp1252 (Windows-1252) or gbk; save it as UTF-8"
_MISNAMED = "it probably uses another encoding; save it as UTF-8"
_UNMARKED = "it is UTF-16, or is not a text file; save it with a byte-order mark, or as UTF-8"


class WrongEncoding(InvalidInput):
    """Text that could be read if its encoding were named.

    The message ends with how to save the file again. Callers that have an option append it.
    """


@contextmanager
def open_text(
    content: io.BufferedReader | GzipFile,
    encoding: str | None = None,
    most_bytes: int | None = None,
    *,
    subject: str = "",
) -> Iterator[io.TextIOWrapper]:
    """Yield ``content`` as text: by its byte-order mark, else in ``encoding``, else in UTF-8.

    Lines end in ``\\n``. Raises ``InvalidInput``, also while the block reads, if it isn't such text
    or has more than ``most_bytes``. The message is a sentence about ``subject``.
    """
    is_ = f"{subject} is".lstrip()
    if most_bytes is not None:
        whole = content.read(min(_SHORT_BYTES, most_bytes + 1))
        if len(whole) == _SHORT_BYTES:
            whole += content.read(most_bytes + 1 - _SHORT_BYTES)
        if len(whole) > most_bytes:
            raise InvalidInput(f"{is_} too large; the limit is {most_bytes >> 20} MiB")
        content = io.BufferedReader(io.BytesIO(whole))
    beginning = content.peek(_CHECKED_BYTES)[:_CHECKED_BYTES]
    marked = marked_encoding(beginning)
    codec = marked or ("utf-8" if encoding is None else codec_name(encoding))

    def refusal(before: str, found: str, advice: str, *, is_text: bool) -> InvalidInput:
        line, begun = before.count("\n") + 1, before.rpartition("\n")[2][-30:]
        if marked:
            advice = "it is damaged or mixes encodings; export it again, or save it as UTF-8"
        kind = WrongEncoding if is_text and not marked else InvalidInput
        return kind(
            f"{is_} not {codec.removesuffix('-sig').upper()} text: line {line} has {found}"
            f"{f' after {begun!r}' if begun else ''}, so {advice}"
        )

    before, zero, _ = beginning.decode(codec, "replace").partition("\0")
    if zero:
        raise refusal(before, "a zero byte", _UNMARKED, is_text=bool(_WIDE_LETTER.match(beginning)))
    with io.TextIOWrapper(content, codec) as text:
        try:
            yield text
        except UnicodeDecodeError as error:
            # The error counts from the start of the last block that was read.
            valid_bytes = content.tell() - len(error.object) + error.start
            content.seek(0)
            before = io.TextIOWrapper(io.BytesIO(content.read(valid_bytes)), codec, "ignore").read()
            advice = _MISNAMED if encoding else _CODE_PAGE
            raise refusal(before, "an invalid byte", advice, is_text=True) from None


def marked_encoding(beginning: bytes) -> str | None:
    """Return the encoding that a byte-order mark at the ``beginning`` of a text names, if any."""
    return next((name for mark, name in _MARKS if beginning.startswith(mark)), None)


def codec_name(encoding: str, option: str = "--encoding") -> str:
    """Return the codec for unmarked files in ``encoding``. Raises ``InvalidInput``."""
    try:
        b"a".decode(encoding, "replace")  # unlike a look-up, this refuses codecs not meant for text
    except LookupError, ValueError:
        raise InvalidInput(
            f"{option}: {encoding!r} is unknown; for example, cp1252, gbk or utf-16-le"
        ) from None
    name = codecs.lookup(encoding).name
    return f"{name}-le" if name in ("utf-16", "utf-32") else name
