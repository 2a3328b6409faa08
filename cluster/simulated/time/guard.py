"""Guard against real clocks, entropy, sockets and threads while simulated code runs."""

from __future__ import annotations

import os
import random  # noqa: TID251 - to refuse it
import socket
import sys
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from typing import Any

import numpy as np


class Forbidden(Exception):
    """Simulated code used a real clock, entropy, a socket or a thread."""


#: Functions of ``time`` that are refused.
_CLOCKS = (
    "time",
    "time_ns",
    "monotonic",
    "monotonic_ns",
    "perf_counter",
    "perf_counter_ns",
    "process_time",
    "sleep",
)
_TIME_SEAM = "take time from the Clock"
_CHANCE_SEAM = "use a Generator derived from the run's seed"
_NETWORK_SEAM = "reach peers through the Network"
_THREAD_SEAM = "do the work in the loop"

#: Modules that only pass a request on: the error names their caller.
_BETWEEN = {"random", "secrets", "uuid", "numpy", "threading", "concurrent", "socket", "tempfile"}

#: Loggers read the clock for each record; they get the emulated time.
_LOGGING = {"logging", "structlog"}
#: Conversion of emulated seconds, by clock: structlog reads ``time``, and logging ``time_ns``.
_LOGGED: dict[str, Callable[[float], float]] = {
    "time.time": float,
    "time.time_ns": lambda now_s: round(now_s * 1e9),
}


def _targets() -> list[tuple[Any, str, str, str]]:
    """Return the guarded functions: owner, attribute, name in messages, seam to use instead."""
    targets: list[tuple[Any, str, str, str]]
    targets = [(time, name, f"time.{name}", _TIME_SEAM) for name in _CLOCKS]
    targets += [(os, "urandom", "os.urandom", _CHANCE_SEAM)]
    targets += [(random, "_urandom", "os.urandom", _CHANCE_SEAM)]
    common = random.random.__self__  # type: ignore[attr-defined]
    targets += [
        (random, name, f"random.{name}", _CHANCE_SEAM)
        for name in random.__all__
        if getattr(getattr(random, name), "__self__", None) is common
    ]
    legacy = np.random.random.__self__  # type: ignore[attr-defined]
    targets += [
        (np.random, name, f"numpy.random.{name}", _CHANCE_SEAM)
        for name in np.random.__all__
        if getattr(getattr(np.random, name), "__self__", None) is legacy
    ]
    targets += [(socket.socket, "__init__", "socket.socket", _NETWORK_SEAM)]
    targets += [(threading.Thread, "start", "threading.Thread.start", _THREAD_SEAM)]
    return targets


class Guard:
    """Refuses, in the thread that entered it, everything that would make a run unrepeatable.

    ``report`` receives every refusal, because the code that caused it may handle the error.
    Outside of the block, and in other threads (such as that of a progress bar), everything works
    as usual. The guard replaces module attributes, so that functions imported by name before escape
    it; the linter's banned-api setting covers those in the project's code. The replacements stay
    until ``lift``, since a run enters and leaves its guard with every step from outside.
    """

    def __init__(self, now: Callable[[], float], report: Callable[[BaseException], None]) -> None:
        self.now = now
        self.report = report
        self._raised = False

    def __enter__(self) -> None:
        if not self._raised:
            self._raised = True
            _BARRIER.raise_()
        _ACTIVE_GUARDS[threading.get_ident()] = self

    def __exit__(self, *_: object) -> None:
        del _ACTIVE_GUARDS[threading.get_ident()]

    def lift(self) -> None:
        """Remove the replacements, once nothing will run under this guard."""
        if self._raised:
            self._raised = False
            _BARRIER.lower()


#: The guard of the simulated code that runs, by thread.
_ACTIVE_GUARDS: dict[int, Guard] = {}


@contextmanager
def suspend_guard() -> Iterator[None]:
    """Allow real clocks, entropy, sockets and threads within this block.

    It is meant for libraries whose result does not depend on clocks, and for work outside the
    simulated world, such as showing progress or talking to real programs.
    """
    thread = threading.get_ident()
    guard = _ACTIVE_GUARDS.pop(thread, None)
    try:
        yield
    finally:
        if guard is not None:
            _ACTIVE_GUARDS[thread] = guard


class _Barrier:
    """The replacements, in place for as long as any guard needs them."""

    def __init__(self) -> None:
        self._guards = 0
        self._originals: list[tuple[Any, str, Any]] = []

    def raise_(self) -> None:
        self._guards += 1
        if self._guards == 1:
            for owner, name, what, seam in _targets():
                original = getattr(owner, name)
                self._originals.append((owner, name, original))
                setattr(owner, name, _refusal(original, what, seam))

    def lower(self) -> None:
        self._guards -= 1
        if not self._guards:
            for owner, name, original in self._originals:
                setattr(owner, name, original)
            self._originals.clear()


_BARRIER = _Barrier()


def _refusal(original: Any, what: str, seam: str) -> Any:
    get_ident = threading.get_ident

    def refuse(*args: Any, **kwargs: Any) -> Any:
        guard = _ACTIVE_GUARDS.get(get_ident())
        if guard is None:
            return original(*args, **kwargs)
        frame = sys._getframe(1)
        while _package(frame) in _BETWEEN and frame.f_back is not None:
            frame = frame.f_back
        if what in _LOGGED and _package(frame) in _LOGGING:
            return _LOGGED[what](guard.now())
        if _is_importing_logger(frame):
            return original(*args, **kwargs)
        where = f"{frame.f_globals.get('__name__')}.{frame.f_code.co_qualname}"
        error = Forbidden(
            f"{where} (line {frame.f_lineno}) calls {what} in the simulated world; {seam}"
        )
        guard.report(error)  # so that the run fails, even if the caller handles the error
        raise error

    return refuse


def _is_importing_logger(frame: Any) -> bool:
    """Return whether ``frame`` belongs to the import of a logger, which its first line causes."""
    while frame is not None:
        if frame.f_code.co_name == "<module>" and _package(frame) in _LOGGING:
            return True
        frame = frame.f_back
    return False


def _package(frame: Any) -> str:
    return str(frame.f_globals.get("__name__", "")).partition(".")[0]
