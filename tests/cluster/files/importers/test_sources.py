"""Files in formats that the import doesn't read, and damaged ones in those that it does."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.files.importers.importing import import_export
from fusion.errors import InvalidInput
from tests.cluster.files.importers.test_workbooks import ESTATE, HOSTS
from tests.cluster.files.importers.workbooks import write_workbook


def refusal(source: Path) -> str:
    with pytest.raises(InvalidInput) as refused:
        import_export(source)
    return str(refused.value)


def lists_sources(message: str) -> bool:
    return all(it in message for it in ("RVTools", "FC Inventory Tool", "Live Optics", "pvesh"))


@pytest.mark.parametrize(
    "content",
    [
        b'{"virtualMachines": [{"name": "a"}]}',
        b'{"total": 1, "vms": [{"urn": "urn:sites:1:vms:i-1", "vmId": 1',
        b"[servers]\nweb",
        b"%PDF-1.7\n\xe2\xe3\0",
        b"",
    ],
)
def test_other_files_get_the_list_of_sources(tmp_path: Path, content: bytes) -> None:
    (file := tmp_path / "export").write_bytes(content)
    assert lists_sources(refusal(file))


@pytest.mark.parametrize(
    ("content", "advice"),
    [
        (b'[{"id": "node/pve1", "cp', "invalid JSON; create the file with: pvesh"),
        (b'[{"type": "qemu", "vmid": 100}]', "no nodes found; create the file with: pvesh"),
        ('[{"type": "node"}]'.encode("utf-16-le"), "save it with a byte-order mark"),
    ],
)
def test_damaged_files_of_proxmox_keep_their_advice(
    tmp_path: Path, content: bytes, advice: str
) -> None:
    (file := tmp_path / "pve.json").write_bytes(content)
    assert advice in refusal(file)
    assert not lists_sources(refusal(file))


@pytest.mark.parametrize(
    ("sheets", "is_foreign"),
    [
        ({"Servers": [["Name", "Capacity"]]}, True),
        ({"vInfo": [["VM Name", "MOID"]], "vHosts": HOSTS}, True),
        ({"vInfo": [["VM Name", "MOID"]], "vmList": [["VM Name"]]}, True),
        ({"vInfo": [["VM", "Host"]], "vHost": HOSTS}, False),
        ({"vCPU": ESTATE["vCPU"]}, False),
    ],
)
def test_workbooks_of_other_programs(tmp_path: Path, sheets: dict, is_foreign: bool) -> None:
    assert lists_sources(refusal(write_workbook(tmp_path / "e.xlsx", sheets))) == is_foreign


def test_a_renamed_sheet_is_no_other_program(tmp_path: Path) -> None:
    sheets = {"vInfo": ESTATE["vInfo"], "vHosts": ESTATE["vHost"]}
    assert len(import_export(write_workbook(tmp_path / "e.xlsx", sheets)).inventory.vms) == 3


def test_a_folder_without_sheets_gets_the_list_of_sources(tmp_path: Path) -> None:
    (tmp_path / "servers.csv").write_bytes(b"\0")
    assert lists_sources(refusal(tmp_path))
