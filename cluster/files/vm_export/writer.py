"""Writer of exports: turns the pieces that the VRM sends into an archive."""

from __future__ import annotations

import base64
import gzip
import hashlib
import json
from typing import Any, BinaryIO

from google.protobuf.json_format import MessageToDict

from cluster.files.vm_export.archive import MAGIC, ArchiveWriter
from cluster.rpc.v1 import images_pb2
from cluster.rpc.v1 import transfers_pb2 as pb

FORMAT, VERSION = "fusion-vm-export", 1

#: Names of members.
VM, TOTALS, CHECKSUMS = "vm.json", "totals.json", "checksums.txt"

#: Blocks and data in one member.
MOST_BLOCKS, MOST_DATA_BYTES = 16_384, 4 << 20


class ExportWriter:
    """Writes an export to ``stream``, in bounded memory. It is complete after its end."""

    def __init__(self, stream: BinaryIO, made_s: float) -> None:
        self._archive = ArchiveWriter(stream, made_s)
        self._checksums: list[str] = []
        self._lines: list[str] = []  # blocks of the next member
        self._data_bytes = 0
        self._volume = 0
        self._members = 0  # of the present volume
        self._add_json(MAGIC, {"format": FORMAT, "version": VERSION})

    @property
    def size_bytes(self) -> int:
        return self._archive.size_bytes

    def write(self, piece: pb.TransferPiece) -> None:
        """Write the next piece."""
        if piece.HasField("vm"):
            self._add_json(VM, _readable(piece.vm))
        elif piece.HasField("blocks"):
            self._write_blocks(piece.blocks)
        elif piece.HasField("memory"):
            self._write_memory(piece.memory)
        elif piece.HasField("end"):
            self._flush()
            self._add_json(TOTALS, _readable(piece.end))
            self._archive.add(CHECKSUMS, "".join(self._checksums).encode())
            self._archive.close()

    def _write_blocks(self, blocks: pb.VolumeBlocks) -> None:
        if blocks.volume != self._volume:
            self._flush()
            self._volume, self._members = blocks.volume, 0
        for block in blocks.blocks:
            data = base64.b64encode(block.data).decode()
            self._lines.append(f'[{block.offset},{block.size_bytes},"{data}"]\n')
            self._data_bytes += len(data)
        if len(self._lines) >= MOST_BLOCKS or self._data_bytes >= MOST_DATA_BYTES:
            self._flush()

    def _flush(self) -> None:
        if self._lines:
            name = f"disk-{self._volume}/{self._members:06d}.jsonl.gz"
            self._add(name, _packed("".join(self._lines).encode()))
            self._members += 1
            self._lines, self._data_bytes = [], 0

    def _write_memory(self, part: images_pb2.MemoryPart) -> None:
        self._flush()
        self._add(f"memory/{part.number:06d}.gz", _packed(part.SerializeToString()))

    def _add_json(self, name: str, content: dict[str, Any]) -> None:
        self._add(name, json.dumps(content, indent=2, ensure_ascii=False).encode() + b"\n")

    def _add(self, name: str, data: bytes) -> None:
        self._archive.add(name, data)
        self._checksums.append(f"{hashlib.sha256(data).hexdigest()}  {name}\n")


def _readable(message: pb.ExportedVm | pb.TransferEnd) -> dict[str, Any]:
    return MessageToDict(message, preserving_proto_field_name=True)


def _packed(data: bytes) -> bytes:
    return gzip.compress(data, compresslevel=6, mtime=0)
