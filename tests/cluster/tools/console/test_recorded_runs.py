"""Folders of recorded runs, as people keep, edit and damage them."""

from __future__ import annotations

import json
import shutil
from collections.abc import Callable
from pathlib import Path

import pytest

from cluster.files.datacenter import load
from cluster.simulated.runs.provenance import Provenance
from cluster.simulated.runs.record import record
from cluster.simulated.runs.run import RunRequest
from cluster.tools.console.catalog import RunCatalog, read
from cluster.tools.console.recorded import routes
from fusion.errors import InvalidInput

RELEASED = Path(__file__).parents[3] / "released" / "data" / "record"
SMALL = RELEASED.parent / "small.yaml"


@pytest.fixture(scope="module")
def recorded(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("recorded") / "run"
    record(RunRequest(load(str(SMALL)), 12.0), folder, Provenance("", True, {}, ()))
    return folder


@pytest.fixture
def run(recorded: Path, tmp_path: Path) -> Path:
    """A copy that a test may damage."""
    return Path(shutil.copytree(recorded, tmp_path / "run"))


def test_a_run_has_all_its_frames(run: Path) -> None:
    found = read(run)
    (chunk,) = found.document["chunks"]
    assert found.chunk(0)
    assert found.chunk(1) is None
    assert chunk[2] == pytest.approx(12.0)
    assert found.document["summary"]["hosts"] == 3


def cut(path: Path) -> None:
    path.write_bytes(path.read_bytes()[:-1])


@pytest.mark.parametrize(
    ("damage", "reason"),
    [
        (lambda run: cut(run / "picture.json"), "is damaged: not valid JSON"),
        (lambda run: cut(run / "picture.bin"), "picture.bin is damaged: it has"),
        (lambda run: (run / "picture.bin").unlink(), "picture.bin cannot be read: No such file"),
        (lambda run: (run / "picture.json").write_text("[]"), "not a state history"),
        (lambda run: (run / "picture.json").write_text('{"format": 9}'), "a newer version"),
        (lambda run: (run / "picture.json").write_text('{"format": 1}'), "frame list"),
    ],
)
def test_a_damaged_run_is_refused_with_its_cause(
    run: Path, damage: Callable[[Path], object], reason: str
) -> None:
    damage(run)
    with pytest.raises(InvalidInput, match=reason):
        RunCatalog([run])


def test_a_run_that_is_still_written_shows_what_there_is(run: Path) -> None:
    (run / "picture.json").unlink()
    hosts = run / "hosts.csv"
    lines = hosts.read_text().splitlines()
    hosts.write_text("\n".join([*lines[:-1], lines[-1][: len("12.0,cna")]]))  # cut in a name
    found = read(run).document
    assert found["about"]["hosts"] == ["cna-01", "cna-02", "cna-03"]
    assert found["about"]["source"] == "not finished"


# --- tables of released versions


def test_a_run_of_a_released_version_shows_its_tables() -> None:
    found = read(RELEASED)
    assert found.document["about"]["racks"] == ["r1"]
    assert found.document["counts"][-1][:2] == [20.0, 3]
    assert "moves" in found.document["about"]["lacks"]
    assert found.chunk(0)


def in_a_german_spreadsheet(text: str) -> bytes:
    """Semicolons between columns, commas in numbers, and a mark of the encoding."""
    rows = [line.replace(".", ",") for line in text.replace(",", ";").splitlines()]
    return "\r\n".join(rows).encode("utf-8-sig")


@pytest.mark.parametrize(
    "save",
    [
        in_a_german_spreadsheet,
        lambda text: text.replace("\n", "\r").encode(),
        lambda text: text.replace(",", "\t").encode("utf-16"),
        lambda text: f"sep=,\n{text}\n\n".encode(),
    ],
)
def test_tables_from_a_spreadsheet_show_the_same(
    tmp_path: Path, save: Callable[[str], bytes]
) -> None:
    run = Path(shutil.copytree(RELEASED, tmp_path / "record"))
    for name in ("hosts", "vms"):
        (run / f"{name}.csv").write_bytes(save((run / f"{name}.csv").read_text()))
    assert read(run).document == read(RELEASED).document


@pytest.mark.parametrize("name", ["hosts", "vms"])
def test_what_a_missing_row_was_about_stays_as_it_was(name: str, tmp_path: Path) -> None:
    run = Path(shutil.copytree(RELEASED, tmp_path / "record"))
    rows = (run / f"{name}.csv").read_text().splitlines(keepends=True)
    (run / f"{name}.csv").write_text("".join(rows[:-5] + rows[-4:]))
    assert read(run).document["counts"] == read(RELEASED).document["counts"]


@pytest.mark.parametrize(
    ("before", "after", "reason"),
    [
        ("state", "Zustand", "hosts.csv: column 'state' is missing from the header"),
        ("0.5,cna-01", "00:05 Uhr,cna-01", "time_s must be a number, but one row has '00:05 Uhr'"),
    ],
)
def test_tables_that_make_no_sense_are_refused(
    tmp_path: Path, before: str, after: str, reason: str
) -> None:
    run = Path(shutil.copytree(RELEASED, tmp_path / "record"))
    text = (run / "hosts.csv").read_text()
    assert before in text
    (run / "hosts.csv").write_text(text.replace(before, after, 1))
    with pytest.raises(InvalidInput, match=reason):
        read(run)


# --- folders with many runs


def test_a_folder_of_many_runs_opens_with_the_first(recorded: Path, tmp_path: Path) -> None:
    for seed in (10, 2, 1):
        shutil.copytree(recorded, tmp_path / "out" / f"seed-{seed}")
    (tmp_path / "out" / "notes").mkdir()
    catalog = RunCatalog([tmp_path / "out"])
    assert catalog.shown == ["seed-1"]
    assert [each["key"] for each in catalog.list()] == ["seed-1", "seed-2", "seed-10"]
    assert {each["datacenter"] for each in catalog.list()} == {"small"}


def test_runs_of_one_name_have_keys_of_their_own(recorded: Path, tmp_path: Path) -> None:
    folders = [
        Path(shutil.copytree(recorded, tmp_path / each / "run")) for each in ("before", "after")
    ]
    assert RunCatalog(folders).shown == ["run", "after/run"]


def test_another_run_that_is_damaged_does_not_hide_the_first(run: Path) -> None:
    damaged = Path(shutil.copytree(run, run.parent / "worse"))
    cut(damaged / "picture.bin")
    catalog = RunCatalog([run])
    assert [each["key"] for each in catalog.list()] == ["run", "worse"]
    with pytest.raises(InvalidInput, match="damaged"):
        catalog.run("worse")
    assert "/runs.json" in routes(catalog)


# --- the command


@pytest.fixture(autouse=True)
def alone(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    monkeypatch.chdir(tmp_path)


@pytest.mark.parametrize(
    ("words", "reason"),
    [
        (["nowhere"], "there is no folder nowhere either"),
        (["./nowhere"], "nowhere: no such folder"),
        (["home"], "home: not a recorded run"),
        (["run/manifest.json"], "is a file"),
        (["run", "run", "run"], "one, or two"),
        (["run", "--force"], "--force: requires --to"),
        (["run", "--to", "run"], "run is a folder"),
        (["--to", "page.html"], "no datacenter is running"),
    ],
)
def test_the_command_refuses_what_it_cannot_show(
    fusion, run: Path, words: list[str], reason: str
) -> None:
    (run.parent / "home").mkdir()
    said = fusion("console", *words)
    assert (said.code, said.out) == (2, "")
    assert reason in " ".join(said.err.split())


def test_the_command_writes_one_file(fusion, run: Path) -> None:
    said = fusion("console", "run", "--to", "page.html", "--json")
    assert said.code == 0
    document = json.loads(said.out)
    assert document == {
        "file": "page.html",
        "bytes": Path("page.html").stat().st_size,
        "runs": ["run"],
    }
    assert fusion("console", "run", "--to", "page.html").code == 2  # nothing is overwritten
    assert fusion("console", "run", "--to", "page.html", "--force").code == 0
