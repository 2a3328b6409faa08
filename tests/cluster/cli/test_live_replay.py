"""``fusion replay`` of live datacenters that were shut down."""

from __future__ import annotations

import json
import re
import sqlite3
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest

from cluster.cli import main
from cluster.roles.vrm.tasks import store as vrm_store
from cluster.rpc.v1 import vrm_pb2
from cluster.simulated.runs.changes import AddedFault
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.availability.ha_world import disk_vm, stored
from tests.support.commands.cli_output import Fusion
from tests.support.commands.single_role import alone
from tests.support.worlds.live_course import PlayedCourse, asked, played


@pytest.fixture(scope="module")
def course() -> PlayedCourse:
    """Return 80 s of a datacenter with a migration and a crash."""
    order = vrm_pb2.MigrateVmOrder(vm="web-01", host="cna-02")
    crash = Fault(FaultKind.HOST_CRASH, 45.0, 15.0, ("cna-02",))
    datacenter = stored([disk_vm(f"web-{number:02d}", gib=1) for number in range(1, 5)])
    course = [asked(30.0, "Vrm/MigrateVm", order), AddedFault(crash)]
    return played(replace(datacenter, name="lab"), course, 80.0)


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    """Return an empty folder of live datacenters."""
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    return tmp_path


@pytest.fixture
def run(course: PlayedCourse, home: Path) -> Path:
    """Return the folder of a run that was shut down."""
    folder = home / "lab" / "run-20261223-120000-1"
    course.save(folder)
    return folder


def test_a_datacenter_can_be_repeated_after_its_end(run: Path, fusion: Fusion) -> None:
    said = fusion("replay", "lab")
    assert said.code == 0, said.err
    assert "lab: replayed 1m20s, with 1 request, 1 fault" in said.out
    assert "4 VMs ended up on the same hosts as in the live datacenter" in said.out
    assert fusion("replay", str(run), "--json").document["live"] == {
        "vms": 4,
        "elsewhere": [],
        "causes": [],
    }


def test_the_record_of_a_repetition_is_an_ordinary_one(
    run: Path, fusion: Fusion, tmp_path: Path
) -> None:
    out = tmp_path / "record"
    assert fusion("replay", str(run), "--out", str(out)).code == 0
    said = fusion("replay", str(out))
    assert (said.code, "identical" in said.out) == (0, True), said.err


def branch_without_crash(run: str, out: str) -> None:
    """Exit as the command does."""
    raise SystemExit(main.run(["replay", run, "--without", "host_crash cna-02", "--out", out]))


def test_a_branch_is_recorded_with_the_repetition(run: Path, tmp_path: Path) -> None:
    out = tmp_path / "b"
    alone(branch_without_crash, str(run), str(out))  # only a process without threads is copied
    assert (out / "unchanged" / "picture.json").is_file()
    assert '"shown": ["unchanged", "b"]' in (out / "run.html").read_text("utf-8")
    (branch,) = json.loads((out / "report.json").read_text("utf-8"))["branches"]
    assert branch["events"][0]["text"] == "fault host_crash on cna-02 begins"


def test_vms_that_ended_elsewhere_are_named_with_causes(run: Path, fusion: Fusion) -> None:
    with closing(sqlite3.connect(run / f"{vrm_store.NAME}.sqlite")) as store:
        store.execute("UPDATE vms SET host = 'cna-09' WHERE name = 'web-01'")
        store.execute("UPDATE tasks SET status = 'failed' WHERE kind = 'vm.migrate'")
        store.commit()
    said = fusion("replay", str(run))
    assert said.code == 0
    assert "1 of 4 VMs ended up on different hosts than in the live datacenter" in said.out
    sentence = (
        r"web-01: on cna-09 in the live run, on cna-0\d in the replay; "
        r"last task vm.failover at 5\d\.\d s"
    )
    assert re.search(sentence, said.out), said.out
    assert "MigrateVm web-01 at 30.0 s succeeded, unlike in the live datacenter" in said.out


def test_a_datacenter_without_a_log_is_refused(run: Path, fusion: Fusion) -> None:
    (run / "requests.sqlite").unlink()
    said = fusion("replay", str(run))
    assert said.code == 2
    assert "lab was launched by a version of fusion that did not log requests" in said.err


def test_a_datacenter_that_has_not_started_is_refused(run: Path, fusion: Fusion) -> None:
    with closing(sqlite3.connect(run / f"{vrm_store.NAME}.sqlite")) as store:
        store.execute("DELETE FROM meta")
        store.commit()
    said = fusion("replay", str(run))
    assert said.code == 2
    assert "the VRM of lab has not started, so there is nothing to replay" in said.err


def test_lost_requests_are_counted(run: Path, fusion: Fusion) -> None:
    with closing(sqlite3.connect(run / "requests.sqlite")) as store:
        store.execute("UPDATE requests SET number = 3")
        store.execute(
            "INSERT INTO requests VALUES (5, 40.0, '/fusion.v1.Vrm/StopVm', '', x'', x'')"
        )
        store.commit()
    said = fusion("replay", str(run))
    assert "1 request could not be logged" in said.out
    assert "requests before 30.0 s were deleted to save space" in said.out


def test_an_unknown_name_is_refused(home: Path, fusion: Fusion) -> None:
    said = fusion("replay", "nothing")
    assert said.code == 2
    assert "not a recorded run" in said.err
