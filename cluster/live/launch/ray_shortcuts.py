"""Shortcuts in the start of a launch's own Ray: a fork server for its workers, and no agents.

Ray has no settings for them, so its private function that starts processes is replaced during the
start, and changes the command of the raylet. If Ray does not run a task then, it is started again
in the usual way.
"""

from __future__ import annotations

import contextlib
import os
import subprocess
import sys
from collections.abc import Callable, Iterator, Sequence
from pathlib import Path
from typing import Any

from cluster.live.launch import idle_agent
from cluster.live.launch.fork_server.process import ForkServer
from cluster.live.run import process_table
from cluster.live.run.run_state import RecordedProcess
from cluster.runtime.log import Logger
from cluster.system.features import Feature
from cluster.system.processes import listed

log = Logger(__name__)

#: Variable that switches the shortcuts off.
PLAIN_RAY = "FUSION_PLAIN_RAY"

#: Variables that give workers a runtime environment, which needs an agent and a new process.
_OF_RUNTIME_ENVIRONMENTS = ("RAY_RUNTIME_ENV_HOOK", "RAY_JOB_CONFIG_JSON_ENV_VAR")

_WORKER, _PRESTARTED = "--python_worker_command", "--num_prestart_python_workers"
_AGENTS = ("--dashboard_agent_command", "--runtime_env_agent_command")
#: The raylet waits for its agents to choose these ports, unless they are marked as unused.
_PORTS = ("--metrics-agent-port", "--metrics_export_port", "--runtime_env_agent_port")
_LISTEN_PORT, _UNUSED = "--dashboard_agent_listen_port", "-1"

_TASK_S = 90.0  # more than a client of the fork server waits


class RayShortcuts:
    """Starts Ray with files in ``folder``, with the shortcuts where they work."""

    def __init__(self, folder: Path) -> None:
        """Start the fork server, which imports while Ray starts."""
        self._folder = folder
        self._server: ForkServer | None = None
        if are_wanted():
            try:
                self._server = ForkServer(folder)
            except OSError as error:
                log.warning("the fork server does not start", reason=str(error))

    def start_ray(self, init: Callable[[], None]) -> None:
        """Call ``init``, which starts Ray; call it again if Ray fails with the shortcuts."""
        if self._server is not None:
            try:
                with _changing_raylet(self._server):
                    init()
                _run_task()
            except (Exception, SystemExit) as error:
                log.warning("Ray is started without shortcuts", reason=repr(error))
                self.close()
                self._end_ray()
            else:
                if failure := self._server.failure():
                    log.warning("workers start without the fork server", reason=failure)
                return
        init()

    def close(self) -> None:
        """End the fork server."""
        if self._server is not None:
            self._server.close()
            self._server = None

    def _end_ray(self) -> None:
        import ray

        def remains() -> list[RecordedProcess]:
            found = (each for each in listed() if f"{self._folder}/" in each.command)
            return [RecordedProcess(each.pid, each.started, "a Ray process") for each in found]

        ray.shutdown()
        process_table.stop_all(remains, 0.0)  # Ray forgets the processes of a failed start


def are_wanted() -> bool:
    """Return whether to try the shortcuts; only on Linux are copies of a process safe."""
    is_plain = os.environ.get(PLAIN_RAY, "") not in ("", "0")
    has_environment = any(name in os.environ for name in _OF_RUNTIME_ENVIRONMENTS)
    return Feature.FORKS.is_available and not is_plain and not has_environment


def with_shortcuts(command: Sequence[str], worker: str, client: Sequence[str]) -> list[str]:
    """Return the raylet's command with the ``client`` before the ``worker`` program, and with idle
    agents. Raises ``LookupError`` for a command of an unknown form.
    """
    program, *words = command
    options = {word.partition("=")[0]: word for word in words}
    quoted = subprocess.list2cmdline  # as Ray does
    if missing := {_WORKER, _PRESTARTED, *_AGENTS, *_PORTS} - options.keys():
        raise LookupError(f"the raylet has no option {min(missing)}")
    if quoted([worker]) not in options[_WORKER]:
        raise LookupError(f"the raylet does not start {worker}")
    workers = options[_WORKER].partition("=")[2]
    values = {
        _WORKER: workers.replace(quoted([worker]), quoted([*client, worker]), 1),
        _PRESTARTED: "0",  # Ray would start one for each core, and wait for all of them
        **dict.fromkeys(_AGENTS, quoted([sys.executable, "-IS", idle_agent.__file__])),
        **dict.fromkeys((*_PORTS, _LISTEN_PORT), _UNUSED),
    }
    kept = (word for word in words if word.partition("=")[0] not in values)
    return [program, *kept, *(f"{name}={value}" for name, value in values.items())]


@contextlib.contextmanager
def _changing_raylet(server: ForkServer) -> Iterator[None]:
    """Give the shortcuts to a raylet that starts during the block.

    Raises ``LookupError`` if this version of Ray starts its processes in another way.
    """
    try:
        from ray._private import services
    except ImportError as error:
        raise LookupError(f"Ray has changed: {error}") from None

    usual = services.start_ray_process
    worker = str(Path(services.__file__).parent / "workers" / "default_worker.py")

    def start(command: list[str], *args: Any, **options: Any) -> Any:
        if Path(command[0]).name != "raylet":
            return usual(command, *args, **options)
        started = usual(with_shortcuts(command, worker, server.client_arguments), *args, **options)
        server.serve(started.process.pid)
        return started

    services.start_ray_process = start
    try:
        yield
    finally:
        services.start_ray_process = usual


def _run_task() -> None:
    """Raise Ray's error unless a worker runs a task. That worker ends afterwards."""
    import ray

    task = ray.remote(num_cpus=0, max_retries=0, max_calls=1)(lambda: None)
    ray.get(task.remote(), timeout=_TASK_S)
