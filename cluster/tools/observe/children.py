"""Prometheus and Grafana as children of a command, which end with it even if it is killed."""

from __future__ import annotations

import subprocess
import time
from collections.abc import Callable, Iterator
from contextlib import closing, contextmanager
from dataclasses import dataclass
from http import HTTPStatus
from http.client import HTTPConnection, HTTPException
from pathlib import Path

from cluster.live.launch.observers import environment_of
from cluster.live.run.permissions import PRIVATE_UMASK
from cluster.live.run.process_table import identify
from cluster.live.run.run_state import RecordedProcess
from cluster.live.timing.stopwatch import ProcessStopwatch
from cluster.system.children import guarded
from cluster.telemetry.observe.programs import READY_PATHS, Program
from cluster.tools.observe.workspace import Workspace
from fusion.errors import FusionError

#: Prometheus first reads its log, and Grafana creates its database.
_READY_WITHIN_S = 120.0
_END_WITHIN_S = 10.0
POLL_S = 0.05


@dataclass(frozen=True, slots=True)
class Child:
    """A program that was started."""

    program: Program
    process: subprocess.Popen[bytes]
    log: Path

    @property
    def identity(self) -> RecordedProcess:
        self.check()
        return identify(self.process.pid, self.program.name)

    def check(self) -> None:
        """Raise ``FusionError`` if it has ended."""
        if self.process.poll() is not None:
            raise FusionError(f"{self.program.name} has ended unexpectedly; see {self.log}")

    def wait_until_ready(self, check_stop: Callable[[], None]) -> None:
        """Return once it answers requests. Raises ``FusionError`` if it ends or takes too long."""
        watch = ProcessStopwatch(self.process.pid)
        while not self._is_ready():
            check_stop()
            self.check()
            if watch.read_s() > _READY_WITHIN_S:
                raise FusionError(f"{self.program.name} does not answer; see {self.log}")
            time.sleep(POLL_S)

    def _is_ready(self) -> bool:
        program = self.program
        try:
            with closing(HTTPConnection(program.address, program.port, timeout=2.0)) as connection:
                connection.request("GET", READY_PATHS[program.name])
                return connection.getresponse().status == HTTPStatus.OK
        except (OSError, HTTPException):
            return False


@contextmanager
def started(program: Program, workspace: Workspace) -> Iterator[Child]:
    """Run ``program`` during the block."""
    log = workspace.log_of(program.name)
    with (
        log.open("wb") as output,
        guarded(
            program.command,
            grace_s=_END_WITHIN_S,
            lock=workspace.lock,
            umask=PRIVATE_UMASK,
            stdout=output,
            stderr=subprocess.STDOUT,
            cwd=workspace.folder,
            env=environment_of(program),
        ) as process,
    ):
        yield Child(program, process, log)
