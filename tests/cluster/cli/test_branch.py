"""``fusion replay`` with changes: what branches print, write and refuse, and how they end."""

from __future__ import annotations

import json
import shutil
from contextlib import redirect_stderr, redirect_stdout
from functools import partial
from io import StringIO
from pathlib import Path

import pytest

from cluster.cli.main import run
from cluster.simulated.invariants import Watch
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.runs import run as running
from fusion.vms.states import VmState
from tests.released.interfaces import DATA
from tests.support.commands.cli_output import CommandResult, Fusion
from tests.support.commands.single_role import alone

#: Run of 20 s that a released version has recorded: three hosts, and three VMs with clients.
RECORD = str(DATA / "record")


def command(*arguments: str) -> CommandResult:
    """Run a command in this process, which has no other threads."""
    with redirect_stdout(StringIO()) as out, redirect_stderr(StringIO()) as err:
        code = run(arguments)
    return CommandResult(code, out.getvalue(), err.getvalue())


def check_several(folder: Path) -> None:
    changes = ("--then", "stop web-01", "--then", "pause web-02; host_crash cna-03 for 2s")
    said = command("replay", RECORD, "--until", "8s", *changes, "--json", "--out", f"{folder}/out")
    assert said.code == 0, said.err
    assert "a different digest from the recorded run" in said.err
    document = said.document
    assert document["the_same"] is False
    stopped, paused = document["branches"]
    assert (stopped["name"], stopped["began_s"]) == ("stop web-01", 8.0)
    assert {vm["name"]: vm["branch"]["state"] for vm in stopped["vms"]} == {"web-01": "stopped"}
    assert [each["at_s"] for each in paused["changes"]] == [8.0, 8.0]
    assert json.loads((folder / "out" / "report.json").read_text()) == document
    for number, branch in enumerate((stopped, paused), start=1):
        again = command("replay", f"{folder}/out/{number}", "--json")
        assert (again.code, again.document["digest"]) == (0, branch["outcome"]["digest"])
    of_a_branch = command("replay", f"{folder}/out/1", "--until", "15s", "--then", "start web-01")
    assert of_a_branch.code == 0, of_a_branch.err
    assert "digest" not in of_a_branch.err
    assert "1 VM in a different state at the end: web-01 (stopped → " in of_a_branch.out


def test_several_branches_are_compared_and_recorded(tmp_path: Path) -> None:
    alone(check_several, tmp_path)


class NothingStops(Invariant):
    """Claims what a change breaks."""

    name = "no VM stops"

    def check(self, scene: Scene, report: Report) -> None:
        vms = scene.facts.vms() if scene.facts is not None else ()
        if scene.now_s > 8.0 and any(vm.state is VmState.STOPPED for vm in vms):
            report("vm", text="a VM is stopped")


def check_codes() -> None:
    refused = command("replay", RECORD, "--until", "8s", "--then", "resume web-01")
    assert refused.code == 1
    assert "ResumeVm web-01 was refused: " in refused.out
    running.Watch = partial(Watch, invariants=(NothingStops,))  # type: ignore[misc,assignment]
    violated = command("replay", RECORD, "--until", "8s", "--then", "stop web-01 force")
    assert violated.code == 1
    assert "invariant 'no VM stops' was violated: a VM is stopped" in violated.out
    unaffected = command("replay", RECORD, "--until", "8s", "--then", "pause web-01")
    assert unaffected.code == 0


def test_problems_of_a_branch_are_its_result() -> None:
    alone(check_codes)


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (
            "--until 55s",
            "specify a change, such as --then 'migrate db-01' or --without 'host_crash cna-03'",
        ),
        ("--out x", "specify a change"),
        (
            "--then|stop web-01",
            "--until: specify when the branch starts, for example --until 55s",
        ),
        (
            "--until 20s --then|stop web-01",
            "--until: the recorded run ends at 20s; choose",
        ),
        ("--until soon --then|stop web-01", "--until: 'soon' is not a duration"),
        ("--until 5s --then|stop web-1", "VM 'web-1' not found; did you mean web-01?"),
        ("--until 5s --then|", "a branch needs a change"),
        ("--without|host_crash cna-01", "fault 'host_crash on cna-01' not found in this run"),
    ],
)
def test_mistakes_are_refused_at_once(
    fusion: Fusion, tmp_path: Path, arguments: str, sentence: str
) -> None:
    first, *rest = arguments.split("|")
    words = [*first.split(), *rest]
    said = fusion("replay", RECORD, *words)
    assert said.code == 2
    assert sentence in " ".join(said.err.split())


def test_a_folder_with_files_is_left_alone(fusion: Fusion, tmp_path: Path) -> None:
    shutil.copy(DATA / "small.yaml", tmp_path)
    change = ("--until", "5s", "--then", "stop web-01")
    said = fusion("replay", RECORD, *change, "--out", str(tmp_path))
    assert said.code == 2
    assert "not empty, and won't be overwritten" in said.err
