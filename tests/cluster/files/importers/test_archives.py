"""Exports in zip archives."""

from __future__ import annotations

import zipfile
from collections.abc import Mapping
from pathlib import Path

import pytest

from cluster.files.importers.importing import import_export
from cluster.files.importers.totals import totals
from tests.cluster.files.importers.exports import HOSTS, VMS
from tests.cluster.files.importers.test_live_optics import workbook
from tests.cluster.files.importers.test_sources import lists_sources, refusal
from tests.cluster.files.importers.test_workbooks import ESTATE
from tests.cluster.files.importers.workbooks import write_workbook
from tests.support.commands.cli_output import Fusion


def zipped(folder: Path, files: Mapping[str, str | bytes]) -> Path:
    with zipfile.ZipFile(path := folder / "mailed.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        for name, content in files.items():
            archive.writestr(name, content)
    return path


def test_a_zipped_workbook_is_read(tmp_path: Path) -> None:
    plain = write_workbook(tmp_path / "e.xlsx", ESTATE)
    others = dict.fromkeys(("__MACOSX/a/._e.xlsx", "a/~$e.xlsx", "a/racks.csv"), "x")
    source = zipped(tmp_path, {"a/e.xlsx": plain.read_bytes(), **others})
    assert totals(import_export(source).inventory) == totals(import_export(plain).inventory)


def test_zipped_live_optics_brings_its_loads(tmp_path: Path, fusion: Fusion) -> None:
    source = zipped(tmp_path, {"optics.xlsx": Path(workbook(tmp_path)).read_bytes()})
    made = fusion("import", str(source), str(tmp_path / "estate.yaml"), "--json").document
    assert made["loads"]["vms"] == 12


def test_a_zipped_folder_is_read(tmp_path: Path) -> None:
    files = {"a/vInfo.csv": VMS, "a/vHost.csv": HOSTS, "__MACOSX/a/._vInfo.csv": "\0"}
    source = zipped(tmp_path, files | {"a/vCPU.csv": "\0"})
    inventory = import_export(source).inventory
    assert len(inventory.vms) == 3
    assert str(source / "vCPU.csv") in inventory.omitted[0]


@pytest.mark.parametrize(
    ("files", "message"),
    [
        ({"a.xlsx": "", "b.xlsx": ""}, "{} contains several workbooks (a.xlsx"),
        ({"a.xlsx": "PK"}, "a.xlsx in {} is not a complete workbook"),
        ({"a/vInfo.csv": VMS, "b/vInfo.csv": VMS}, "{} contains several folders"),
        ({"vInfo.csv": VMS}, "{}: missing CSV file vHost"),
    ],
)
def test_unusable_archives(tmp_path: Path, files: dict[str, str], message: str) -> None:
    source = zipped(tmp_path, files)
    assert message.format(source) in refusal(source)


def test_an_archive_of_other_files_gets_the_list_of_sources(tmp_path: Path) -> None:
    assert lists_sources(refusal(zipped(tmp_path, {"word/document.xml": ""})))


def test_a_cut_archive_is_not_taken_for_a_workbook(tmp_path: Path) -> None:
    source = zipped(tmp_path, {"vInfo.csv": VMS})
    source.write_bytes(source.read_bytes()[:100])
    assert "cannot be unpacked" in refusal(source)


@pytest.mark.parametrize(
    ("field", "value", "message"),
    [("file_size", 300 << 20, "unpacks to 300 MiB"), ("flag_bits", 1, "is password-protected")],
)
def test_entries_that_are_not_unpacked(
    tmp_path: Path, field: str, value: int, message: str
) -> None:
    with zipfile.ZipFile(source := tmp_path / "mailed.zip", "w") as archive:
        archive.writestr("e.xlsx", "")
        setattr(archive.infolist()[0], field, value)
    assert message in refusal(source)


def test_the_limits_of_workbooks_apply_inside_an_archive(tmp_path: Path) -> None:
    wide = write_workbook(tmp_path / "wide.xlsx", {"vInfo": [[*[""] * 800, "x"]]})
    assert "is out of range" in refusal(zipped(tmp_path, {"wide.xlsx": wide.read_bytes()}))
