"""Record of a running datacenter, kept up to date in its file."""

from __future__ import annotations

import asyncio
import errno
from dataclasses import replace
from pathlib import Path
from typing import Any

from cluster.live.actors.actors import ActorStart
from cluster.live.run.machine import process_space
from cluster.live.run.run_state import RecordedProcess, RunState
from cluster.live.timing.clock import LiveClock
from cluster.live.timing.shared_clock import clock_at
from cluster.runtime.hooks import Event
from cluster.runtime.log import Logger

log = Logger(__name__)

_AGAIN_S = 1.0


class RunRecord:
    """The state of a run; every change is saved for commands and processes."""

    def __init__(self, state: RunState) -> None:
        self.state = state
        self._again: asyncio.TimerHandle | None = None  # while the file is out of date
        #: Called after each change.
        self.changed = Event[[]]()

    @property
    def folder(self) -> Path:
        """The folder of the run."""
        return Path(self.state.folder)

    @property
    def clock(self) -> LiveClock:
        """The clock of the run, once its time has begun."""
        assert self.state.origin is not None
        return clock_at(self.folder, self.state.origin, self.state.speed)

    def log_of(self, name: str) -> Path:
        """Return the file for the output of program ``name``."""
        return self.folder / "logs" / f"{name}.log"

    def serves_metrics(self, address: str) -> bool:
        """Return whether ``host:port`` is that of a metrics page, which changes nothing."""
        return f"http://{address}/metrics" in self.state.metrics_urls.values()

    def update(self, **changes: Any) -> None:
        """Replace values of the state, and save it."""
        self.state = replace(self.state, **changes)
        self._save()
        self.changed()

    def _save(self) -> None:
        """Save the state. On a full disk, that is repeated until there is room."""
        try:
            self.state.save()
        except OSError as error:
            if error.errno not in (errno.ENOSPC, errno.EDQUOT):
                raise
            if self._again is None:
                log.error("the record of the run cannot be saved", reason=str(error))
            else:
                self._again.cancel()
            self._again = asyncio.get_running_loop().call_later(_AGAIN_S, self._save)
        else:
            self._again = None

    def add_actor(self, start: ActorStart | None) -> None:
        """Record the process of an actor, if it is on this machine."""
        if start is not None and start.space == process_space():
            self.add(start.process)

    def remove_actor(self, start: ActorStart | None) -> None:
        """Forget the process of an actor, which has ended."""
        if start is not None and start.space == process_space():
            self.remove(start.process)

    def add(self, *processes: RecordedProcess | None) -> None:
        """Record ``processes``, in place of earlier records of the same ones."""
        added = tuple(process for process in processes if process is not None)
        if added:
            self.update(processes=(*self._without(*added), *added))

    def remove(self, process: RecordedProcess | None) -> None:
        """Forget a process that has ended."""
        if process is not None:
            self.update(processes=self._without(process))

    def _without(self, *processes: RecordedProcess) -> tuple[RecordedProcess, ...]:
        known = {(process.pid, process.started) for process in processes}
        return tuple(one for one in self.state.processes if (one.pid, one.started) not in known)
