"""Files of runs are private, whatever the user's umask is."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.live.actors.stores import LiveStores
from cluster.live.run.run_folder import NameClaim


@pytest.fixture(autouse=True)
def generous_umask() -> Iterator[None]:
    before = os.umask(0o000)
    yield
    os.umask(before)


def modes(folder: Path) -> set[int]:
    return {file.stat().st_mode & 0o777 for file in folder.rglob("*") if file.is_file()}


def test_databases_are_private_with_all_their_files(tmp_path: Path) -> None:
    with LiveStores(tmp_path).open("vrm") as store:
        store.execute("CREATE TABLE users (name TEXT)")
        assert len([*tmp_path.iterdir()]) == 3
        assert modes(tmp_path) == {0o600}


def test_databases_that_exist_become_private(tmp_path: Path) -> None:
    with LiveStores(tmp_path).open("vrm") as first:
        first.execute("CREATE TABLE users (name TEXT)")
        for file in tmp_path.iterdir():
            file.chmod(0o644)
        with LiveStores(tmp_path).open("vrm") as store:
            assert store.execute("SELECT * FROM users").fetchall() == []
            assert modes(tmp_path) == {0o600}


def test_earlier_runs_become_private(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    left = tmp_path / "demo" / "run-20260101-000000-1" / "api" / "key.pem"
    left.parent.mkdir(parents=True)
    left.write_text("secret")
    NameClaim("demo")
    assert modes(tmp_path / "demo") == {0o600}
    assert (tmp_path / "demo").stat().st_mode & 0o777 == 0o700
