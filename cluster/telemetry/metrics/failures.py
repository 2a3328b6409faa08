"""Failures of collectors. Alerts need the other metrics most when one collector has a defect."""

from __future__ import annotations

import logging
from collections.abc import Callable, Iterable, Iterator
from traceback import walk_tb

# Not structlog, whose lines a simulation suppresses, or adds to the record of its run.
log = logging.getLogger(__name__)


class ScrapeDropped(ConnectionAbortedError):
    """A scrape gets no answer on purpose, since its party hangs or has ended."""


def collect_all[T](parts: Iterable[Callable[[], Iterable[T]]]) -> Iterator[T]:
    """Yield the results of all ``parts``, and only then raise the failures of some, as a group."""
    failures: list[Exception] = []
    for part in parts:
        try:
            yield from part()
        except ScrapeDropped:
            raise
        except ExceptionGroup as group:
            failures += group.exceptions
        except Exception as failure:
            failures.append(failure)
    if failures:
        raise ExceptionGroup("metric collectors failed", failures)


class CollectorGuard:
    """Logs the failures of collectors. Each is logged once, since it recurs in every scrape."""

    def __init__(self) -> None:
        self._logged: dict[object, str] = {}  # by the lines that have raised it

    @property
    def failures(self) -> list[str]:
        """Descriptions of the failures so far."""
        return list(self._logged.values())

    def collect[T](self, parts: Iterable[Callable[[], Iterable[T]]]) -> Iterator[T]:
        """Yield the results of all ``parts``; of one that fails, those before its failure."""
        try:
            yield from collect_all(parts)
        except ExceptionGroup as group:
            for failure in group.exceptions:
                self._log(failure)

    def _log(self, failure: Exception) -> None:
        lines = frozenset((frame.f_code, line) for frame, line in walk_tb(failure.__traceback__))
        if lines not in self._logged:
            text = self._logged[lines] = f"{type(failure).__name__}: {failure}"
            log.error("a metric collector failed: %s", text, exc_info=failure)
