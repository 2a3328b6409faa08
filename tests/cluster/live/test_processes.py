"""Identification of processes by pid and start, with and without /proc."""

import os
import signal
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import psutil
import pytest

from cluster.live.run import process_table
from cluster.live.run.processes import (
    RAY_FOLDER_PREFIX,
    alive,
    identify,
    processes_of,
    remove_leftovers,
    shut_down,
    stop,
)
from cluster.live.run.role_records import take_role
from cluster.live.run.run_state import RecordedProcess, RunState
from cluster.system import processes

SLEEP = [sys.executable, "-c", "import time; time.sleep(600)"]
STUBBORN = [
    sys.executable,
    "-c",
    "import signal, time; signal.signal(signal.SIGTERM, signal.SIG_IGN);"
    "print('ready', flush=True); time.sleep(600)",
]


@pytest.fixture(autouse=True)
def own_home(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))


@pytest.fixture
def child() -> Iterator[subprocess.Popen[bytes]]:
    with subprocess.Popen(SLEEP, start_new_session=True) as process:
        yield process
        process.kill()


def dead() -> RecordedProcess:
    with subprocess.Popen([sys.executable, "-c", ""]) as process:
        pass
    return RecordedProcess(process.pid, "1", "launcher")


def run_with(*processes: RecordedProcess, launcher: RecordedProcess | None = None) -> RunState:
    state = RunState("demo", "", launcher or dead(), "up", processes=processes)
    state.save()
    return state


def test_a_process_is_known_by_its_start(child: subprocess.Popen[bytes]) -> None:
    known = identify(child.pid, "child")
    assert alive(known)
    assert not alive(replace(known, started="another time"))


def test_the_dead_are_not_alive(child: subprocess.Popen[bytes]) -> None:
    known = identify(child.pid, "child")
    child.kill()
    os.waitid(os.P_PID, child.pid, os.WEXITED | os.WNOWAIT)  # a zombie from here on
    assert not alive(known)
    with pytest.raises(ProcessLookupError, match="child"):
        identify(child.pid, "child")


def test_without_proc_the_listing_of_psutil_serves(
    child: subprocess.Popen[bytes], monkeypatch: pytest.MonkeyPatch, tmp_path: Path
) -> None:
    monkeypatch.setattr(processes, "PROC", tmp_path)
    known = identify(child.pid, "child")
    assert alive(known)
    found = {one.pid: one for one in processes.listed()}
    assert "time.sleep(600)" in found[child.pid].command
    stop(known, 60.0)
    assert not alive(known)


def test_without_proc_a_process_stays_the_same_when_the_clock_is_set(child, monkeypatch, tmp_path):
    monkeypatch.setattr(processes, "PROC", tmp_path)
    known = identify(child.pid, "child")
    created_s = psutil.Process(child.pid).create_time()
    monkeypatch.setattr(psutil.Process, "create_time", lambda _: created_s + 3600)
    assert alive(known)


def test_programs_of_ray_are_named_whatever_spaces_their_paths_have(tmp_path):
    folder = str(tmp_path / f"{RAY_FOLDER_PREFIX}x")
    command = [f"{tmp_path}/my environment/raylet", "-c", f"read _ # {folder}"]
    with subprocess.Popen(command, executable="/bin/sh", stdin=subprocess.PIPE):
        (found,) = processes_of(replace(run_with(), ray_folder=folder))
    assert found.what == "raylet"


def test_who_ignores_the_question_is_ended() -> None:
    with subprocess.Popen(STUBBORN, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        assert process.stdout.readline() == b"ready\n"
        stop(identify(process.pid, "stubborn"), 0.1)
        assert process.wait() == -signal.SIGKILL


def test_leftovers_are_ended_and_their_traces_removed(
    child: subprocess.Popen[bytes], tmp_path: Path
) -> None:
    folder = tmp_path / f"{RAY_FOLDER_PREFIX}x"
    (folder / "session").mkdir(parents=True)
    state = replace(run_with(identify(child.pid, "cna-01")), ray_folder=str(folder))
    remove_leftovers(state)
    assert child.wait(60) == -signal.SIGTERM
    assert not folder.exists()
    assert not state.file.exists()


def test_a_recycled_pid_is_left_alone(child: subprocess.Popen[bytes]) -> None:
    remove_leftovers(run_with(RecordedProcess(child.pid, "another time", "cna-01")))
    assert child.poll() is None


def test_only_folders_of_ours_are_removed(tmp_path: Path) -> None:
    innocent = tmp_path / "precious"
    innocent.mkdir()
    remove_leftovers(replace(run_with(), ray_folder=str(innocent)))
    assert innocent.exists()


def test_processes_are_found_by_rays_folder_in_their_command_line(tmp_path: Path) -> None:
    folder = str(tmp_path / f"{RAY_FOLDER_PREFIX}x")
    with subprocess.Popen([*SLEEP, f"--temp-dir={folder}"]) as process:
        state = replace(run_with(), ray_folder=folder)
        assert [found.pid for found in processes_of(state)] == [process.pid]
        remove_leftovers(state)
        assert process.wait(60) == -signal.SIGTERM


def test_processes_are_found_by_the_launchers_session() -> None:
    """After the launcher is killed, its child is found by the session, and ended."""
    parent = (
        "import subprocess, sys, time;"
        f"child = subprocess.Popen({SLEEP!r}); print(child.pid, flush=True); time.sleep(600)"
    )
    with subprocess.Popen(
        [sys.executable, "-c", parent], stdout=subprocess.PIPE, start_new_session=True
    ) as launcher:
        assert launcher.stdout is not None
        orphan = identify(int(launcher.stdout.readline()), "orphan")
        state = run_with(launcher=identify(launcher.pid, "launcher"))
        launcher.kill()
    assert processes_of(state) == []  # the session's leader is not recorded, so none is found
    remove_leftovers(replace(state, own_session=True))
    assert not alive(orphan)


def test_shutting_down_asks_the_launcher_first(child: subprocess.Popen[bytes]) -> None:
    state = run_with(launcher=identify(child.pid, "launcher"))
    reaped = subprocess.Popen(["true"])  # the wait below must not depend on other children
    reaped.wait()
    shut_down(state, grace_s=60.0)
    assert child.wait(60) == -signal.SIGTERM
    assert not state.file.exists()


def test_the_run_file_of_a_later_launch_stays() -> None:
    old = run_with()
    new = replace(old, launcher=process_table.myself("launcher"))
    new.save()
    remove_leftovers(old)
    assert new.file.exists()


@pytest.fixture
def forgotten_by_ray(tmp_path: Path) -> Iterator[RecordedProcess]:
    code = (
        "import pathlib, sys; from cluster.live.run.role_records import take_role;"
        f"take_role(pathlib.Path({str(tmp_path)!r}), 'vrm-1'); print(flush=True); sys.stdin.read()"
    )
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", code], **pipes) as process:
        process.stdout.readline()
        yield identify(process.pid, "vrm-1")


def test_a_role_that_only_its_own_record_names_is_ended(tmp_path, forgotten_by_ray):
    remove_leftovers(replace(run_with(), folder=str(tmp_path)))
    assert not alive(forgotten_by_ray)


def test_the_next_process_of_a_role_ends_the_one_before(tmp_path, forgotten_by_ray):
    take_role(tmp_path, "vrm-2")
    assert alive(forgotten_by_ray)
    take_role(tmp_path, "vrm-1")
    assert not alive(forgotten_by_ray)
