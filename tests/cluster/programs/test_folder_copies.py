"""Copies and archives of the folders of real programs."""

from __future__ import annotations

import errno
import os
import shutil
import socket
from collections.abc import Callable
from pathlib import Path
from types import SimpleNamespace

import pytest

from cluster.programs.data.folder_copies import (
    RESERVE_BYTES,
    copy_folder,
    pack,
    remove_folder,
    size_of,
    unpack,
)


@pytest.fixture
def folder(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    (inner := tmp_path / "data" / "inner").mkdir(parents=True)
    monkeypatch.chdir(inner)
    with Path("holes").open("wb") as file:
        for offset in (0, 1 << 20):
            file.seek(offset)
            file.write(b"text")
        file.truncate(2 << 20)
    Path("holes").chmod(0o751)
    Path("same").hardlink_to("holes")
    Path("away").symlink_to("/nowhere")
    os.mkfifo("pipe")
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind("socket")
    inner.chmod(0o500)
    return inner.parent


def through_archive(source: Path, target: Path) -> None:
    pack(source, ["inner", "missing"], source.with_name("archive"))
    unpack(source.with_name("archive"), target)


@pytest.mark.parametrize("copy", [copy_folder, through_archive])
def test_content_modes_and_links_stay(folder: Path, copy: Callable[[Path, Path], None]) -> None:
    copy(folder, target := folder.with_name("copy"))
    old, new = folder / "inner", target / "inner"
    assert {each.name for each in new.iterdir()} == {"holes", "same", "away", "pipe"}
    assert (new / "holes").read_bytes() == (old / "holes").read_bytes()
    assert (new / "holes").samefile(new / "same")
    assert (new / "away").readlink() == Path("/nowhere")
    for name in (".", "holes", "pipe"):
        assert (new / name).stat().st_mode == (old / name).stat().st_mode
    remove_folder(target)
    assert not target.exists()


def test_holes_take_no_space(folder: Path) -> None:
    copy_folder(folder, folder.with_name("copy"))
    assert size_of(folder.with_name("copy")) <= size_of(folder)


def test_a_copy_that_would_fill_the_disk_does_not_begin(
    folder: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(shutil, "disk_usage", lambda _: SimpleNamespace(free=RESERVE_BYTES))
    with pytest.raises(OSError, match="the disk is full"):
        copy_folder(folder, folder.with_name("copy"))
    assert [*folder.parent.iterdir()] == [folder]


def test_a_copy_that_fails_leaves_nothing(folder: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    def fail(*_: object) -> int:
        raise OSError(errno.ENOSPC, "No space")

    monkeypatch.setattr(os, "sendfile", fail)
    with pytest.raises(OSError, match="No space"):
        copy_folder(folder, folder.with_name("copy"))
    assert [*folder.parent.iterdir()] == [folder]
