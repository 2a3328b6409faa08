"""Files of exported VMs: they return what was written, and any damage is found."""

from __future__ import annotations

import io
import json
import subprocess
import tarfile
from pathlib import Path

import pytest
from hypothesis import given
from hypothesis import strategies as st

from cluster.files.vm_export import ExportFile, ExportWriter
from cluster.files.vm_export.archive import MAGIC, ArchiveWriter
from cluster.rpc.v1 import common_pb2, images_pb2, storage_pb2
from cluster.rpc.v1 import transfers_pb2 as pb
from fusion.errors import InvalidInput


def blocks(volume: int, count: int) -> pb.TransferPiece:
    made = [
        storage_pb2.Block(offset=512 * k, size_bytes=512, data=k.to_bytes(8, "little"))
        for k in range(count)
    ]
    return pb.TransferPiece(blocks=pb.VolumeBlocks(volume=volume, blocks=made))


VM = pb.TransferPiece(vm=pb.ExportedVm(spec=common_pb2.VmSpec(name="wéb"), memory=True))
MEMORY = pb.TransferPiece(memory=images_pb2.MemoryPart(number=0, stored_bytes=9, data=b"pages"))
END = pb.TransferPiece(
    end=pb.TransferEnd(
        blocks=[1500, 3], stored_bytes=[768_000, 1536], memory_parts=1, memory_bytes=9
    )
)


def written(*pieces: pb.TransferPiece) -> bytes:
    stream = io.BytesIO()
    writer = ExportWriter(stream, made_s=1e9)
    for piece in pieces:
        writer.write(piece)
    assert writer.size_bytes == len(stream.getvalue())
    return stream.getvalue()


FILE = written(VM, blocks(0, 1500), blocks(1, 3), MEMORY, END)


def problem(file: bytes) -> str:
    with pytest.raises(InvalidInput) as found:
        list(ExportFile(io.BytesIO(file), "web.vm").pieces())
    return str(found.value)


def test_a_file_returns_what_was_written() -> None:
    found = ExportFile(io.BytesIO(FILE), "web.vm")
    assert (found.vm, found.totals) == (VM.vm, END.end)
    *content, memory, end = found.pieces()
    assert (memory, end) == (MEMORY, END)
    assert [len(piece.blocks.blocks) for piece in content] == [1024, 476, 3]
    first = [block for piece in content[:2] for block in piece.blocks.blocks]
    assert first == list(blocks(0, 1500).blocks.blocks)
    assert content[2] == blocks(1, 3)


def test_ordinary_tools_can_unpack_it(tmp_path: Path) -> None:
    (tmp_path / "web.vm").write_bytes(FILE)
    subprocess.run(["tar", "-xf", "web.vm"], cwd=tmp_path, check=True)
    subprocess.run(["sha256sum", "--quiet", "-c", "checksums.txt"], cwd=tmp_path, check=True)
    assert json.loads((tmp_path / "vm.json").read_text())["spec"]["name"] == "wéb"


@given(st.integers(0, 8 * len(FILE) - 1))
def test_each_flipped_bit_is_found(bit: int) -> None:
    damaged = bytearray(FILE)
    damaged[bit // 8] ^= 1 << bit % 8
    assert "web.vm" in problem(bytes(damaged))


@given(st.integers(0, len(FILE) - 1))
def test_each_cut_is_found(size_bytes: int) -> None:
    expected = "it is truncated" if size_bytes else "it is empty"
    assert expected in problem(FILE[:size_bytes])


def test_the_damaged_part_is_named() -> None:
    with tarfile.open(fileobj=io.BytesIO(FILE)) as archive:
        at = archive.getmember("disk-1/000000.jsonl.gz").offset_data
    damaged = bytearray(FILE)
    damaged[at + 20] ^= 1
    assert "disk-1/000000.jsonl.gz is damaged" in problem(bytes(damaged))


def archive(**members: object) -> bytes:
    """Return a complete archive with these JSON members after the first."""
    stream = io.BytesIO()
    writer = ArchiveWriter(stream, 0.0)
    for name, content in members.items():
        writer.add(name.replace("_json", ".json"), json.dumps(content).encode())
    writer.close()
    return stream.getvalue()


HEAD = {"format": "fusion-vm-export", "version": 1}


@pytest.mark.parametrize(
    ("file", "expected"),
    [
        (b"hosts: []\n", "is not an exported VM"),
        (b"PK", "is not an exported VM"),
        (archive(other={}), "is not an exported VM"),
        (archive(**{MAGIC: {**HEAD, "version": 2}}), "from a newer version of fusion"),
        (archive(**{MAGIC: {}}), "it doesn't specify a format version"),
        (archive(**{MAGIC: HEAD}), "vm.json is missing"),
        (archive(**{MAGIC: HEAD, "vm_json": {"soul": 1}}), "doesn't support"),
    ],
)
def test_foreign_and_newer_files_are_refused(file: bytes, expected: str) -> None:
    assert expected in problem(file)
