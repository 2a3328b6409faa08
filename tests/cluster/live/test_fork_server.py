"""Copies of the fork server in place of workers, and the usual worker after each failure."""

from __future__ import annotations

import json
import os
import signal
import subprocess
import sys
import tempfile
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import pytest

from cluster.live.launch.fork_server import client
from cluster.live.launch.fork_server.process import ForkServer
from cluster.live.run.process_table import identify, stopped
from cluster.system.processes import look_up
from tests.support.launches.live_launch import eventually

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="only Linux has a fork server")

#: Prints what it knows of itself. In a copy, it then acts as its argument says.
WORKER = """
import json, os, random, signal, sys
is_copy = "cluster.roles.vrm.vrm" in sys.modules
if is_copy and sys.argv[1] == "dies":
    os._exit(1)
if is_copy and sys.argv[1] == "hangs":
    print(os.getpid(), file=sys.stderr, flush=True)
    signal.pause()
found = {"is_copy": is_copy, "pid": os.getpid(), "group": os.getpgrp(), "folder": os.getcwd()}
found |= {"arguments": sys.argv[1:], "input": sys.stdin.read(), "own": os.environ.get("OWN")}
if is_copy:
    found["random"] = [random.random(), sys.modules["numpy"].random.random()]
    found["threads"] = len(os.listdir("/proc/self/task"))
    found["waits_for_children"] = signal.getsignal(signal.SIGCHLD) == signal.SIG_DFL
print(json.dumps(found), flush=True)
if is_copy:
    sys.modules["ray"]._private.worker.global_worker.main_loop()
"""

#: The real server, without the need for a Ray that runs.
WITHOUT_TASKS = """
import os
from ray._private.worker import Worker
from cluster.live.launch.fork_server.server import main
Worker.main_loop = lambda _: os._exit(0)
main()
"""
WITH_THREAD = """
import signal, threading
from cluster.live.launch.fork_server import server
threading.Thread(target=signal.pause, daemon=True).start()
server._prepare = input
server.main()
"""
WITH_CHANGED_RAY = """
import sys
from cluster.live.launch.fork_server import server
sys.modules["ray"] = None
server._prepare = server._import_ray
server.main()
"""
HURRIED_CLIENT = f"""
import runpy, sys
client = runpy.run_path({client.__file__!r})
client["main"].__globals__["CHECK_S"] = 0.05
del sys.argv[1:3]
client["main"]()
"""

Start = Callable[[str], ForkServer]


@pytest.fixture(scope="module")
def start() -> Iterator[Start]:
    """Start a server with the code given, in a folder whose path is short enough for a socket."""
    servers: list[ForkServer] = []
    with tempfile.TemporaryDirectory(dir="/tmp") as base, pytest.MonkeyPatch.context() as patch:
        patch.setenv("PYTHONPATH", base, prepend=os.pathsep)

        def start(code: str) -> ForkServer:
            folder = Path(tempfile.mkdtemp(dir=base))
            (folder / "worker.py").write_text(WORKER)
            module = f"server_{len(servers)}"
            Path(base, f"{module}.py").write_text(code)
            servers.append(ForkServer(folder, module))
            servers[-1].serve(os.getpid())
            return servers[-1]

        yield start
        for server in servers:
            server.close()


@pytest.fixture(scope="module")
def shared(start: Start) -> ForkServer:
    server = start(WITHOUT_TASKS)
    assert worker_of(server, "works")["is_copy"]
    return server


@pytest.fixture
def server(shared: ForkServer) -> Iterator[ForkServer]:
    """The shared server, which gets its socket back after a client has given up."""
    kept = shared.path.with_name("kept")
    kept.hardlink_to(shared.path)
    yield shared
    shared.path.unlink(missing_ok=True)
    kept.rename(shared.path)


def worker_of(server: ForkServer, *arguments: str, hurried: bool = False) -> dict[str, Any]:
    """Start a client as the raylet does; return what the worker has printed."""
    python = [sys.executable, *(["-c", HURRIED_CLIENT] if hurried else [])]
    folder = server.path.parent
    done = subprocess.run(
        [*python, *server.client_arguments, folder / "worker.py", *arguments],
        input="for the worker",
        env={**os.environ, "OWN": arguments[0]},
        cwd=folder,
        capture_output=True,
        text=True,
        check=True,
    )
    return {**json.loads(done.stdout), "errors": done.stderr}


def test_a_copy_has_all_that_its_client_was_given(server: ForkServer) -> None:
    copy = worker_of(server, "works", "with two words")
    assert copy["is_copy"]
    assert copy["arguments"] == ["works", "with two words"]
    assert (copy["own"], copy["input"], copy["errors"]) == ("works", "for the worker", "")
    assert copy["folder"] == str(server.path.parent)
    assert (copy["group"], copy["threads"], copy["waits_for_children"]) == (copy["pid"], 1, True)
    assert server.failure() == ""
    eventually("it leaves no zombie", lambda: not Path(f"/proc/{copy['pid']}").exists())


def test_copies_share_no_random_numbers(server: ForkServer) -> None:
    first, second = (worker_of(server, "works")["random"] for _ in range(2))
    assert not set(first) & set(second)


def test_workers_of_other_kinds_are_no_copies(server: ForkServer) -> None:
    assert not worker_of(server, "--worker-type=SPILL_WORKER")["is_copy"]
    assert server.failure() == ""


def test_after_the_death_of_a_copy_all_workers_are_usual_ones(server: ForkServer) -> None:
    usual = worker_of(server, "dies")
    assert (usual["is_copy"], usual["input"]) == (False, "for the worker")
    assert "has exited" in usual["errors"]
    later = worker_of(server, "works")
    assert (later["is_copy"], later["errors"]) == (False, "")


def test_a_copy_that_hangs_is_ended(server: ForkServer) -> None:
    usual = worker_of(server, "hangs", hurried=True)
    assert not usual["is_copy"]
    assert "is not responding" in usual["errors"]
    eventually("it has ended", lambda: look_up(int(usual["errors"].split()[0])) is None)


def test_a_server_that_hangs_makes_no_second_worker_later(server: ForkServer) -> None:
    os.kill(server.pid, signal.SIGSTOP)
    try:
        eventually("it hangs", lambda: stopped(identify(server.pid, "server")))
        usual = worker_of(server, "works", hurried=True)
    finally:
        os.kill(server.pid, signal.SIGCONT)
    assert not usual["is_copy"]
    assert f"process {server.pid} is not responding" in usual["errors"]
    server.path.hardlink_to(server.path.with_name("kept"))
    assert worker_of(server, "works")["is_copy"]  # it has served the late request before
    children = Path(f"/proc/{server.pid}/task/{server.pid}/children")
    eventually("no copy is left", lambda: not children.exists() or not children.read_text())


@pytest.mark.parametrize(
    ("code", "why"),
    [
        ("from os import renamed", "ImportError"),
        (WITH_THREAD, "has started a thread"),
        (WITH_CHANGED_RAY, "Ray has changed"),
    ],
    ids=["an import fails", "it has a thread", "Ray has changed"],
)
def test_a_server_that_fails_gives_its_reason(start: Start, code: str, why: str) -> None:
    server = start(code)
    assert not worker_of(server, "works")["is_copy"]
    eventually("it has ended", lambda: look_up(server.pid) is None)
    assert why in server.failure()
