"""A launch names its ignored ``faults``, and the command that it suggests gives incidents."""

from __future__ import annotations

import json
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import pytest

from cluster import Datacenter
from tests.support.launches.live_launch import datacenter_file

pytestmark = pytest.mark.live

COMMAND = (sys.executable, "-c", "from cluster.cli.entry import main; main()")
UP = "up --world simulated --detach --speed 20"
FAULTS = "faults: {host_crash: {after: 1m, lasts: 30s}}"


def fusion(words: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run([*COMMAND, *words.split()], capture_output=True, text=True, check=True)


@contextmanager
def started(words: str) -> Iterator[subprocess.Popen[str]]:
    pipe = subprocess.PIPE
    with subprocess.Popen([*COMMAND, *words.split()], stdout=pipe, stderr=pipe, text=True) as it:
        try:
            yield it
        finally:
            it.kill()


@pytest.fixture
def file(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[str]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    yield datacenter_file(tmp_path, "shop", FAULTS)
    fusion("down --if-running")


def test_the_suggested_command_runs_until_it_is_stopped(file: str, caplog) -> None:
    (suggested,) = re.findall(r"run: fusion (.*)", fusion(f"{UP} {file} --json").stderr)
    with started(f"{suggested} --json") as command:
        steps = map(json.loads, command.stdout)
        lasting = next(step for step in steps if step["step"] == "began" and step["lasts_s"])
        fusion("time pause")
        command.send_signal(signal.SIGTERM)
        assert lasting["id"] in [step["id"] for step in steps if step["step"] == "healed"]
        assert command.wait() == 0
    assert json.loads(fusion("chaos status --json").stdout) == {"faults": []}

    kept = json.loads(fusion("down --keep --json").stdout)["kept"]
    Datacenter.simulate(kept).close()
    assert "ignores the file's 'faults'" in caplog.text
    assert suggested in fusion(f"{UP} --resume").stderr


def test_it_ends_after_its_duration_or_with_the_datacenter(file: str) -> None:
    fusion(f"{UP} {file}")
    assert "fault-1: " in fusion("chaos random -d shop --every 5s --for 100s").stdout
    with started("chaos random -d shop --every 5s") as command:
        assert command.stdout.readline()
        fusion("down")
        _, errors = command.communicate()
    assert command.returncode == 4
    assert errors.endswith("datacenter shop has gone down, so no more faults will be injected\n")
