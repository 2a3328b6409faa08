"""``up`` and ``down`` with a launcher that needs no Ray.

The launcher is always a process of its own; the command is one where signals, pipes, a terminal or
its own end matter.
"""

from __future__ import annotations

import asyncio
import json
import os
import pty
import re
import select
import signal
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from functools import partial
from pathlib import Path

import pytest

from cluster.api.worlds import launcher_process
from cluster.api.worlds.launcher_process import LauncherProcess
from cluster.live.run import processes, run_state
from cluster.live.run.run_state import RecordedProcess, RunState
from fusion.errors import Refused
from tests.support.commands.cli_output import Fusion

COMMAND = (sys.executable, "-m", "tests.support.commands.cli_main")
PATIENCE_S = 60.0

Launch = Callable[[str], None]


@pytest.fixture
def home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Path:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    # Launchers do not import from the current folder, which has the one of these tests.
    monkeypatch.setenv("PYTHONPATH", str(Path(__file__).parents[3]))
    for variable in ("FUSION_DATASETS", "FUSION_DEBUG", "COLUMNS", "LINES"):
        monkeypatch.delenv(variable, raising=False)
    return tmp_path


@pytest.fixture
def launch(home: Path, monkeypatch: pytest.MonkeyPatch) -> Launch:
    """Give a function that says how launches go from now on."""
    monkeypatch.setattr(launcher_process, "LAUNCHER", "tests.support.commands.cli_launcher")
    return partial(monkeypatch.setenv, "CLI_LAUNCH")


def started(*arguments: str, launch: str = "up") -> subprocess.Popen[str]:
    return subprocess.Popen(
        [*COMMAND, *arguments],
        env={**os.environ, "CLI_LAUNCH": launch},
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
        text=True,
    )


def test_a_package_cluster_in_the_current_folder_is_not_imported(
    home: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    (home / "cluster").mkdir()
    (home / "cluster" / "__init__.py").write_text("raise ImportError('the wrong package')")
    monkeypatch.chdir(home)

    async def launch() -> None:
        async for _ in LauncherProcess(["missing.yaml"], detached=True).progress():
            pass

    with pytest.raises(Refused, match=r"missing\.yaml"):
        asyncio.run(launch())


def test_detached_it_outlives_a_reader_that_left_until_down_which_leaves_nothing(
    home: Path, fusion: Fusion
) -> None:
    with started("up", "--detach") as command:
        assert command.stdout is not None
        command.stdout.close()
        assert command.wait(PATIENCE_S) == 0
    launcher = run_state.find("demo").launcher
    try:
        assert processes.alive(launcher)
        said = fusion("status", "--json")
        assert (said.code, said.document["datacenter"]) == (0, "demo")
        said = fusion("down", "--json")
        assert (said.code, said.document["datacenter"]) == (0, "demo")
        assert not processes.alive(launcher)
        assert run_state.running() == []
    finally:
        processes.stop(launcher, 5.0)


def test_detached_as_json_is_one_document(launch: Launch, fusion: Fusion) -> None:
    said = fusion("up", "--detach", "--json")
    try:
        assert said.document["discovery_url"] == "http://127.0.0.1:17001/discovery"
        assert said.document["prometheus_yml"].endswith("/run-1/prometheus.yml")
        assert "hosts 2/2" in said.err
    finally:
        processes.stop(run_state.find("demo").launcher, 5.0)


@pytest.mark.parametrize(("words", "has_hint"), [((), True), (("demo",), False)])
def test_only_a_launch_without_a_file_points_to_the_tour(launch, fusion, words, has_hint):
    said = fusion("up", *words, "--detach")
    try:
        assert "  metrics      http://127.0.0.1:17001/metrics\n" in said.out
        assert ("'fusion up tour'" in said.out.splitlines()[-1]) == has_hint
    finally:
        processes.stop(run_state.find("demo").launcher, 5.0)


def test_down_with_nothing_running(home: Path, fusion: Fusion) -> None:
    said = fusion("down")
    assert said.code == 2
    assert said.err == "error: no datacenter is running; launch one with 'fusion up'\n"


@pytest.mark.parametrize("arguments", [(), ("demo",), ("-d", "demo")])
def test_scripts_shut_down_what_may_not_run(
    home: Path, fusion: Fusion, arguments: tuple[str, ...]
) -> None:
    said = fusion("down", *arguments, "--if-running")
    assert (said.code, said.out) == (0, "")
    assert "running" in said.err
    assert fusion("down", *arguments, "--if-running", "--json").document["took_s"] == 0
    gone = RecordedProcess(pid=2**22 - 1, started="1", what="launcher")
    RunState("demo", str(home), gone, "up").save()
    assert fusion("down", *arguments, "--if-running").code == 0
    assert run_state.running() == []


def test_what_a_killed_launcher_left_is_reported_and_removed(home: Path, fusion: Fusion) -> None:
    gone = RecordedProcess(pid=2**22 - 1, started="1", what="launcher")
    child = subprocess.Popen([sys.executable, "-c", "import time; time.sleep(60)"])
    try:
        left = processes.identify(child.pid, "cna-01")
        RunState("demo", str(home), gone, "up", processes=(left,)).save()
        said = fusion("status")
        assert said.code == 2
        assert "was killed" in said.err
        assert "fusion down" in said.err
        assert fusion("down", "demo").code == 0
        assert child.wait(PATIENCE_S) != 0
        assert run_state.running() == []
    finally:
        child.kill()
        child.wait()


def test_options_reach_the_launcher(home: Path, launch: Launch, fusion: Fusion) -> None:
    launch("refused")
    options = ("--speed", "2.5", "--ray-address", "h:1", "--datasets", "d", "--observe", "--api")
    assert fusion("up", "x.yaml", *options).code == 2
    arguments = json.loads((home / "arguments.json").read_text())
    assert arguments == ["x.yaml", *options]


def test_the_login_of_the_rest_interface_is_printed(
    launch: Launch, fusion: Fusion, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FUSION_API_PASSWORD", "Secret@123")
    launch("hostless")
    said = fusion("up", "--detach", "--api").out
    assert fusion("down", "demo").code == 0
    assert re.search(
        r"REST API +https://127\.0\.0\.1:7443\n +user +admin\n +password +Secret@123", said
    )


def test_a_refused_launch_exits_2_with_every_sentence(launch: Launch, fusion: Fusion) -> None:
    launch("refused")
    said = fusion("up", "--json")
    assert said.code == 2
    assert said.err == "error: hosts[0].memory: no\nerror: vms: no\n"
    assert said.document["error"]["kind"] == "refused"


def test_a_launch_that_breaks_exits_1(launch: Launch, fusion: Fusion) -> None:
    launch("broken")
    said = fusion("up")
    assert said.code == 1
    assert said.err.endswith("error: host cna-02 failed to start\n")


def test_a_launcher_that_dies_is_quoted(launch: Launch, fusion: Fusion) -> None:
    launch("dies")
    said = fusion("up")
    assert said.code == 1
    assert "exit code 7" in said.err
    assert "OSError: something unheard of" in said.err
    assert "Traceback" not in said.err


def test_vms_that_found_no_place_are_told_of(launch: Launch, fusion: Fusion) -> None:
    launch("short")
    said = fusion("up", "--detach")
    processes.stop(run_state.find("demo").launcher, 5.0)
    assert said.code == 0
    assert "warning: VMs of web: no host fits one of them\n" in said.err


def until_recorded() -> RunState:
    deadline = time.monotonic() + PATIENCE_S
    while time.monotonic() < deadline:
        if found := run_state.running():
            return found[0]
        time.sleep(0.02)
    raise AssertionError("no launch was recorded")


def test_a_signal_in_mid_launch_shuts_down(home: Path) -> None:
    with started("up", launch="hangs") as command:
        run = until_recorded()
        command.send_signal(signal.SIGTERM)
        _, err = command.communicate(timeout=PATIENCE_S)
    assert command.returncode == 130
    assert "all processes stopped" in err
    assert not processes.alive(run.launcher)
    assert run_state.running() == []


@pytest.mark.parametrize(("json_wanted", "number"), [(False, signal.SIGINT), (True, signal.SIGHUP)])
def test_without_a_terminal_it_waits_until_the_signal(
    home: Path, json_wanted: bool, number: signal.Signals
) -> None:
    with started("up", *(["--json"] if json_wanted else [])) as command:
        assert command.stdout is not None
        said = command.stdout.readline()
        while json_wanted and not said.endswith("}\n"):
            said += command.stdout.readline()
        run = run_state.find("demo")
        command.send_signal(number)
        said += command.communicate(timeout=PATIENCE_S)[0]
    assert command.returncode == 0
    assert not processes.alive(run.launcher)
    if json_wanted:
        assert json.loads(said)["datacenter"] == "demo"
    else:
        assert said.startswith("demo is up after ")


def test_what_a_killed_launcher_wrote_before_is_not_taken_for_the_reason(
    launch: Launch, fusion: Fusion
) -> None:
    launch("shot")
    said = fusion("up")
    assert said.code == 1
    assert said.err.splitlines() == [
        "error: the launcher exited (killed by signal 9) before the datacenter was up"
    ]


def test_a_launcher_that_is_killed_later_fails_the_command(launch: Launch, fusion: Fusion) -> None:
    launch("killed")
    said = fusion("up")
    assert said.code == 1
    assert "killed by signal 9" in said.err
    assert run_state.running() == []


def test_after_its_document_a_failure_adds_no_second_one(launch: Launch, fusion: Fusion) -> None:
    launch("killed")
    said = fusion("up", "--json")
    assert said.code == 1
    assert said.document["datacenter"] == "demo"
    assert "killed by signal 9" in said.err


def test_shut_down_from_elsewhere_is_no_failure(home: Path, fusion: Fusion) -> None:
    with started("up") as command:
        assert command.stdout is not None
        command.stdout.readline()
        assert fusion("down").code == 0
        _, err = command.communicate(timeout=PATIENCE_S)
    assert command.returncode == 0
    assert "demo was shut down by another command" in err


def test_the_live_view_on_a_terminal_until_ctrl_c(home: Path) -> None:
    command, terminal = pty.fork()
    if command == 0:  # the child
        os.environ.update(TERM="xterm-256color", COLUMNS="80", LINES="24")
        os.execv(sys.executable, [*COMMAND, "up"])
    shown = read_until(terminal, "cna-02")
    assert "Ctrl-C shuts the datacenter down" in read_until(terminal, "Ctrl-C", shown)
    run = run_state.find("demo")
    os.write(terminal, b"\x03")
    said = read_until(terminal, "all processes stopped")
    assert "\x1b[?1049l" in said  # the screen was given back first
    ended = os.waitpid(command, 0)[1]
    os.close(terminal)  # not earlier: it would be the end of a command that is about to end
    assert os.waitstatus_to_exitcode(ended) == 0
    assert not processes.alive(run.launcher)


def test_a_running_datacenter_can_be_watched(launch: Launch, fusion: Fusion) -> None:
    assert fusion("up", "--detach").code == 0
    try:
        with watched() as terminal:
            os.write(terminal, b"\x03")
            read_until(terminal, "\x1b[?1049l")
        assert run_state.running() != []
        with watched() as terminal:
            assert fusion("down").code == 0
            assert "\x1b[?1049l" in read_until(terminal, "demo was shut down")
    finally:
        fusion("down", "--if-running")


@contextmanager
def watched() -> Iterator[int]:
    """Yield a terminal that shows the datacenter; the command has to end well by itself."""
    watcher, terminal = pty.fork()
    if watcher == 0:  # the child
        os.environ.update(TERM="xterm-256color", COLUMNS="80", LINES="24")
        os.execv(sys.executable, [*COMMAND, "status", "--watch"])
    try:
        shown = read_until(terminal, "Ctrl-C", read_until(terminal, "cna"))
        assert "Ctrl-C closes this view" in shown
        yield terminal
        assert os.waitstatus_to_exitcode(os.waitpid(watcher, 0)[1]) == 0
    finally:
        os.close(terminal)


def read_until(terminal: int, text: str, shown: str = "") -> str:
    """Read a terminal until ``text`` is on it; return everything."""
    deadline = time.monotonic() + PATIENCE_S
    while text not in re.sub(r"\x1b\[[0-9;]*m", "", shown):
        ready, _, _ = select.select([terminal], [], [], max(0.0, deadline - time.monotonic()))
        assert ready, f"{text!r} never came: {shown[-2000:]!r}"
        shown += os.read(terminal, 65536).decode(errors="replace")
    return shown


def test_a_home_that_cannot_be_written_is_named(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, fusion: Fusion
) -> None:
    (tmp_path / "file").touch()
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "file" / "home"))
    said = fusion("up", "--detach")
    assert said.code == 2
    assert f"FUSION_HOME: {tmp_path}/file/home cannot be created" in said.err
