"""Lines of a text file in any encoding, also of a gzipped one."""

from __future__ import annotations

import codecs
import gzip
import io
import zlib
from collections.abc import Generator, Iterator
from contextlib import closing
from itertools import chain, islice
from pathlib import Path

from cluster.files.text_encoding import marked_encoding
from fusion.errors import InvalidInput

#: Encoding of files on Windows that are not marked as Unicode.
_WINDOWS = "cp1252"
_BLOCK_BYTES = 1 << 16
#: Beginning of a file in which a zero byte shows that it is not text.
_TEXT_BYTES = 1000
#: Letters that show the place of a damaged one.
_SHOWN = 30
_GZIP = b"\x1f\x8b"


class TextFile:
    """Lines of the file at ``path``, with ``\\n`` as line ends. Use it in a ``with`` block.

    The encoding is that of a byte-order mark, or else ``encoding``, which the user has named.
    Without either it is UTF-8, or Windows-1252 if the first letters outside of ASCII are not valid
    UTF-8. ``assumed_encoding`` is set in the last case, once these letters have been read.

    Reading raises ``InvalidInput`` if the file is not text in that encoding or has more than
    ``most_bytes`` when unpacked, and ``OSError`` if it cannot be read.
    """

    def __init__(
        self, path: Path, encoding: str | None = None, most_bytes: int | None = None
    ) -> None:
        self.assumed_encoding = ""
        self._path, self._encoding = path, encoding
        self._blocks = _blocks(path, most_bytes)
        self._lines = chain.from_iterable(map(io.StringIO, _whole_lines(self._texts())))

    def __enter__(self) -> TextFile:
        return self

    def __exit__(self, *_: object) -> None:
        self._blocks.close()

    def __iter__(self) -> Iterator[str]:
        return self._lines

    def _texts(self) -> Iterator[str]:
        """Yield the text of each block."""
        named = None if self._encoding is None else _codec_name(self._encoding)
        first = next(self._blocks, b"")
        blocks = chain([first], self._blocks)
        if marked := marked_encoding(first):
            yield from self._decoded(blocks, marked, "copy or export it again")
        elif named:
            try:
                yield from codecs.iterdecode(blocks, named)
            except UnicodeError:
                raise InvalidInput(
                    f"--encoding: {self._path} is not valid {self._encoding} text; try another "
                    "encoding"
                ) from None
        elif b"\0" in first[:_TEXT_BYTES]:
            raise InvalidInput(
                f"{self._path} is not a text file; save the table as CSV, in UTF-8 or with a "
                "byte-order mark"
            )
        else:
            yield from self._unmarked_texts(blocks)

    def _unmarked_texts(self, blocks: Iterator[bytes]) -> Iterator[str]:
        """Yield the text of each block. ASCII is the same in both encodings, so the choice between
        them waits for another letter, and needs no pass over the file.
        """
        for block in blocks:
            if block.isascii():
                yield block.decode("ascii")
                continue
            following = next(blocks, b"")
            sample = block + following
            if not _is_utf8(sample, is_whole=len(following) < _BLOCK_BYTES):
                self.assumed_encoding = _WINDOWS
            encoding = self.assumed_encoding or "utf-8"
            remedy = "save it as UTF-8, or pass its encoding to 'fusion import --encoding'"
            yield from self._decoded(chain([sample], blocks), encoding, remedy)

    def _decoded(self, blocks: Iterator[bytes], encoding: str, remedy: str) -> Iterator[str]:
        """Yield the text of each block. A replaced letter could change a name or a number."""
        try:
            yield from codecs.iterdecode(blocks, encoding)
        except UnicodeDecodeError as error:
            before = error.object[: error.start].decode(error.encoding, "ignore")
            before = before.lstrip("\ufeff")[-_SHOWN:]
            place = f" after {before!r}" if before else ""
            name = encoding.removesuffix("-sig").upper()
            raise InvalidInput(f"{self._path} is not valid {name}{place}; {remedy}") from None


def first_lines(path: Path, count: int, encoding: str | None = None) -> list[str]:
    """Return up to ``count`` lines from the beginning of a file."""
    with TextFile(path, encoding) as lines:
        return list(islice(lines, count))


def beginning_of(path: Path) -> str:
    """Return the beginning of any file as text that shows its kind; some letters may be wrong."""
    with closing(_blocks(path)) as blocks:
        first = next(blocks, b"")
    return first.decode(marked_encoding(first) or "utf-8", "replace")


def is_empty(path: Path) -> bool:
    """Return whether a file has nothing but white space at its beginning."""
    return not beginning_of(path).strip()


def _blocks(path: Path, most_bytes: int | None = None) -> Generator[bytes]:
    """Yield the content of a file, unpacked if it is gzipped."""
    with path.open("rb") as file:
        content = gzip.GzipFile(fileobj=file) if file.peek().startswith(_GZIP) else file
        size_bytes, stored_bytes = 0, path.stat().st_size
        try:
            while block := content.read(_BLOCK_BYTES):
                size_bytes += len(block)
                if most_bytes is not None and max(size_bytes, stored_bytes) > most_bytes:
                    raise InvalidInput(f"{path} is too large; the limit is {most_bytes >> 20} MiB")
                yield block
        except (EOFError, gzip.BadGzipFile, zlib.error) as error:
            raise InvalidInput(f"{path} cannot be unpacked: {error}; copy it again") from None


def _whole_lines(texts: Iterator[str]) -> Iterator[str]:
    """Yield the content of ``texts`` in parts that end where a line ends."""
    line_ends = io.IncrementalNewlineDecoder(None, translate=True)
    begun: list[str] = []
    for text in texts:
        lines, end, rest = line_ends.decode(text).rpartition("\n")
        if end:
            yield "".join([*begun, lines, end])
            begun.clear()
        begun.append(rest)
    yield "".join(begun) + line_ends.decode("", final=True)


def _codec_name(encoding: str) -> str:
    """Return the codec for files in ``encoding`` without a mark. Raises ``InvalidInput``."""
    try:
        "".encode(encoding)  # unlike a look-up, this refuses codecs that are not for text
    except LookupError, ValueError:
        raise InvalidInput(
            f"--encoding: {encoding!r} is unknown; for example, cp1252 or latin-1"
        ) from None
    name = codecs.lookup(encoding).name
    return f"{name}-le" if name in ("utf-16", "utf-32") else name


def _is_utf8(sample: bytes, *, is_whole: bool) -> bool:
    """Return whether ``sample`` is valid UTF-8; unless it ``is_whole``, it may end in a letter."""
    try:
        codecs.getincrementaldecoder("utf-8")().decode(sample, final=is_whole)
    except UnicodeDecodeError:
        return False
    return True
