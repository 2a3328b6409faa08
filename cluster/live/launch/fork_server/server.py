"""Process that imports Ray and all roles once, and makes a copy of itself for each client.

    python -m cluster.live.launch.fork_server.server DESCRIPTOR FOLDER

The descriptor is a socket that listens. Standard input has a line with the pid of the raylet. The
server ends with its standard input; its copies end with the raylet, like all workers.
"""

from __future__ import annotations

import gc
import importlib
import json
import os
import resource
import runpy
import select
import signal
import socket
import sys
from contextlib import suppress
from pathlib import Path
from typing import Any

from cluster.live.actors.preloading import preload_all_roles
from cluster.live.launch.fork_server.client import MESSAGE_BYTES, READY, STREAMS

#: Modules that actors import, besides those of the roles.
MODULES = (
    "cluster.live.actors.active_standby",
    "cluster.live.actors.black_box_files",
    "cluster.live.actors.power",
    "cluster.live.policies.policies",
)

#: Like the workers that Ray starts in advance, copies belong to no job until their first task.
_NO_JOB = "ffffffff"


def main() -> None:
    """Serve clients; in each copy, run the worker."""
    listener = socket.socket(fileno=int(sys.argv[1]))
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})  # as in all processes of Ray
    worker = _prepare()
    connection = _copy_for_clients(listener)
    command = _take_place_of_client(connection)
    _report_when_connected(worker, connection)
    sys.argv = command
    runpy.run_path(command[0], run_name="__main__")


def _prepare() -> Any:
    """Do the work that all workers have in common, and return Ray's worker object."""
    gc.disable()
    for module in MODULES:
        importlib.import_module(module)
    preload_all_roles()
    from fusion.hosts.memory import content

    content.make_pools()
    worker = _import_ray()
    gc.freeze()  # a collection would write to all objects, and so end the sharing of their pages
    gc.enable()
    return worker


def _import_ray() -> Any:
    """Import Ray, and return its worker object.

    This waits until the raylet runs, since Ray reads the two variables only at its import.
    """
    raylet = sys.stdin.readline().strip()
    if not raylet:
        os._exit(0)
    os.environ.update(RAY_RAYLET_PID=raylet, RAY_JOB_ID=_NO_JOB)
    try:
        importlib.import_module("ray._private.workers.default_worker")
        from ray._private.worker import global_worker
    except ImportError as error:  # without the server, clients become usual workers
        sys.exit(f"Ray has changed: {error}")
    return global_worker


def _copy_for_clients(listener: socket.socket) -> socket.socket:
    """Make a copy for each client; return only in the copies, with the connection to the client."""
    signal.signal(signal.SIGCHLD, signal.SIG_IGN)  # the kernel removes copies that have ended
    while sys.stdin not in select.select([listener, sys.stdin], [], [])[0]:
        if len(list(Path("/proc/self/task").iterdir())) > 1:
            sys.exit("an import has started a thread, whose locks would stay taken in a copy")
        connection, _ = listener.accept()
        if os.fork() == 0:
            listener.close()
            signal.signal(signal.SIGCHLD, signal.SIG_DFL)
            return connection
        connection.close()
    os._exit(0)


def _take_place_of_client(connection: socket.socket) -> list[str]:
    """Take over all that the raylet has given to the client, and return the worker's command."""
    import numpy as np

    os.setpgid(0, 0)  # the raylet kills the process group of a worker that has ended
    try:
        connection.sendall(str(os.getpid()).encode())
        _, streams, _, _ = socket.recv_fds(connection, 1, len(STREAMS))
        request = json.loads(b"".join(iter(lambda: connection.recv(MESSAGE_BYTES), b"")))
    except OSError, ValueError:  # the client has gone
        os._exit(1)
    for received, stream in zip(streams, STREAMS, strict=True):
        os.dup2(received, stream)
        os.close(received)
    _set_environment({**request["environment"], "RAY_JOB_ID": _NO_JOB})
    os.chdir(request["folder"])
    resource.setrlimit(resource.RLIMIT_NOFILE, tuple(request["open_files"]))
    with suppress(OSError):  # without memory, the kernel is to end workers before the rest of Ray
        score = Path(f"/proc/{request['client']}/oom_score_adj").read_bytes()
        Path("/proc/self/oom_score_adj").write_bytes(score)
    np.random.seed()  # Python does this only for its own generator
    return list(request["command"])


def _set_environment(wanted: dict[str, str]) -> None:
    """Change only the variables that differ: Ray finds the process title beside the first one."""
    for name in os.environ.keys() - wanted.keys():
        del os.environ[name]
    os.environ.update(wanted.items() - os.environ.items())


def _report_when_connected(worker: Any, connection: socket.socket) -> None:
    """Release the client when the worker begins to wait for tasks."""
    main_loop = worker.main_loop

    def report_and_loop() -> None:
        with connection, suppress(OSError):
            connection.sendall(READY)
        main_loop()

    worker.main_loop = report_and_loop


if __name__ == "__main__":
    main()
