"""``import``."""

from __future__ import annotations

import json
from pathlib import Path

import pytest

from cluster.cli.main import run
from tests.cluster.files.importers.exports import export
from tests.cluster.files.importers.workbooks import write_workbook


def test_the_written_file_is_valid_and_the_totals_are_printed(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    source, file = str(export(tmp_path / "csv")), str(tmp_path / "estate.yaml")
    assert run(["import", source, file, "--json"]) == 0
    document = json.loads(capsys.readouterr().out)
    assert (document["vms"], document["vcpus"], document["renamed"]) == (
        3,
        11,
        {"clusters": {"Test & Dev": "Test-Dev"}},
    )
    assert document["skipped"] == [
        {"reason": "templates", "source": "RVTools_tabvInfo.csv", "rows": [5]}
    ]
    assert run(["validate", file]) == 0
    assert run(["import", source, file]) == 2, "the file exists"
    assert run(["import", source, file, "--force"]) == 0
    assert "3 hosts in 2 clusters, 3 VMs (2 running) with 11 vCPUs" in capsys.readouterr().out


def test_a_workbook_without_hosts_writes_nothing(
    tmp_path: Path, capsys: pytest.CaptureFixture[str]
) -> None:
    header = ["Host", "Cluster", "Speed", "# Cores", "# Memory"]
    sheets = {"vInfo": [["VM", "CPUs", "Memory"], ["web", 1, 1024]], "vHost": [header]}
    source, file = write_workbook(tmp_path / "estate.xlsx", sheets), tmp_path / "estate.yaml"
    assert run(["import", str(source), str(file)]) == 2
    assert "vHost: no hosts found below the header" in capsys.readouterr().err
    assert not file.exists()


def test_the_name_of_a_program_is_no_export(
    tmp_path: Path, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    written = export(tmp_path / "csv")
    assert run(["import", "rvtools", str(written)]) == 2
    assert f"just run 'fusion import {written} estate.yaml'" in capsys.readouterr().err
