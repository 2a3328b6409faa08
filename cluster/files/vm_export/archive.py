"""Archive of an export: a tar file whose last member is the SHA-256 of everything before it.

So every bit of the file counts, and ordinary tools can unpack it.
"""

from __future__ import annotations

import hashlib
import io
import tarfile
from collections.abc import Iterator
from typing import BinaryIO, NamedTuple

from fusion.errors import InvalidInput

#: Name of the first member, which begins the file.
MAGIC = "fusion-vm-export.json"

_CHECKSUM = "sha256"
_BLOCK = tarfile.BLOCKSIZE
_END_BYTES = 2 * _BLOCK  # zeros at the end of each tar file
_TRAILER_BYTES = 2 * _BLOCK + _END_BYTES
_READ_BYTES = 1 << 20

#: Largest member.
MOST_BYTES = 64 << 20


class Member(NamedTuple):
    """Part of an archive: the position and the size of its content."""

    name: str
    offset: int
    size_bytes: int


class ArchiveWriter:
    """Writes members one after the other, without seeking; all have the date ``made_s``."""

    def __init__(self, stream: BinaryIO, made_s: float) -> None:
        self._stream = stream
        self._made_s = int(made_s)
        self._hash = hashlib.sha256()
        self.size_bytes = 0

    def add(self, name: str, data: bytes) -> None:
        self._write(_member(name, data, self._made_s))

    def close(self) -> None:
        """Write the checksum, which completes the archive."""
        self._write(_trailer(self._hash.hexdigest(), self._made_s))

    def _write(self, data: bytes) -> None:
        self._hash.update(data)
        self._stream.write(data)
        self.size_bytes += len(data)


class ArchiveReader:
    """Reads members of a complete archive. ``title`` names the file in errors."""

    def __init__(self, stream: BinaryIO, title: str) -> None:
        self._stream = stream
        self._title = title

    def check(self) -> list[Member]:
        """Return all members but the checksum. Raises ``InvalidInput`` if a bit is wrong."""
        size_bytes = self._stream.seek(0, io.SEEK_END)
        self._stream.seek(0)
        if not size_bytes:
            raise self.damage("it is empty")
        if not self._stream.read(_BLOCK).startswith(f"{MAGIC}\0".encode()[:size_bytes]):
            raise InvalidInput(
                f"{self._title} is not an exported VM; create one with 'fusion vm export'"
            )
        content_bytes = size_bytes - _TRAILER_BYTES
        if content_bytes < _BLOCK or not self._has_trailer(content_bytes):
            raise self.damage("it is truncated; copy it again, or export the VM again")
        if not self._matches(content_bytes):
            raise self.damage(self._first_difference(content_bytes))
        return list(self._members(content_bytes))

    def read(self, member: Member) -> bytes:
        if member.size_bytes > MOST_BYTES:
            raise self.damage(f"{member.name} is too large")
        self._stream.seek(member.offset)
        return self._stream.read(member.size_bytes)

    def damage(self, problem: str) -> InvalidInput:
        """Return the error for a file that cannot be used."""
        return InvalidInput(f"{self._title} cannot be imported: {problem}")

    def _has_trailer(self, content_bytes: int) -> bool:
        self._stream.seek(content_bytes)
        found = self._stream.read(_TRAILER_BYTES)
        try:
            made_s = int(tarfile.TarInfo.frombuf(found[:_BLOCK], "ascii", "strict").mtime)
        except tarfile.TarError, ValueError:
            return False
        self._checksum = found[_BLOCK : _BLOCK + 64].decode("ascii", "replace")
        return found == _trailer(self._checksum, made_s)

    def _matches(self, content_bytes: int) -> bool:
        """Return whether the content has the checksum of the trailer."""
        self._stream.seek(0)
        found = hashlib.sha256()
        while content_bytes:
            data = self._stream.read(min(content_bytes, _READ_BYTES))
            if not data:
                return False
            found.update(data)
            content_bytes -= len(data)
        return found.hexdigest() == self._checksum

    def _first_difference(self, content_bytes: int) -> str:
        """Return which member is damaged, as far as that can be found."""
        try:
            members = list(self._members(content_bytes))
            checksums = dict(
                line.split("  ", 1)[::-1] for line in self.read(members[-1]).decode().splitlines()
            )
            for member in members[:-1]:
                if hashlib.sha256(self.read(member)).hexdigest() != checksums[member.name]:
                    return f"{member.name} is damaged"
        except InvalidInput, ValueError, LookupError:
            pass
        return "it is damaged"

    def _members(self, content_bytes: int) -> Iterator[Member]:
        at = 0
        while at < content_bytes:
            self._stream.seek(at)
            try:
                header = tarfile.TarInfo.frombuf(self._stream.read(_BLOCK), "utf-8", "strict")
            except tarfile.TarError, ValueError:
                raise self.damage("it is damaged") from None
            yield Member(header.name, at + _BLOCK, header.size)
            at += _BLOCK + header.size + -header.size % _BLOCK


def _member(name: str, data: bytes, made_s: int) -> bytes:
    info = tarfile.TarInfo(name)
    info.size, info.mtime = len(data), made_s
    return info.tobuf(tarfile.USTAR_FORMAT) + data + bytes(-len(data) % _BLOCK)


def _trailer(checksum: str, made_s: int) -> bytes:
    return _member(_CHECKSUM, f"{checksum}\n".encode(), made_s) + bytes(_END_BYTES)
