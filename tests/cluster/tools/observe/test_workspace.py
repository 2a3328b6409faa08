"""Folders of ``fusion observe``: their locks, their number, and the names of replays."""

from __future__ import annotations

import errno
import os
import shutil
from pathlib import Path

import pytest

from cluster.live.run import disk
from cluster.simulated.runs import provenance
from cluster.tools.observe.recorded_runs import read_recorded_run
from cluster.tools.observe.replay import key_of
from cluster.tools.observe.session import observe_record
from cluster.tools.observe.workspace import KEPT, Workspace
from fusion.errors import Refused

RECORD = Path(__file__).parents[3] / "released" / "data" / "record"


def test_old_folders_are_removed_unless_they_are_in_use(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    spaces = [Workspace(f"record-{k}") for k in range(KEPT + 2)]
    for k, space in enumerate(spaces):
        assert space.claim()
        os.utime(space.folder, (k, k))
    assert not Workspace("record-0").claim()
    for space in spaces[1:]:
        space.release()
    spaces[-1].remove_old_ones()
    spaces[0].release()
    assert [space for space in spaces if not space.folder.exists()] == [spaces[1]]


def test_the_name_of_a_replay_follows_the_record_and_the_code(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(provenance, "code_hash", lambda: "one")
    copy = Path(shutil.copytree(RECORD, tmp_path / "copy"))
    run, keys = read_recorded_run(copy), [key_of(read_recorded_run(RECORD), ())]
    assert key_of(run, ()) == keys[0]
    for file in (copy / "manifest.json", *copy.glob("inputs/*/*.py")):
        file.write_text(file.read_text() + "\n")
        keys.append(key_of(run, ()))
    monkeypatch.setattr(provenance, "code_hash", lambda: "another")
    assert len({*keys, key_of(run, ())}) == 4


@pytest.mark.parametrize("is_seen_in_advance", [True, False])
def test_a_full_disk_is_explained(tmp_path, monkeypatch, is_seen_in_advance):
    def fail(_):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    if is_seen_in_advance:
        monkeypatch.setattr(disk, "free_bytes", lambda _: 4096)
    else:
        monkeypatch.setattr(Workspace, "claim", fail)
    with pytest.raises(Refused, match=r"is full.*; free up space, or set FUSION_HOME"):
        observe_record(RECORD, (), terminal=None)
