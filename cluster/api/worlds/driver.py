"""Interface by which handles run operations, whichever world has the datacenter."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine, Iterator
from contextlib import AbstractAsyncContextManager, contextmanager
from contextvars import ContextVar
from pathlib import Path
from typing import Any, TypeAlias, TypeVar

from cluster.api.connection import Connection
from cluster.api.errors import Closed
from fusion.base.skipped_time import SkippedTime

T = TypeVar("T")

Operation: TypeAlias = Callable[[Connection], Coroutine[Any, Any, T]]

_READ = ContextVar[dict[str, object] | None]("read", default=None)


class Driver(ABC):
    """Runs the operations on the datacenter ``name``, and blocks until they have ended."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.closed = False
        #: Folder for ``ProgramPlaces`` and ``SupervisorClient``, if real programs run.
        self.run_folder: Path | None = None
        #: Drivers of other sites, by their names.
        self.site_drivers: dict[str, Driver] = {}

    @abstractmethod
    def do(self, operation: Operation[T]) -> T:
        """Return the result of ``operation``; time passes while it waits."""

    def read(self, operation: Operation[T]) -> T:
        """Return the result of an ``operation`` that only asks a VRM for its own records.

        In a simulation, that takes no time and leaves no trace.
        """
        return self.do(operation)

    @abstractmethod
    def now(self) -> float:
        """Return the emulated seconds since the launch."""

    @abstractmethod
    def run(self, duration_s: float) -> None:
        """Return when ``duration_s`` emulated seconds have passed."""

    @abstractmethod
    def run_skipping(self, duration_s: float) -> SkippedTime:
        """Do the same, and skip quiet time. Raises ``Refused`` for a live datacenter."""

    @abstractmethod
    def write_run(self, folder: Path) -> None:
        """Write the run up to now to the new ``folder``."""

    @abstractmethod
    def close(self) -> None:
        """Free all that it holds; it may be called again."""

    def connect_site(self, own: Connection, site: str) -> AbstractAsyncContextManager[Connection]:
        """Return a connection to another ``site``, for an operation that has got its ``own``."""
        return own.sites.connect(site)

    def check_open(self) -> None:
        if self.closed:
            raise Closed(f"datacenter {self.name} was closed")

    @contextmanager
    def noting_reads(self) -> Iterator[dict[str, object]]:
        """Yield the attributes that handles read in this thread during the block."""
        seen: dict[str, object] = {}
        token = _READ.set(seen)
        try:
            yield seen
        finally:
            _READ.reset(token)

    def note_read(self, what: str, value: object) -> None:
        if (seen := _READ.get()) is not None:
            seen[what] = value
