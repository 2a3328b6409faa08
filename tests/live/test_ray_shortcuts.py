"""Shortcuts with the installed Ray, and its usual start if they fail.

``scripts/check_versions.py`` runs these tests, since a launch only becomes slow if Ray changes.
"""

from __future__ import annotations

import os
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from cluster.live.launch.fork_server.process import SERVER
from cluster.live.run.processes import processes_of, shut_down
from cluster.system.processes import look_up
from tests.support.launches.live_launch import (
    Launched,
    assert_nothing_is_left,
    becomes,
    brought_up,
    datacenter_file,
    power,
)

pytestmark = [
    pytest.mark.live,
    pytest.mark.skipif(sys.platform != "linux", reason="only Linux has the shortcuts"),
]

#: Starts Ray after the change in its argument, and prints the programs that then run.
START = """
import asyncio, os, shutil, sys
from cluster.live.launch import ray_shortcuts
from cluster.live.launch.ray_connection import RayConnection, new_folder
from cluster.system.processes import listed

async def main():
    exec(sys.argv[1])
    folder, connection = new_folder(), RayConnection()
    try:
        await connection.start(folder)
        assert len(await connection.nodes()) == 1
        children = (each for each in listed() if each.parent == os.getpid())
        print(*sorted(each.command.split()[0].rpartition("/")[2] for each in children))
        await connection.leave()
    finally:
        shutil.rmtree(folder)

asyncio.run(main())
"""
FAILURES = {
    "before the raylet": "ray_shortcuts._WORKER = '--renamed'",
    "at the first task": "ray_shortcuts._run_task = lambda: 1 / 0",
}


def parent_of(launched: Launched, name: str) -> int:
    process = look_up(launched.pid_of(name))
    assert process is not None
    return process.parent


def test_actors_are_copies_until_the_server_dies_and_all_end_with_the_launcher(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    with brought_up(tmp_path, datacenter_file(tmp_path, "copies"), share_ray=False) as up:
        server = up.pid_of(SERVER)
        assert {parent_of(up, name) for name in ("vrm", "cna-01", "cna-02", "cna-03")} == {server}
        assert [each.what for each in up.state.processes].count("idle_agent.py") == 2
        power(up, lambda hosts: hosts.reset("cna-01"))
        assert parent_of(up, "cna-01") == server

        kept = up.pid_of("cna-03")
        os.kill(server, signal.SIGKILL)
        power(up, lambda hosts: hosts.reset("cna-02"))
        assert parent_of(up, "cna-02") == up.pid_of("raylet")
        becomes(up.host_states, ["normal"] * 3)
        assert up.hosts()["cna-03"].pid == kept

        last = up.state
        try:
            up.stop(signal.SIGKILL)
            becomes(lambda: {each.what for each in processes_of(last)} - {"console"}, set())
        finally:
            shut_down(last)
        assert_nothing_is_left(up, last)


@pytest.mark.parametrize("failure", FAILURES)
def test_ray_is_started_again_without_them(failure: str) -> None:
    done = subprocess.run(
        [sys.executable, "-c", START, FAILURES[failure]],
        env={name: value for name, value in os.environ.items() if not name.startswith("RAY_")},
        capture_output=True,
        text=True,
        check=False,
    )
    assert done.returncode == 0, done.stderr
    assert "Ray is started without shortcuts" in done.stdout
    assert done.stdout.splitlines()[-1] == "gcs_server raylet"
