"""Commands replace only their own unchanged files, and write no secrets to them."""

from __future__ import annotations

import json
import shutil
import stat
import tarfile
from collections.abc import Iterator
from importlib.resources import files
from pathlib import Path

import pytest

from cluster.files import output_checksums
from tests.support.commands.cli_output import CommandResult, run_command
from tests.support.commands.writing_commands import CREATING, REPLACING, SECRET, workspace, written
from tests.support.programs.witnesses import skip_without_namespaces

pytestmark = pytest.mark.live

#: Options and argument positions whose files are only read.
INPUTS = {
    *("--datasets", "--rules", "--policy", "--tariff", "--into", "--waves", "--compare"),
    *("--table", "--replication", "--loads", "--run", "--state"),
    *("console 1", "observe show 1", "observe write 2", "sim 1", "study 1", "replay 1", "up 1"),
    *("vm import 1", "vm exec 2", "exec 1", "validate 1", "import 1"),
    *("chaos run 1", "chaos survey 1", "chaos compare 1", "chaos random 1"),
}
LINES = [line for lines in REPLACING.values() for line in lines]
MINE = b"mine\n"


@pytest.fixture(scope="module")
def launched(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    with workspace(tmp_path_factory.mktemp("work")):
        yield


@pytest.fixture
def out(launched: None) -> Path:
    shutil.rmtree("out", ignore_errors=True)
    Path("out").mkdir()
    return Path("out")


def fusion(line: str, code: int = 0) -> CommandResult:
    Path("random-1.yaml").unlink(missing_ok=True)
    done = run_command(*line.split())
    assert done.code == code, done.err
    return done


def assert_no_secrets(done: CommandResult) -> None:
    assert SECRET not in done.out
    for file in written():
        if file.suffix == ".gz":
            with tarfile.open(file) as archive:
                archive.extractall("out/unpacked", filter="data")
    assert [file for file in written() if SECRET.encode() in file.read_bytes()] == []


def forget_checksums() -> None:
    for folder in list(Path("out").rglob(output_checksums.FOLDER)):
        shutil.rmtree(folder)


def test_every_path_of_every_command_is_an_input_or_is_tested() -> None:
    table = json.loads(files("cluster.cli.completion").joinpath("commands.json").read_bytes())
    found = {"--install-completion"}
    for command, entry in table["commands"].items():
        parameters = [*enumerate(entry["arguments"], 1)]
        parameters += [(option["names"][0], option) for option in entry["options"]]
        for name, parameter in parameters:
            if {"<files>", "<folders>"} & {*parameter.get("values", ())} and name not in INPUTS:
                found.add(f"{command.removeprefix('fusion ')} {name}")
    assert found - INPUTS == {*REPLACING, *CREATING}


@pytest.mark.parametrize("line", LINES)
def test_a_command_replaces_only_its_own_unchanged_files(
    out: Path, tmp_path: Path, line: str
) -> None:
    assert_no_secrets(fusion(line))
    ours = written()
    assert "copy" not in fusion(line).err
    assert written() == ours != []
    shutil.copytree(out, tmp_path, dirs_exist_ok=True)
    for file in ours:
        content = file.read_bytes() + MINE
        file.write_bytes(content)
        assert f"{file} because it has changed" in fusion(line, code=2).err
        assert file.read_bytes() == content
        shutil.copytree(tmp_path, out, dirs_exist_ok=True)  # a refusal removes the old verdict
    for file in ours:
        shutil.rmtree(out)
        file.parent.mkdir(parents=True)
        file.write_bytes(MINE)
        assert f"{file} because it wasn't written by" in fusion(line, code=2).err
        assert {each: each.read_bytes() for each in written()} == {file: MINE}


@pytest.mark.parametrize("was_killed", [False, True])
@pytest.mark.parametrize("line", LINES)
def test_files_of_a_version_without_checksums_are_copied_once(
    out: Path, line: str, was_killed: bool
) -> None:
    fusion(line)
    forget_checksums()
    for file in written():
        if was_killed and file.stem in ("report", "survey"):
            file.unlink()
        else:
            file.write_bytes(file.read_bytes() + b"\n")
    before = {Path(f"{file}.bak"): file.read_bytes() for file in written()}
    assert ("kept a copy" in fusion(line).err) == bool(before)
    assert "kept a copy" not in fusion(line).err
    assert {file: file.read_bytes() for file in out.rglob("*.bak*")} == before


@pytest.mark.parametrize("line", CREATING.values())
def test_other_commands_replace_nothing(out: Path, line: str) -> None:
    done = fusion(line)
    ours = written()
    if line != CREATING["state export 1"]:
        assert_no_secrets(done)
    edited = {file: file.read_bytes() + MINE for file in ours}
    for contents in (edited, dict.fromkeys(ours, MINE)):
        for file, content in contents.items():
            file.write_bytes(content)
        fusion(line, code=2)
        assert {file: file.read_bytes() for file in ours} == contents != {}


def test_the_demo_refuses_before_it_launches(out: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    fusion("chaos run a.yaml --report out/demo-report")
    monkeypatch.chdir(out)
    Path("demo-report/run.html").write_bytes(MINE)
    assert "run.html because it has changed" in fusion("demo", code=2).err
    shutil.rmtree("demo-report")
    Path("demo-report").mkdir()
    Path("demo-report/report.html").write_bytes(MINE)
    assert "report.html because it wasn't written" in fusion("demo", code=2).err


def test_a_survey_removes_only_its_own_surplus_findings(out: Path) -> None:
    line = REPLACING["chaos survey --report"][0]
    fusion(line)
    ours, surplus = written(), out / "finding-7.yaml"
    shutil.copy(out / "finding-1.yaml", surplus)
    assert str(surplus) in fusion(line, code=2).err
    output_checksums.list_of(surplus).write_text(output_checksums.of_file(surplus))
    fusion(line)
    assert written() == ours


def test_the_copy_of_an_old_report_has_no_webhooks_and_the_report_replays(out: Path) -> None:
    from cluster.tools.chaos.simulated.repetition import read_repetition

    line, file = "chaos run a.yaml --report out", out / "repetition.json"
    fusion(line)
    forget_checksums()
    tree = json.loads(file.read_bytes())
    tree["configuration"]["alarms"]["webhooks"] = [f"http://[::1]/{SECRET}"] * 2
    file.write_text(json.dumps(tree))
    old = read_repetition(out)
    assert_no_secrets(fusion(line))
    new = read_repetition(out)
    assert old.run([], lambda: False) == new.run([], lambda: False) == new.digest


def test_a_record_without_secrets_replays(out: Path) -> None:
    assert fusion("replay record --json").document["the_same"]
    assert_no_secrets(fusion("replay lab --out out --json"))


@pytest.mark.parametrize("options", ["", "--force"])
def test_an_export_keeps_its_secrets_and_is_private(out: Path, options: str) -> None:
    file = out / "now.json"
    if options:
        file.write_bytes(MINE)
    fusion(f"state export {file} {options}")
    assert SECRET in file.read_text()
    assert stat.S_IMODE(file.stat().st_mode) == 0o600


def with_programs() -> None:
    """Write a datacenter and an experiment with a secret in each key of programs."""
    tree, true = json.loads(Path("lab.yaml").read_bytes()), ["true", SECRET]
    tree["datacenter"] = "real"
    tree["vms"][0]["program"] = {
        "run": ["sh", "-c", "exec sleep 600", SECRET],
        "ready": {"run": true},
        "environment": {"KEY": SECRET},
        "files": {"key": SECRET},
    }
    tree["probes"] = [
        {"name": "command", "run": true},
        {"name": "page", "http": f"http://me:{SECRET}@app:8080/{SECRET}"},
    ]
    Path("real.yaml").write_text(json.dumps(tree))
    more = {"datacenter": "real.yaml", "checks": [{"name": "done", "run": true}]}
    Path("c.yaml").write_text(json.dumps(json.loads(Path("a.yaml").read_bytes()) | more))


@pytest.mark.parametrize(
    ("line", "code"),
    [
        ("chaos run c.yaml a.yaml --report out --junit out/j.xml", 2),
        ("chaos run c.yaml --junit out/j.xml", 2),
        ("chaos run c.yaml --run-programs --report out --junit out/j.xml", 0),
        ("chaos survey real.yaml --quick --jobs 1 --report out", 0),
        ("study lab.yaml --into real.yaml --report out", 0),
        ("sim real.yaml --for 5s --out out", 0),
        ("validate real.yaml c.yaml --junit out/j.xml", 0),
    ],
)
def test_secrets_of_programs_reach_no_output(out: Path, line: str, code: int) -> None:
    skip_without_namespaces()
    with_programs()
    assert_no_secrets(fusion(f"{line} --json", code))


def test_secrets_of_a_second_site_reach_no_record(out: Path) -> None:
    tree = json.loads(Path("lab.yaml").read_bytes())
    Path("far.yaml").write_text(json.dumps(tree | {"datacenter": "far", "vms": []}))
    Path("near.yaml").write_text(json.dumps(tree | {"second_site": {"file": "far.yaml"}}))
    assert_no_secrets(fusion("sim near.yaml --for 5s --out out --json"))


@pytest.mark.parametrize(
    "keys",
    [
        {"alarms": {"webhooks": [f"hooks.example/{SECRET}"]}},
        {"alarms": {"webhooks": [f"https://hooks.example:0/{SECRET}"]}},
        {"alarms": {"syslog": [f"udp://me:{SECRET}@logs.example"]}},
        {"alarms": f"https://hooks.example/{SECRET}"},
        {"alarms": {"webhooks": [{"url": f"https://hooks.example/{SECRET}"}]}},
        {"alarms": {"webhook": f"https://hooks.example/{SECRET}"}},
        {"probes": [{"name": "page", "http": f"https://me:{SECRET}@app/"}]},
    ],
)
def test_errors_quote_no_secret(out: Path, keys: dict[str, object]) -> None:
    Path("bad.yaml").write_text(json.dumps(json.loads(Path("lab.yaml").read_bytes()) | keys))
    assert_no_secrets(fusion("validate bad.yaml --junit out/j.xml --json", code=2))
