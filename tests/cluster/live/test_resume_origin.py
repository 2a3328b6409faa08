"""Choice and checks of the state or the run that a resume begins at, without a launch."""

from __future__ import annotations

import json
import shutil
import sqlite3
from contextlib import closing
from dataclasses import replace
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from cluster.cli.launch.resuming import report_origin
from cluster.cli.main import run
from cluster.files.datacenter import load
from cluster.files.output_files import Unwritten
from cluster.files.saved_states.folder import read_state, store_file
from cluster.files.saved_states.manifest import LaunchOptions, Moment
from cluster.live.launch.preparation import prepare
from cluster.live.resume import runs, saving
from cluster.live.resume.inputs import inputs_of
from cluster.live.resume.origin import find_origin
from cluster.live.resume.places import set_aside_unrelated, state_folder
from cluster.live.resume.restoring import restored
from cluster.live.run import run_state
from cluster.live.run.ending import save_end
from cluster.live.run.launch_record import LaunchRecord
from cluster.live.run.process_table import alive, myself
from cluster.live.run.processes import processes_of
from cluster.live.run.run_folder import KEPT_RUNS, NameClaim, last_launched, runs_of
from cluster.live.run.saved_datacenter import save_datacenter
from cluster.live.run.site_record import update_site_record
from cluster.live.timing.page import TimePage
from cluster.simulated.world.saved_states import WorldState
from cluster.system.machine import boot_identity
from cluster.tools.live_replay.record import read_live_record
from fusion.errors import FusionError, InvalidInput, NotFound, Refused
from tests.released.interfaces import SMALL
from tests.support.worlds.site import site

OPTIONS = LaunchOptions(api=True)


@pytest.fixture(autouse=True)
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    monkeypatch.delenv("RAY_ADDRESS", raising=False)
    monkeypatch.chdir(tmp_path)
    Path("small.yaml").write_text(Path(SMALL).read_text())
    return tmp_path / "home"


@cache
def world_state() -> WorldState:
    with site(load(SMALL)) as there:
        return WorldState.of(there.world)


def ended_run(number: int, at_s: float = 50.0, boot: str = "", **changes: Any) -> Path:
    """Return the folder that a run of ``small.yaml`` has left."""
    folder = run_state.home() / "small" / f"run-20260101-00000{number}-1"
    folder.mkdir(parents=True)
    for name, image in world_state().images.items():
        store_file(folder, name).write_bytes(image)
    datacenter = replace(world_state().datacenter, **changes)
    LaunchRecord(inputs_of("small.yaml", datacenter, OPTIONS), boot or boot_identity()).save(folder)
    TimePage.create(folder, 3.0, at_s)
    save_datacenter(datacenter, folder)
    return folder


def saved(run_folder: Path, name: str) -> Path:
    saving.save_run(run_folder, state_folder("small", name))
    return state_folder("small", name)


def files_in(folder: Path) -> dict[Path, bytes]:
    return {file: file.read_bytes() for file in folder.rglob("*") if file.is_file()}


def launch(source: str = "small", state: str = "", **options: Any) -> None:
    unset = dict.fromkeys(("speed", "datasets", "policy_option", "ray_option"))
    prepare(source, resume=state, **unset | options)


def test_a_state_has_the_time_the_speed_and_the_options_of_its_run() -> None:
    folder = ended_run(1)
    state = read_state(saved(folder, "base"))
    assert state.manifest.moment == Moment(50.0, folder.name)
    assert (state.datacenter.speed, state.manifest.launch.options) == (3.0, OPTIONS)


def test_the_newer_of_the_last_run_and_the_kept_state_is_resumed() -> None:
    first = ended_run(1)
    assert find_origin("small", "").folder == first
    kept = saved(first, "kept")
    assert find_origin("small", "").folder == find_origin("", "").folder == kept
    TimePage.create(first, 1.0, 51.0)  # it ran on
    assert find_origin("small", "").folder == first
    second = ended_run(2, at_s=5.0)
    (second.parent / "run-20260101-000003-1").mkdir()  # a launch that failed early
    assert find_origin("small", "").folder == second
    assert find_origin("small", "kept").folder == kept
    assert find_origin("", str(first)).folder == first


def resumed_run(number: int, origin: Path) -> Path:
    folder = ended_run(number, at_s=90.0)
    with restored(find_origin("", str(origin)), OPTIONS) as stores:
        stores.record.save(folder)
    return folder


def test_the_kept_state_is_set_aside_unless_the_run_descends_from_it() -> None:
    first = ended_run(1)
    earlier = saved(first, "earlier")
    with closing(sqlite3.connect(store_file(first, "vrm"))) as store:  # a change in a pause
        store.execute("CREATE TABLE later (number)")
    kept = saved(first, "kept")
    child = resumed_run(2, kept)
    for descendant in (first, child, resumed_run(3, saved(child, "later")), resumed_run(4, first)):
        assert set_aside_unrelated(kept, descendant) is None
    asides = set()
    for unrelated in (ended_run(5), resumed_run(6, earlier)):
        before = read_state(saved(first, "kept")).manifest
        asides.add(aside := set_aside_unrelated(kept, unrelated))
        assert (read_state(aside).manifest, kept.exists()) == (before, False)
    assert len(asides) == 2


def test_a_file_resumes_its_own_state_after_another_file_with_its_name(capsys) -> None:
    own = ended_run(1)
    kept = saved(own, "kept")
    Path("design.yaml").write_text("base: small.yaml\nseed: 77\n")
    design, other = load("design.yaml"), ended_run(2, seed=77)
    LaunchRecord(inputs_of("design.yaml", design, OPTIONS), boot_identity()).save(other)
    aside = set_aside_unrelated(kept, other)
    saved(other, "kept")
    assert find_origin("design.yaml", "").folder == kept
    assert find_origin("small.yaml", "").folder == aside
    Path("moved.yaml").write_text(Path("small.yaml").read_text())
    assert find_origin("moved.yaml", "").folder == aside
    with pytest.raises(Refused, match=r"launched from .*design.yaml, not from small.yaml"):
        find_origin("small.yaml", "kept")
    report_origin(run_state.RunState("small", str(ended_run(3)), myself("launcher"), "up"))
    assert f"--state {aside.name}" in " ".join(capsys.readouterr().err.split())


@pytest.mark.parametrize("phase", ["launching", "up"])
def test_a_run_with_stores_on_several_machines_counts_once_it_was_up(home: Path, phase) -> None:
    needed, last = ended_run(1), ended_run(2)
    spread = {"tls": {"ca": "ca.pem"}, "nodes": {"vrm": ("vrm-1", "vrm-2")}}
    run_state.RunState("small", str(last), myself("launcher"), phase, **spread).save()
    assert last_launched(home / "small") == (last if phase == "up" else needed)


def test_failed_launches_do_not_remove_the_run_to_resume(home: Path) -> None:
    needed = ended_run(1)
    claim = NameClaim("small")
    folders = [claim.new_folder() for _ in range(KEPT_RUNS + 2)]
    assert runs_of(home / "small") == [needed, *folders[-KEPT_RUNS:]]
    assert last_launched(home / "small") == needed


def test_a_run_is_the_last_one_also_after_the_local_time_went_back(home: Path) -> None:
    (home / "small" / "run-29990101-120000-9").mkdir(parents=True)
    assert NameClaim("small").new_folder() == runs_of(home / "small")[-1]


def test_a_run_of_another_boot_is_resumed_with_a_warning() -> None:
    ended_run(1, at_s=0.0, boot="earlier")  # its time was not flushed
    with restored(find_origin("small", ""), OPTIONS) as stores:
        (warning,) = stores.record.warnings
        assert "may be missing" in warning
        assert stores.record.began_s > 2.0


def test_a_resume_that_was_killed_before_its_roles_started_can_be_resumed() -> None:
    first = ended_run(1)
    second = NameClaim("small").new_folder()
    with restored(find_origin("small", ""), OPTIONS) as stores:
        stores.move_to(second)
    stores.record.save(second)
    assert find_origin("small", "").folder == first
    save_datacenter(stores.datacenter, second)
    with restored(find_origin("small", ""), OPTIONS) as stores:
        assert (stores.record.resumed_from, stores.record.began_s) == (str(second), 50.0)
        assert stores.record.warnings == ()


def test_a_plain_launch_names_the_run_that_has_crashed(capsys: pytest.CaptureFixture[str]) -> None:
    first, second = ended_run(1), ended_run(2)
    state = run_state.RunState("small", str(second), myself("launcher"), "up")
    assert report_origin(state)["resumed_from"] is None
    assert f"--resume --state {first}" in " ".join(capsys.readouterr().err.split())
    save_end(first, 50.0)
    report_origin(state)
    assert capsys.readouterr().err == ""


def test_a_record_of_another_boot_names_no_process(home: Path) -> None:
    me = myself("launcher")
    state = run_state.RunState("small", "/", me, "up", own_session=True, processes=(me,))
    state.save()
    assert alive(run_state.read(state.file).launcher)
    state.file.write_text(state.file.read_text().replace(boot_identity(), "earlier"))
    old = run_state.read(state.file)
    assert (old.earlier_boot, alive(old.launcher), processes_of(old)) == (True, False, [])


def test_a_file_is_resumed_only_as_it_was_launched() -> None:
    folder, file = ended_run(1), Path("small.yaml")
    file.write_text(f"# a comment\n{file.read_text()}")
    assert find_origin("small.yaml", "").folder == folder
    file.write_text(file.read_text().replace("count: 3, vcpus", "count: 4, vcpus"))
    with pytest.raises(Refused, match="has changed since small was launched"):
        find_origin("small.yaml", "")
    with restored(find_origin("small", ""), OPTIONS) as stores:
        assert "small.yaml has changed" in stores.record.warnings[0]


def test_a_file_is_resumed_only_with_the_base_of_its_launch() -> None:
    base = Path("small.yaml").rename("estate.yaml")
    Path("small.yaml").write_text("base: estate.yaml")
    folder = ended_run(1)
    assert find_origin("small.yaml", "").folder == folder
    base.write_text(base.read_text().replace("count: 3, vcpus", "count: 4, vcpus"))
    with pytest.raises(Refused, match="or its base has changed"):
        find_origin("small.yaml", "")


def launched_with_two_bases() -> Path:
    """Return the run of a file that has its datacenter's name from its lowest base."""
    Path("small.yaml").rename("estate.yaml")
    Path("middle.yaml").write_text("base: estate.yaml")
    Path("small.yaml").write_text("base: middle.yaml")
    return ended_run(1)


@pytest.mark.parametrize("base", ["middle.yaml", "estate.yaml"])
@pytest.mark.parametrize("content", [None, b"\0\xff", b"hosts: [", b"- a list", b"colour: red"])
def test_a_resume_without_a_usable_base_suggests_the_name(base: str, content: bytes | None) -> None:
    folder = launched_with_two_bases()
    Path(base).unlink()
    if content is not None:
        Path(base).write_bytes(content)
    with pytest.raises(InvalidInput, match=rf"(?s){base}.*: fusion up small --resume$"):
        find_origin("small.yaml", "")
    assert find_origin("small", "").folder == folder
    with pytest.raises(InvalidInput) as plain:
        load("small.yaml")
    assert "--resume" not in str(plain.value)


@pytest.mark.parametrize(
    ("own_keys", "state", "arguments"),
    [
        ("", "", "NAME --resume"),
        ("datacenter: small", "", "small --resume"),
        ("datacenter: small", "old", "small --resume --state old"),
        ("datacenter: other", "", "NAME --resume"),
        ("", "./copy", "small --resume --state ./copy"),
    ],
)
def test_the_hint_for_another_file_names_only_its_own_datacenter(
    own_keys: str, state: str, arguments: str
) -> None:
    shutil.copytree(saved(ended_run(1), "old"), "copy")
    Path("other.yaml").write_text(f"base: missing.yaml\n{own_keys}")
    with pytest.raises(InvalidInput, match=f": fusion up {arguments}$"):
        find_origin("other.yaml", state)


def test_there_is_no_hint_without_anything_to_resume() -> None:
    Path("other.yaml").write_text("base: missing.yaml")
    with pytest.raises(InvalidInput) as refusal:
        find_origin("other.yaml", "")
    assert "--resume" not in str(refusal.value)


def test_a_missing_policy_is_refused(tmp_path: Path) -> None:
    (cluster,) = world_state().datacenter.clusters
    ended_run(1, clusters=(replace(cluster, policy=f"{tmp_path}/mine.py:Mine"),))
    with pytest.raises(Refused, match=r"mine\.py, which is missing"):
        launch()


@pytest.mark.parametrize(
    ("source", "state", "options", "sentence"),
    [
        ("smal", "", {}, "did you mean small"),
        ("demo", "", {}, "no earlier run and no saved state of demo"),
        ("small", "bsae", {}, "did you mean base"),
        ("small", "a b", {}, "not a valid state name"),
        ("small", "./nowhere", {}, "folder .*nowhere' not found"),
        ("other", "home/small/states/base", {}, "datacenter small, not to other"),
        ("small", "", {"policy_option": "a.py:A"}, "--policy: a datacenter can't be changed"),
        ("small", "", {"second_site": True}, "--second-site: a datacenter can't be changed"),
        ("small", "", {"datasets": Path("traces")}, "--datasets"),
        ("small", "", {"speed": 0.0}, "speed"),
    ],
)
def test_a_wrong_request_changes_nothing(
    home: Path, source: str, state: str, options: dict[str, Any], sentence: str
) -> None:
    saved(ended_run(1), "base")
    before = files_in(home)
    with pytest.raises(FusionError, match=sentence):
        launch(source, state, **options)
    assert files_in(home) == before


def raise_schema(folder: Path) -> None:
    with closing(sqlite3.connect(folder / "vrm.sqlite")) as store:
        store.execute("PRAGMA user_version = 999")


def overwrite_pages(folder: Path) -> None:
    with (folder / "vrm.sqlite").open("r+b") as file:
        file.seek(4096)
        file.write(b"\xff" * 20_000)


def forget_the_vrm(folder: Path) -> None:
    if (manifest := folder / "state.json").exists():
        tree = json.loads(manifest.read_text())
        del tree["stores"]["vrm"]
        manifest.write_text(json.dumps(tree))
    else:
        (folder / "vrm.sqlite").unlink()


def spoil_a_vm(folder: Path) -> None:
    with closing(sqlite3.connect(folder / "vrm.sqlite")) as store, store:
        store.execute("UPDATE vms SET spec = x'ffff'")


@pytest.mark.parametrize("of_state", [True, False])
@pytest.mark.parametrize(
    ("spoil", "sentence"),
    [
        (raise_schema, "newer version"),
        (overwrite_pages, "damaged"),
        (spoil_a_vm, "damaged"),
        (lambda folder: (folder / "san-1.sqlite").write_text(""), "damaged"),
        (forget_the_vrm, "damaged"),
        (lambda folder: (folder / "vrm.sqlite").write_text("text" * 99), "damaged"),
        (lambda folder: (folder / "datacenter.json").write_text("{"), "damaged"),
    ],
)
def test_damaged_and_newer_stores_are_refused(
    home: Path, of_state: bool, spoil: Any, sentence: str
) -> None:
    folder = ended_run(1)
    folder = saved(folder, "kept") if of_state else folder
    spoil(folder)
    (home / "small" / "launcher.lock").touch()
    before = files_in(home)
    with pytest.raises(Refused, match=sentence):
        launch()
    assert files_in(home) == before
    assert len(runs_of(home / "small")) == 1


def test_two_sites_are_refused() -> None:
    folder = ended_run(1)
    update_site_record(folder, other="lyon")
    for attempt in (launch, lambda: saved(folder, "base")):
        with pytest.raises(Refused, match="second site"):
            attempt()


def test_a_state_must_not_fill_the_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    folder = ended_run(1)
    before = files_in(saved(folder, "base"))
    monkeypatch.setattr(saving, "free_bytes", lambda _: saving.LEAST_FREE_BYTES + 1000)
    with pytest.raises(Unwritten, match="is full"):
        saved(folder, "base")
    assert files_in(state_folder("small", "base")) == before


def test_stores_are_copied_again_if_one_changes_meanwhile(monkeypatch: pytest.MonkeyPatch) -> None:
    folder, back_up, writes = ended_run(1), runs._back_up, ["first"]

    def back_up_and_write(store: sqlite3.Connection, file: Path) -> None:
        back_up(store, file)
        if file.stem == "vrm" and writes:
            with closing(sqlite3.connect(folder / "vrm.sqlite")) as role, role:
                role.execute("INSERT INTO deployed VALUES (?)", (writes.pop(),))

    monkeypatch.setattr(runs, "_back_up", back_up_and_write)
    with closing(sqlite3.connect(saved(folder, "base") / "vrm.sqlite")) as copy:
        assert ("first",) in copy.execute("SELECT * FROM deployed").fetchall()


def test_a_resumed_run_is_not_repeated() -> None:
    folder = ended_run(1)
    LaunchRecord(resumed_from="/states/base").save(folder)
    with pytest.raises(Refused, match="a resumed run cannot be replayed"):
        read_live_record(folder)


def test_states_are_listed_and_deleted_while_nothing_runs(
    capsys: pytest.CaptureFixture[str],
) -> None:
    folder = ended_run(1)
    saved(folder, "base")
    (saved(folder, "broken") / "state.json").write_text("")
    assert run(["state", "list", "--json"]) == 0
    base, broken = json.loads(capsys.readouterr().out)["states"]
    assert (base["name"], base["at_s"], base["problem"]) == ("base", 50.0, None)
    assert "damaged" in broken["problem"]
    assert run(["state", "delete", "broken"]) == run(["state", "list"]) == 0
    assert "base" in capsys.readouterr().out
    refused = ("state delete broken", "state save next", "state list -d x", "up --state base")
    assert [run(words.split()) for words in refused] == [2] * 4
    with pytest.raises(NotFound):
        find_origin("small", "broken")
