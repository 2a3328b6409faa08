"""Real programs as users see and touch them: commands, library, console, metrics, collection."""

from __future__ import annotations

import json
import shlex
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any
from urllib.request import ProxyHandler, build_opener

import pytest

from cluster import CommandFailed, Datacenter, InvalidInput, NotFound, Refused, WaitTimeout
from cluster.api.worlds.console_page import write_history
from cluster.cli.main import run
from cluster.programs.permission import check_machine
from cluster.telemetry.observe.dashboards.real_programs import REAL_PROGRAMS
from tests.browser import browser
from tests.browser.browser import needs_chromium
from tests.cluster.api.test_pytest_plugin import run_pytest
from tests.support.commands.cli_output import CommandResult, Fusion
from tests.support.commands.library_rows import assert_typed
from tests.support.commands.terminal import TMUX, terminal
from tests.support.launches.live_launch import Launched, becomes, brought_up, eventually

pytestmark = [pytest.mark.live, pytest.mark.both_worlds]

FUSION = (sys.executable, "-c", "from cluster.cli.entry import main; main()")
GREETING = "\x1b[31m<b>hello</b>\x1b[0m \x1b]0;title\x07 \x9b"
SERVER = f"""
import os, socket
print({GREETING!r}, flush=True)
open("pid", "w").write(str(os.getpid()))
server = socket.create_server(("", 80))
while True:
    server.accept()[0].close()
"""
VM = {"vcpus": 1, "mhz": 1000, "memory": "256MiB", "boot": "100ms", "shutdown": "500ms"}
PROGRAM = {
    "run": [sys.executable, "secret-server.py"],
    "files": {"secret-server.py": SERVER},
    "environment": {"ROLE": "of the file", "PYTHONUTF8": "1"},
    "ready": {"tcp": 80},
    "restart": "never",
}
FILE = {
    "datacenter": "views",
    "heartbeat": {"interval": "500ms", "misses": 40},
    "storage": {"lease": "30s"},
    "hosts_per_process": 2,
    "hosts": [{"name": "cna-{}", "count": 2, "cores": 8, "mhz": 2400, "memory": "16GiB"}],
    "vms": [{"name": "web-{}", "count": 2, **VM, "program": PROGRAM}, {"name": "model", **VM}],
    "probes": [{"name": "port", "every": "200ms", "timeout": "5s", "tcp": "web-1:80"}],
}
#: Says that it runs, and waits.
WAITS = ("sh", "-c", "echo here; exec sleep 600")


@pytest.fixture(scope="module")
def up(tmp_path_factory: pytest.TempPathFactory, launch_world: str) -> Iterator[Launched]:
    try:
        check_machine()
    except Refused as reason:
        pytest.skip(str(reason))
    folder = tmp_path_factory.mktemp("views")
    (folder / "views.yaml").write_text(json.dumps(FILE), encoding="utf-8")
    with (
        brought_up(folder, str(folder / "views.yaml"), "--run-programs") as launched,
        pytest.MonkeyPatch.context() as patch,
    ):
        patch.setenv("FUSION_HOME", str(launched.home))
        yield launched


@pytest.fixture
def dc(up: Launched) -> Iterator[Datacenter]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("FUSION_HOME", str(up.home))
        with Datacenter.connect() as connected:
            connected.programs.wait_until_ready()
            connected.wait_until(lambda: connected.probes["port"].state == "answering")
            yield connected


@pytest.fixture
def fusion(capsys: pytest.CaptureFixture[str]) -> Fusion:
    return lambda *words: CommandResult(run(words), *capsys.readouterr())


def started(*words: str) -> subprocess.Popen[str]:
    pipes: dict[str, Any] = dict.fromkeys(("stdin", "stdout", "stderr"), subprocess.PIPE)
    return subprocess.Popen([*FUSION, *words], text=True, **pipes)


def waiting_in(vm: str) -> subprocess.Popen[str]:
    process = started("vm", "exec", vm, "--", *WAITS)
    assert process.stdout is not None
    assert process.stdout.readline() == "here\n"
    return process


def sleeps(dc: Datacenter, vm: str) -> bool:
    return "sleep" in dc.vms[vm].exec(["sh", "-c", "cat /proc/[0-9]*/comm"]).stdout


def test_a_command_has_the_streams_folder_and_variables_of_its_caller(
    dc: Datacenter, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(tmp_path)
    monkeypatch.setenv("ROLE", "of the caller")
    script = 'cat; uname -n; pwd; echo "$ROLE" "$1" >&2; exit 7'
    with started("exec", "--", "sh", "-c", script, "sh", "--json") as process:
        assert process.communicate("in\n") == (
            f"in\nclients\n{tmp_path}\n",
            "of the caller --json\n",
        )
    assert process.returncode == 7
    inside = dc.vms["web-1"].exec(["sh", "-c", script, "sh", "$HOME"], input=b"in\n")
    assert inside.stdout == "in\nweb-1\n/vm-data\n"
    assert (inside.exit_code, inside.stderr) == (7, "of the file $HOME\n")
    given = dc.vms["web-1"].exec(["sh", "-c", "echo $ROLE; pwd"], env={"ROLE": "x"}, cwd=".")
    assert given.stdout == f"x\n{tmp_path}\n"
    assert dc.exec(["cat"], input="x" * 3_000_000).stdout == "x" * 3_000_000


def test_refusals_name_their_cause(dc: Datacenter, fusion: Fusion) -> None:
    for words, code, sentence in (
        ("vm exec model -- true", 2, "VM 'model' not found among those with a program"),
        ("exec -- absent --json", 127, "'absent' cannot start in clients: No such file"),
        ("exec ls -l", 2, "put -- before a command that has its own options"),
        ("vm logs ../events", 2, "VM '../events' not found among those with a program"),
    ):
        said = fusion(*words.split())
        assert (said.code, said.out) == (code, "")
        assert sentence in said.err
    with pytest.raises(Refused, match="VM model has no program"):
        dc.vms["model"].exec(["true"])
    with pytest.raises(NotFound, match="cannot start in web-1"):
        dc.vms["web-1"].exec(["absent"])
    with pytest.raises(CommandFailed, match="'sh' exited with code 3; last output: why"):
        dc.exec(["sh", "-c", "echo why >&2; exit 3"], check=True)
    wrong: Any
    for wrong in ("ls -l", [], ["ls", 1], ["a\0"]):
        with pytest.raises(InvalidInput, match="command: "):
            dc.exec(wrong)
    with pytest.raises(WaitTimeout, match="was killed after"):
        dc.vms["web-2"].exec(WAITS, timeout="300ms")
    becomes(lambda: sleeps(dc, "web-2"), False)


def test_a_command_gets_signals_and_ends_with_its_caller(dc: Datacenter) -> None:
    for number, code in ((signal.SIGTERM, 143), (signal.SIGKILL, -signal.SIGKILL)):
        with waiting_in("web-2") as process:
            process.send_signal(number)
            assert (process.communicate(), process.returncode) == (("", ""), code)
        becomes(lambda: sleeps(dc, "web-2"), False)


def test_a_command_pauses_and_dies_with_its_vm(dc: Datacenter, fusion: Fusion) -> None:
    vm, program = dc.vms["web-2"], dc.programs["web-2"]
    with waiting_in(vm.id) as given_up, waiting_in("web-2") as killed:
        vm.pause()
        dc.wait_until(lambda: program.state == "paused")
        with pytest.raises(Refused, match="VM web-2 is paused"):
            vm.exec(["true"])
        dc.programs.wait_until_ready()  # it is not expected to be ready
        given_up.terminate()
        assert "because its VM is paused" in given_up.communicate()[1]
        vm.stop("force")
        assert "the command was killed with VM web-2" in killed.communicate()[1]
        assert (given_up.returncode, killed.returncode) == (143, 137)
    assert "VM web-2 is off" in fusion("vm", "exec", "web-2", "true").err
    vm.start()
    program.wait_until_ready()


@TMUX
def test_a_shell_has_a_terminal_with_its_size_and_ctrl_c(dc: Datacenter, tmp_path: Path) -> None:
    with terminal(tmp_path, width=90, height=40) as shell:
        shell.type(f"{shlex.join(FUSION)} vm exec web-2 -- env 'PS1=vm> ' sh; echo code $?")
        shell.until(lambda screen: "\nvm>" in screen)
        shell.type("stty size; sleep 600", prompt="vm>")
        shell.until(lambda screen: "40 90" in screen)
        eventually("it sleeps", lambda: sleeps(dc, "web-2"))
        shell.press("C-c")
        becomes(lambda: sleeps(dc, "web-2"), False)
        shell.type("exit 5", prompt="vm>")
        shell.until(lambda screen: "code 5" in screen)
        shell.type("stty -a | grep -o ' icanon'")
        shell.until(lambda screen: "\n icanon" in screen)


def test_logs_cannot_control_a_terminal_and_are_followed(dc: Datacenter, fusion: Fusion) -> None:
    vm = dc.vms["web-2"]
    assert vm.logs(last=1)[0].text == GREETING
    document = fusion("vm", "logs", "web-2", "--json").out
    assert document.isascii()
    assert json.loads(document) == {"vm": "web-2", "lines": vm.logs().to_dicts()}
    with started("vm", "logs", "web-2", "--follow", "--last", "1") as following:
        assert following.stdout is not None
        shown = "  <b>hello</b> \\x1b]0;title\\x07 \\x9b\n"
        assert following.stdout.readline().endswith(shown)
        vm.reboot("force")
        assert following.stdout.readline().endswith(shown)
        following.terminate()


def test_status_and_metrics_have_programs_and_probes(
    up: Launched, dc: Datacenter, fusion: Fusion
) -> None:
    status, web = dc.status(), dc.vms["web-1"]
    assert_typed([*status.programs, *status.probes])
    assert [(it.vm, it.ready) for it in status.programs] == [("web-1", True), ("web-2", True)]
    assert (web.program, dc.vms["model"].program) == (dc.programs["web-1"], None)
    assert up.told("vm", "show", "web-1")["program"] == dc.programs["web-1"].to_dict()
    assert web.show().program == status.programs[0]
    assert [row["state"] for row in up.told("probe", "list")["probes"]] == ["answering"]
    assert "ready; 1 start" in fusion("vm", "show", "web-1").out
    with build_opener(ProxyHandler({})).open(up.state.metrics_urls["launcher"]) as answer:
        page = answer.read().decode()
    assert 'fusion_probe_up{datacenter="views",probe="port"} 1' in page
    for query in (query for panel in REAL_PROGRAMS.panels for query in panel.queries):
        assert f"\nfusion_{query.expression.partition('fusion_')[2].partition('{')[0]}{{" in page


@needs_chromium
def test_all_views_show_a_program_that_has_ended(
    up: Launched, dc: Datacenter, fusion: Fusion, tmp_path: Path
) -> None:
    vm = dc.vms["web-1"]
    with browser.begun(tmp_path) as page:
        page.open(up.state.console_url)
        page.shows("All 2 programs are ready")
        vm.exec(["sh", "-c", "kill -9 $(cat pid)"], check=True)
        for text in (
            "Probe port is failing",
            "The program on web-1 has exited",
            "connection refused",
        ):
            page.shows(text)
        page.click_on(".programs button")
        page.shows("last exited with signal 9", ".program")
        page.shows("<b>hello</b> \\x1b]0;title", ".log")
        said = " ".join(fusion("status").out.split())
        assert "health: outage Probe port is failing The program on web-1 has exited" in said
        assert "web-1 ended 1 SIGKILL" in said
        with pytest.raises(WaitTimeout, match=r"web-1\.program\.state was ended"):
            dc.programs.wait_until_ready(timeout="200ms")
        vm.reboot("force")
        page.shows("All 2 programs are ready")
        page.lacks("Probe port is failing")
        assert page.messages() == []
    (record := tmp_path / "record").mkdir()
    write_history(up.state, record)
    kept = b"".join(file.read_bytes() for file in record.iterdir())
    assert (b"hello" in kept, b"secret-server" in kept) == (True, False)


def test_a_collection_has_their_events_without_commands_and_output(
    up: Launched, tmp_path: Path
) -> None:
    folder = Path(up.told("collect", "--out", str(tmp_path / "all"))["folder"])
    assert '"kind": "started", "vm": "web-1"' in (folder / "logs/programs.jsonl").read_text()
    assert "real program logs" in (folder / "missing.md").read_text()
    everything = b"".join(file.read_bytes() for file in folder.rglob("*") if file.is_file())
    assert b"secret-server" not in everything
    assert b"<b>hello" not in everything


@pytest.mark.processes  # it has a datacenter of its own, so one world is enough
def test_the_example_passes(up: Launched, tmp_path: Path) -> None:
    example = Path(__file__).parents[2] / "examples/library/test_counter.py"
    assert "1 passed" in run_pytest(tmp_path, shutil.copy(example, tmp_path))
