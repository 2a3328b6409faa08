"""Output files are complete, or as they were before."""

from __future__ import annotations

from pathlib import Path

import pytest

from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.result_files import deliver
from cluster.files import output_files
from cluster.files.output_files import (
    Unwritten,
    replaced_file,
    write_new_files,
    write_output,
    write_text,
)

FULL = Path("/dev/full")


def test_a_file_is_replaced_only_once_the_new_one_is_complete(tmp_path: Path) -> None:
    file = tmp_path / "report.json"
    write_text(file, "old")
    full = pytest.raises(Unwritten, match=r"report\.json cannot be written: the disk is full; free")
    with full, replaced_file(file) as stream:
        stream.write(b"half")
        raise OSError(28, "No space left on device")
    assert (file.read_text(), list(tmp_path.iterdir())) == ("old", [file])
    write_text(file, "new")
    assert (file.read_text(), list(tmp_path.iterdir())) == ("new", [file])


def test_devices_are_written_to_directly() -> None:
    write_text(Path("/dev/null"), "text")
    assert Path("/dev/null").is_char_device()
    with pytest.raises(Unwritten, match="/dev/full cannot be written: the disk is full"):
        write_text(FULL, "text")


def test_of_many_new_files_none_stays_if_one_fails(tmp_path: Path) -> None:
    (tmp_path / "b").symlink_to(FULL)
    with pytest.raises(Unwritten):
        write_new_files((tmp_path / name, "text") for name in "abc")
    assert list(tmp_path.iterdir()) == []


def test_a_result_is_shown_before_its_files_and_keeps_its_code_if_they_are_written(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    def show() -> None:
        print("pass")

    def write(file: Path) -> None:
        assert capsys.readouterr().out == "pass\n"
        write_text(file, "text")

    assert deliver(3, show, (tmp_path / "a", write), (None, write)) == 3
    code = deliver(1, show, (FULL, write), (tmp_path / "b", lambda file: write_text(file, "b")))
    assert code == ExitCode.UNWRITTEN
    assert "the disk is full" in capsys.readouterr().err
    assert (tmp_path / "b").read_text() == "b"


def test_an_output_stays_ours_if_the_command_dies_before_it_is_replaced(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    file = tmp_path / "report.json"
    write_output(file, "first")
    with monkeypatch.context() as patch, pytest.raises(ZeroDivisionError):
        patch.setattr(output_files, "replaced_file", lambda _: 1 / 0)
        write_output(file, "second")
    write_output(file, "third")
    assert file.read_text() == "third"


def test_an_output_that_is_edited_during_the_run_stays(tmp_path: Path) -> None:
    file = tmp_path / "report.json"
    write_output(file, "ours")
    file.write_text("edited")
    output_files.remove_output(file)
    with pytest.raises(Unwritten, match="has changed"):
        write_output(file, "new")
    assert file.read_text() == "edited"
