"""Interface by which handles run operations, whichever world has the datacenter."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import Callable, Coroutine
from typing import Any, TypeAlias, TypeVar

from cluster.api.connection import Connection
from cluster.api.errors import Closed

T = TypeVar("T")

Operation: TypeAlias = Callable[[Connection], Coroutine[Any, Any, T]]


class Driver(ABC):
    """Runs the operations on the datacenter ``name``, and blocks until they have ended."""

    def __init__(self, name: str) -> None:
        self.name = name
        self.closed = False
        #: Attributes that handles have read, while a condition is evaluated.
        self.last_read: dict[str, object] | None = None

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
    def close(self) -> None:
        """Free all that it holds; it may be called again."""

    def check_open(self) -> None:
        if self.closed:
            raise Closed(f"datacenter {self.name} was closed")

    def note_read(self, what: str, value: object) -> None:
        if self.last_read is not None:
            self.last_read[what] = value
