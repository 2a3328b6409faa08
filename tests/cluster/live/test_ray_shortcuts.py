"""The raylet's command with shortcuts, and the cases in which Ray starts without them."""

from __future__ import annotations

import shlex
import subprocess
import sys
from pathlib import Path

import pytest

from cluster.live.launch import idle_agent
from cluster.live.launch.ray_shortcuts import PLAIN_RAY, RayShortcuts, with_shortcuts
from cluster.system.processes import listed

WORKER = "/with space/default_worker.py"
RAYLET = [
    "/ray/raylet",
    "--head",
    f'--python_worker_command=python setup_worker.py "{WORKER}" --temp-dir=/tmp',
    "--num_prestart_python_workers=64",
    "--dashboard_agent_command=python agent.py",
    "--runtime_env_agent_command=python main.py",
    "--metrics-agent-port=0",
    "--metrics_export_port=0",
    "--runtime_env_agent_port=0",
]


def test_the_client_goes_before_the_worker() -> None:
    program, head, *words = with_shortcuts(RAYLET, WORKER, ["-IS", "/also space/client.py"])
    options = dict(word.split("=", 1) for word in words)
    assert (program, head, len(options)) == ("/ray/raylet", "--head", len(words))
    assert shlex.split(options["--python_worker_command"]) == [
        *("python", "setup_worker.py", "-IS", "/also space/client.py", WORKER, "--temp-dir=/tmp")
    ]
    assert shlex.split(options["--dashboard_agent_command"])[-1] == idle_agent.__file__


def test_a_command_of_another_form_is_not_changed() -> None:
    with pytest.raises(LookupError, match="no option --runtime_env_agent_port"):
        with_shortcuts(RAYLET[:-1], WORKER, [])
    with pytest.raises(LookupError, match="does not start /renamed"):
        with_shortcuts(RAYLET, "/renamed", [])


def test_an_idle_agent_ends_with_its_parent() -> None:
    parent = (
        "import os, subprocess, sys; os.environ['RAY_RAYLET_PID'] = str(os.getpid());"
        "subprocess.Popen(sys.argv[1:]).wait(0.2)"
    )
    command = [sys.executable, "-IS", "-c", parent, sys.executable, "-IS", idle_agent.__file__]
    # The output ends only with the agent.
    done = subprocess.run(command, input="", capture_output=True, text=True, check=False)
    assert "TimeoutExpired" in done.stderr


OBSTACLES = {
    "macOS": lambda patch, _: patch.setattr(sys, "platform", "darwin"),
    "switched off": lambda patch, _: patch.setenv(PLAIN_RAY, "1"),
    "runtime environment": lambda patch, _: patch.setenv("RAY_RUNTIME_ENV_HOOK", "own.hook"),
    "no process": lambda patch, _: patch.setattr(sys, "executable", "/nonexistent"),
    "function renamed": lambda patch, services: patch.delattr(services, "start_ray_process"),
    "package renamed": lambda patch, _: patch.setitem(sys.modules, "ray._private", None),
}


@pytest.mark.parametrize("obstacle", OBSTACLES)
def test_ray_starts_once_in_the_usual_way(
    obstacle: str, monkeypatch: pytest.MonkeyPatch, tmp_path_factory: pytest.TempPathFactory
) -> None:
    from ray._private import services

    folder: Path = tmp_path_factory.mktemp("ray")
    starters = []
    with monkeypatch.context() as patch:
        OBSTACLES[obstacle](patch, services)
        usual = getattr(services, "start_ray_process", None)
        shortcuts = RayShortcuts(folder)
        shortcuts.start_ray(lambda: starters.append(getattr(services, "start_ray_process", None)))
    assert starters == [usual]
    assert [each for each in listed() if str(folder) in each.command] == []
