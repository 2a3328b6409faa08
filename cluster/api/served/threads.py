"""Threads of the ports of a datacenter, which have all ended when it is closed."""

from __future__ import annotations

import threading
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Executor, Future
from contextlib import contextmanager
from typing import Any

_END_S = 10.0


class Threads(Executor):
    """Starts a daemon for each piece of work. Python would wait for the threads of a pool at its
    exit, before it closes the datacenter whose streams they serve.
    """

    def __init__(self) -> None:
        self._lock = threading.Lock()
        self._threads: list[threading.Thread] = []

    def submit(self, work: Callable[..., Any], /, *args: Any, **options: Any) -> Future[Any]:
        future = Future[Any]()

        def run() -> None:
            future.set_result(work(*args, **options))

        thread = threading.Thread(target=run, name="fusion-call", daemon=True)
        thread.start()
        self.adopt([thread])
        return future

    def adopt(self, threads: Iterable[threading.Thread]) -> None:
        with self._lock:
            self._threads = [each for each in (*self._threads, *threads) if each.is_alive()]

    @contextmanager
    def adopting(self, function: str) -> Iterator[None]:
        """Adopt the threads that a library starts for its ``function`` within the block."""
        before = set(threading.enumerate())
        yield
        started = (each for each in threading.enumerate() if each not in before)
        self.adopt(each for each in started if each.name.endswith(f"({function})"))

    def join(self) -> None:
        while self._threads:
            with self._lock:
                threads, self._threads = self._threads, []
            for thread in threads:
                thread.join(_END_S)
