"""Driver of a datacenter that other processes run."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import AsyncExitStack, asynccontextmanager, closing
from functools import partial
from pathlib import Path

from cluster.api.connection import Connection
from cluster.api.grpc_process import prepare_grpc
from cluster.api.operations.rows import Row
from cluster.api.worlds.driver import Driver, Operation
from cluster.api.worlds.keeping import check_savable, save_state
from cluster.api.worlds.loop_thread import LoopThread
from cluster.api.worlds.remote import opened
from cluster.api.worlds.silence import find_living, killed, why_time_waits
from cluster.live.console.absence import reason_of_absence
from cluster.live.console.program import asks_for_login
from cluster.live.run import processes
from cluster.live.run.machines import machines_of
from cluster.live.run.run_copy import copy_run
from cluster.live.run.run_state import RunState
from cluster.live.servers import login
from cluster.live.time_control import TimeControl
from cluster.live.timing.shared_clock import clock_of
from cluster.live.timing.status import status_of
from cluster.programs.places import ProgramPlaces
from fusion.base.skipped_time import SkippedTime
from fusion.errors import FusionError, NothingRuns, Refused

#: Wall time between two checks of a datacenter while its time is awaited.
_POLL_S = 0.25


class RemoteDriver(Driver):
    """Runs operations in a thread of its own, since the caller's may have an event loop.

    ``end`` is called at its close.
    """

    def __init__(self, run: RunState, end: Callable[[], None] = lambda: None) -> None:
        prepare_grpc()
        super().__init__(run.datacenter)
        self.bind_to_process()
        self.state = run
        if run.folder and ProgramPlaces(Path(run.folder)).exist:
            self.run_folder = Path(run.folder)
        self._end = end
        self._clock = clock_of(run)
        self._thread = LoopThread()
        self._held = AsyncExitStack()
        self._others: dict[tuple[str, float], Connection] = {}
        self._connection = self._thread.run(self._held.enter_async_context(opened(run)))

    @classmethod
    def connect(cls, name: str | None) -> RemoteDriver:
        """Return the driver of the running datacenter ``name``, or of the only one."""
        return cls(find_living(name))

    @property
    def remote(self) -> RemoteDriver:
        return self

    @property
    def can_skip(self) -> bool:
        return self.state.world == "simulated" and self.run_folder is None

    def present_state(self) -> RunState:
        """Return the run as it is recorded now. Raises ``FusionError`` if it has ended."""
        self.check_open()
        return find_living(self.name)

    def time_control(self) -> TimeControl:
        return TimeControl(self.present_state())

    def console(self) -> Row:
        """Return the address and the login of its console. Raises ``Refused`` if it has none."""
        run = self.present_state()
        if not run.console_url:
            raise Refused(reason_of_absence(run))
        first = login.read(Path(run.folder)) if asks_for_login(run.console_url) else None
        row = {"user": first and first.user, "password": first and first.password}
        return {"url": run.console_url, **row}

    def state_writer(self) -> Callable[[Path], None]:
        """Return a function that saves its state to a folder. Raises ``FusionError``."""
        run = self.present_state()
        check_savable(run)
        return partial(save_state, run, wait=lambda work: self.do(lambda _: work))

    def do[T](self, operation: Operation[T]) -> T:
        self.check_open()
        return self._thread.run(operation(self._connection))

    @asynccontextmanager
    async def connect_site(self, own: Connection, site: str) -> AsyncIterator[Connection]:
        # It stays open, since it keeps the durations of the faults there.
        run = find_living(site)
        if (launch := (site, run.launched_at)) not in self._others:
            self._others[launch] = await self._held.enter_async_context(opened(run))
        yield self._others[launch]

    def now(self) -> float:
        self.check_open()
        return self._clock.now()

    def run(self, duration_s: float) -> None:
        until_s = self.now() + duration_s
        while (left_s := until_s - self.now()) > 0:
            if not self.state.file.exists():
                raise NothingRuns(f"datacenter {self.name} was shut down")
            if not processes.alive(self.state.launcher):
                raise killed(self.state)
            if self.can_skip:
                self._thread.run(TimeControl(self.state).advance(left_s))
                return
            if status_of(self._clock).paused:
                raise Refused(why_time_waits(self.state))
            self._thread.run(asyncio.sleep(min(_POLL_S, left_s / self._clock.speed)))

    def run_skipping(self, duration_s: float) -> SkippedTime:
        control = self.time_control()
        return (
            self._thread.run(control.advance(duration_s, skips_quiet=True)).quiet or SkippedTime()
        )

    def close(self) -> None:
        if self.closed:
            return
        self.closed = True
        try:
            with closing(self._thread):
                self._thread.run(self._held.aclose())
        finally:
            # gRPC keeps a thread of its own as long as a channel exists, even a closed one.
            del self._connection, self._others
            self._end()

    def write_run(self, folder: Path) -> None:
        from cluster.api.worlds.console_page import write_history
        from cluster.live.network.run_files import GATHERED, gather, stores_of_vrm
        from cluster.simulated.runs.record import new_folder

        now_s = self.now()
        new_folder(folder)
        try:
            copy_run(Path(self.state.folder), folder, now_s)
            run = find_living(self.name)
            if machines_of(Path(run.folder)) is not None:
                for machine, why in gather(run, stores_of_vrm(run), folder / GATHERED).items():
                    raise FusionError(f"{folder} is missing a store from machine {machine}: {why}")
            if run.console_url:
                write_history(run, folder)
        except OSError as error:
            raise FusionError(f"{folder} is incomplete: {error.strerror or error}") from error
