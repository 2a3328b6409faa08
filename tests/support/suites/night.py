"""Plugin of pytest that runs cases until a deadline, and lets the next run continue from there.

The position is a file with the name of the first case that has not run. After the last case comes
the first one again.
"""

from __future__ import annotations

import math
import time
from collections.abc import Iterator, Sequence
from pathlib import Path

import pytest

from tests.support.suites import notes

#: Time that a case is expected to take, with its fixtures.
EXPECTED_S = pytest.StashKey[float]()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--position", type=Path, help="file with the case to begin with; is updated")
    parser.addoption(
        "--deadline", type=float, default=math.inf, help="with --position: the end, as a Unix time"
    )


def pytest_configure(config: pytest.Config) -> None:
    if config.option.position:
        config.pluginmanager.register(Round(config))


def index_of(position: str, names: Sequence[str]) -> int:
    """Return where to begin among names that are in the order of their files."""
    if position in names:
        return names.index(position)
    file = position.partition("::")[0]  # the case is gone, and maybe its file
    return next((at for at, name in enumerate(names) if name.partition("::")[0] >= file), 0)


class Round:
    """Orders and stops the cases where they run, and writes the position in the main process."""

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._file: Path = config.option.position
        self._names: Sequence[str] = ()
        self._ended: set[str] = set()
        self._has_begun = self._is_over = False

    @pytest.hookimpl(wrapper=True, tryfirst=True)  # after all selections
    def pytest_collection_modifyitems(self, items: list[pytest.Item]) -> Iterator[None]:
        result = yield
        items.sort(key=lambda item: item.nodeid.partition("::")[0])
        position = self._file.read_text(encoding="utf-8").strip() if self._file.exists() else ""
        first = index_of(position, [item.nodeid for item in items])
        items[:] = [*items[first:], *items[:first]]
        self._names = [item.nodeid for item in items]
        return result

    @pytest.hookimpl(optionalhook=True)
    def pytest_xdist_node_collection_finished(self, ids: Sequence[str]) -> None:
        self._names = ids

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self, item: pytest.Item) -> bool | None:
        """Pass over all cases from the first that would end too late."""
        if not self._has_begun:
            self._has_begun, self._is_over = True, not self._fits(item)
        return self._is_over or None

    @pytest.hookimpl(wrapper=True, trylast=True)
    def pytest_runtest_teardown(
        self, item: pytest.Item, nextitem: pytest.Item | None
    ) -> Iterator[None]:
        """End the shared fixtures with the last case that runs; later, their failures are lost."""
        try:
            return (yield)
        finally:
            if nextitem is not None and not self._fits(nextitem):
                self._is_over = True
                item.session._setupstate.teardown_exact(None)

    def _fits(self, item: pytest.Item) -> bool:
        """The case at the position runs anyhow, or short runs would never get past a slow one."""
        ends_s = time.time() + item.stash[EXPECTED_S]
        return item.nodeid == self._names[0] or ends_s <= self._config.option.deadline

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "teardown" or report.failed:  # a worker that dies reports no teardown
            self._ended.add(report.nodeid)

    def pytest_sessionfinish(self) -> None:
        if hasattr(self._config, "workerinput") or not self._names:
            return
        waiting = [name for name in self._names if name not in self._ended]
        line = f"{len(self._ended):,} of {len(self._names):,} cases have run."
        if waiting:
            self._file.write_text(f"{waiting[0]}\n", encoding="utf-8")
            line += f" The next run begins with {waiting[0]}"
        notes.append_once(self._config, notes.SELECTED, [f"  {line}"])
