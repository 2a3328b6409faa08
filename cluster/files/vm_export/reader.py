"""Reader of exports: checks a whole file first, and then returns the pieces for the VRM."""

from __future__ import annotations

import base64
import json
import zlib
from collections.abc import Iterator
from typing import BinaryIO

from google.protobuf.json_format import ParseDict, ParseError
from google.protobuf.message import DecodeError

from cluster.files.vm_export.archive import MOST_BYTES, ArchiveReader, Member
from cluster.files.vm_export.writer import FORMAT, TOTALS, VERSION, VM
from cluster.rpc.v1 import images_pb2
from cluster.rpc.v1 import transfers_pb2 as pb

#: Blocks and data in one piece.
MOST_BLOCKS, MOST_DATA_BYTES = 1024, 4 << 20

_GZIP = 16 + zlib.MAX_WBITS


class ExportFile:
    """Content of a file that was checked as a whole.

    Raises ``InvalidInput`` if the file is damaged, incomplete, foreign, or of a newer version.
    ``title`` names it in errors.
    """

    def __init__(self, stream: BinaryIO, title: str) -> None:
        self._archive = ArchiveReader(stream, title)
        self._members = self._archive.check()
        self._check_version()
        self.vm = self._message(VM, pb.ExportedVm())
        self.totals = self._message(TOTALS, pb.TransferEnd())

    def pieces(self) -> Iterator[pb.TransferPiece]:
        """Yield the content of the volumes and the memory, and the end."""
        for member in self._members:
            folder, _, name = member.name.partition("/")
            disk = folder.removeprefix("disk-")
            if disk != folder and disk.isdecimal() and name:
                yield from self._blocks(member, int(disk))
            elif folder == "memory" and name:
                try:
                    part = images_pb2.MemoryPart.FromString(self._unpacked(member))
                except DecodeError:
                    raise self._archive.damage(f"{member.name} is not a memory image") from None
                yield pb.TransferPiece(memory=part)
        yield pb.TransferPiece(end=self.totals)

    def _check_version(self) -> None:
        """Raise ``InvalidInput`` if this version cannot read the file."""
        try:
            found = json.loads(self._archive.read(self._members[0]))
            its_format, version = found["format"], int(found["version"])
        except ValueError, TypeError, LookupError:
            raise self._archive.damage("it doesn't specify a format version") from None
        if its_format != FORMAT or version > VERSION:
            raise self._archive.damage(
                f"it uses format {its_format} {version}, from a newer version of fusion; this "
                f"version supports up to {FORMAT} {VERSION}"
            )

    def _message[Message: (pb.ExportedVm, pb.TransferEnd)](
        self, name: str, message: Message
    ) -> Message:
        member = next((each for each in self._members if each.name == name), None)
        if member is None:
            raise self._archive.damage(f"{name} is missing")
        try:
            return ParseDict(json.loads(self._archive.read(member)), message)
        except (ParseError, ValueError) as problem:
            raise self._archive.damage(
                f"{name} contains something that this version of fusion doesn't support ({problem})"
            ) from None

    def _blocks(self, member: Member, volume: int) -> Iterator[pb.TransferPiece]:
        piece, data_bytes = pb.TransferPiece(), 0
        piece.blocks.volume = volume
        for line in self._unpacked(member).splitlines():
            try:
                offset, size_bytes, encoded = json.loads(line)
                data = base64.b64decode(encoded, validate=True)
                piece.blocks.blocks.add(offset=offset, size_bytes=size_bytes, data=data)
            except ValueError, TypeError:
                raise self._archive.damage(
                    f"{member.name} has a line that isn't a valid block"
                ) from None
            data_bytes += len(data)
            if len(piece.blocks.blocks) >= MOST_BLOCKS or data_bytes >= MOST_DATA_BYTES:
                yield piece
                piece, data_bytes = pb.TransferPiece(), 0
                piece.blocks.volume = volume
        if piece.blocks.blocks:
            yield piece

    def _unpacked(self, member: Member) -> bytes:
        unpacking = zlib.decompressobj(_GZIP)
        try:
            data = unpacking.decompress(self._archive.read(member), MOST_BYTES)
        except zlib.error:
            raise self._archive.damage(f"{member.name} is not compressed with gzip") from None
        if not unpacking.eof:
            raise self._archive.damage(f"{member.name} is too large, or incomplete")
        return data
