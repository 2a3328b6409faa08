"""A path behind a folder without permission isn't reported as missing."""

import errno
import os

import pytest

from cluster.cli.main import run
from cluster.files.output_files import Unwritten, whole_file


@pytest.fixture(autouse=True)
def _locked_folder(tmp_path, monkeypatch):
    """Deny everything in the folder ``locked``. Real permissions wouldn't stop root."""
    stat = os.stat

    def denying_stat(path, **options):
        if f"locked{os.sep}" in str(path):
            raise PermissionError(errno.EACCES, "Permission denied", str(path))
        return stat(path, **options)

    monkeypatch.setattr(os, "stat", denying_stat)
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(("folder", "is_denied"), [("locked", True), ("absent", False)])
@pytest.mark.parametrize(
    "line",
    [
        "chaos run experiment.yaml",
        "validate traces.yaml",
        "console {}/run",
        "observe {}/run",
        "collect --run {}/run",
        "sim demo --for 1s --policy {}/mine.py:Mine",
    ],
)
def test_the_error_names_the_permission(line, folder, is_denied, tmp_path, capsys):
    (tmp_path / "experiment.yaml").write_text(
        f"datacenter: {folder}/shop.yaml\nduration: 1m\n"
        "faults: [{kind: host_crash, at: 20s, targets: h1}]\n"
    )
    (tmp_path / "traces.yaml").write_text(
        "hosts: [{name: h1, cores: 4, memory: 8GiB}]\n"
        f"vms: [{{name: a, vcpus: 1, memory: 1GiB, workload: {{kind: trace, file: {folder}/a}}}}]\n"
    )
    assert run(line.format(folder).split()) != 0
    error = " ".join(capsys.readouterr().err.lower().split())
    assert folder in error
    assert ("permission denied" in error) == is_denied


def test_an_output_file_names_the_permission(tmp_path):
    file = tmp_path / "locked" / "exports" / "web.fvm"
    with pytest.raises(Unwritten, match="permission denied"), whole_file(file, force=False):
        pass
