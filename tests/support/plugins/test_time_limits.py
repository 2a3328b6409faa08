"""Time limits end every test that hangs, whatever it does. Such tests run in their own pytest."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from pathlib import Path

from cluster.system.processes import look_up
from tests.support.launches.live_launch import eventually

ROOT = Path(__file__).parents[3]
SETTINGS = (
    "[pytest]\ntimeout = 0.5\nguard_after = 5\naddopts = -p tests.support.plugins.time_limits\n"
)

STUCK = """
import asyncio, itertools, signal, subprocess, time
from pathlib import Path

def test_a_child_is_interrupted():
    with subprocess.Popen(["sleep", "600"]) as child:
        child.send_signal(signal.SIGINT)

def test_a_task_refuses_to_end():
    async def stubborn():
        while True:
            try:
                await asyncio.sleep(600)
            except asyncio.CancelledError:
                pass

    async def main():
        task = asyncio.create_task(stubborn())
        await asyncio.sleep(600)

    asyncio.run(main())

def test_fails_and_cannot_clean_up(request):
    request.addfinalizer(lambda: time.sleep(600))
    assert False

def test_never_leaves_c_code():
    child = subprocess.Popen(["sleep", "600"], start_new_session=True)
    Path("child").write_text(str(child.pid))
    sum(itertools.repeat(0))
"""


def test_tests_end_and_what_they_started_ends_with_them(tmp_path: Path) -> None:
    (tmp_path / "pytest.ini").write_text(SETTINGS)
    (tmp_path / "test_stuck.py").write_text(STUCK)
    run = subprocess.run(
        # Like a script that starts its commands with "&".
        ["sh", "-c", 'trap "" INT; exec "$@"', "sh", sys.executable, "-m", "pytest", "-v"],
        cwd=tmp_path,
        env={**os.environ, "PYTHONPATH": str(ROOT)},
        capture_output=True,
        text=True,
        check=False,
        timeout=90,
    )
    assert re.findall(r"::(test_\w+) ([A-Z]+)", run.stdout) == [
        ("test_a_child_is_interrupted", "PASSED"),
        ("test_a_task_refuses_to_end", "FAILED"),
        ("test_fails_and_cannot_clean_up", "FAILED"),
        ("test_fails_and_cannot_clean_up", "ERROR"),
    ], run.stdout + run.stderr
    assert run.returncode == -signal.SIGABRT
    assert "test_never_leaves_c_code does not end" in run.stderr
    child = int((tmp_path / "child").read_text())
    eventually("the child is ended", lambda: look_up(child) is None)


def test_a_name_may_have_any_length(tmp_path: Path) -> None:
    (tmp_path / "pytest.ini").write_text(SETTINGS)
    (tmp_path / "test_long.py").write_text(
        "import pytest\n\n"
        "@pytest.mark.parametrize('number', [pytest.param(1, id='x' * 70_000), 2])\n"
        "def test_passes(number):\n    assert number\n"
    )
    command = [sys.executable, "-m", "pytest", "-q"]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    run = subprocess.run(command, cwd=tmp_path, capture_output=True, check=False, env=environment)
    assert b"2 passed" in run.stdout, run.stdout[-2000:]
