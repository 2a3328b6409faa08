"""Plugin of pytest that records the times of tests, and selects a suite by them.

pytest --record-times [TESTS]    updates tests/times.json for the tests that pass
pytest --suite short             runs one suite; ``suites.py`` has the rules
"""

from __future__ import annotations

import json
import os
import time
from collections import defaultdict
from collections.abc import Iterator
from functools import cache
from pathlib import Path

import pytest

from tests.support.suites import CHEAP_S, NIGHTLY, SUITES, Case, OverBudget, divide

FILE = "tests/times.json"

#: A test may take this many times its recorded time, since the machine may be slow or busy.
_PATIENCE = 30

#: Seconds by file and test. A test whose cases are all cheap has one entry, with their mean.
Times = dict[str, dict[str, float]]


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--suite", choices=SUITES, help="run only the tests of this suite")
    parser.addoption("--record-times", action="store_true", help=f"write times to {FILE}")


def pytest_configure(config: pytest.Config) -> None:
    if config.getoption("--record-times"):
        config.pluginmanager.register(Recorder(config))


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(
    config: pytest.Config, items: list[pytest.Item]
) -> Iterator[None]:
    """Divide all collected tests, so that ``-m`` and ``-k`` move none to another suite."""
    collected = list(items)
    result = yield
    times = read(config.rootpath / FILE)
    usual_s = float(config.getini("timeout") or 0)
    for item in items:
        limit_s = _PATIENCE * (seconds_of(times, item.nodeid) or 0)
        own_limit = item.get_closest_marker("timeout") or config.getoption("--timeout") is not None
        if limit_s > usual_s > 0 and not own_limit:
            item.add_marker(pytest.mark.timeout(limit_s))
    suite = config.getoption("--suite")
    searches = [one for one in items if one.get_closest_marker(NIGHTLY)]
    if searches and not (suite or config.getoption("--seeds") or NIGHTLY in config.option.markexpr):  # else the tests of their folder would take a quarter of an hour
        config.hook.pytest_deselected(items=searches)
        items[:] = [one for one in items if one not in searches]
    if suite:
        try:
            suites = divide([case_of(item, times) for item in collected])
        except OverBudget as error:
            raise pytest.UsageError(str(error)) from None
        config.hook.pytest_deselected(items=[one for one in items if suites[one.nodeid] != suite])
        items[:] = [one for one in items if suites[one.nodeid] == suite]
    return result


def case_of(item: pytest.Item, times: Times) -> Case:
    marks = {mark.name for mark in item.iter_markers()}
    parameters = dict(item.callspec.params) if hasattr(item, "callspec") else {}
    seed = parameters.pop("seed", None)
    is_seeded = isinstance(seed, int)
    return Case(
        item.nodeid,
        seconds_of(times, item.nodeid),
        live="live" in marks,
        planted="planted" in marks,
        nightly=NIGHTLY in marks,
        seed=seed if is_seeded else None,
        series=f"{_without_parameters(item.nodeid)} {parameters!r}" if is_seeded else "",
    )


def read(file: Path) -> Times:
    return json.loads(file.read_text(encoding="utf-8")) if file.exists() else {}


def seconds_of(times: Times, name: str) -> float | None:
    file, _, test = name.partition("::")
    of_file = times.get(file, {})
    return of_file.get(test, of_file.get(_without_parameters(test)))


def updated(times: Times, measured: dict[str, float], root: Path) -> Times:
    """Return ``times`` with ``measured`` ones, and without tests that no longer exist."""
    cases = defaultdict(dict)
    for name, seconds in measured.items():
        file, _, test = name.partition("::")
        cases[file, _without_parameters(test)][test] = seconds
    new = defaultdict(dict, {file: dict(tests) for file, tests in times.items()})
    for (file, test), seconds in cases.items():
        tests = new[file]
        by_case = any(old.startswith(f"{test}[") for old in tests)
        if max(seconds.values()) < CHEAP_S and not by_case:
            seconds = {test: sum(seconds.values()) / len(seconds)}  # noqa: PLW2901
        tests.update({name: float(f"{each:.2g}") for name, each in seconds.items()})

    @cache
    def source(file: str) -> str:
        return (root / file).read_text(encoding="utf-8") if (root / file).exists() else ""

    present = {
        file: {
            test: round(seconds, 3)
            for test, seconds in sorted(tests.items())
            if _without_parameters(test).partition("::")[0] in source(file)
        }
        for file, tests in sorted(new.items())
    }
    return {file: tests for file, tests in present.items() if tests}


def _without_parameters(name: str) -> str:
    return name.partition("[")[0]


class Stopwatch:
    """Measures the time that work would take on an idle core, also on a busy machine."""

    def __init__(self) -> None:
        self._start = self._readings()

    def seconds(self) -> float:
        return max(now - start for now, start in zip(self._readings(), self._start, strict=True))

    @staticmethod
    def _readings() -> tuple[float, float]:
        """Return processor time with that of children, and time without waits for a core."""
        used = os.times()
        processor_s = time.process_time() + used.children_user + used.children_system
        try:
            queued_s = int(Path("/proc/self/schedstat").read_bytes().split()[1]) / 1e9
        except OSError:
            queued_s = 0.0
        return processor_s, time.perf_counter() - queued_s


class Recorder:
    """Measures each test where it runs, and writes all times in the main process.

    A fixture that tests share counts for each of them, since a suite may have only one of them.
    """

    def __init__(self, config: pytest.Config) -> None:
        self._config = config
        self._shared_s: dict[str, float] = {}
        self._set_up_s = 0.0
        self._stopwatch = Stopwatch()
        self._measured: dict[str, float] = {}
        self._passed: set[str] = set()

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_logstart(self) -> None:
        self._stopwatch, self._set_up_s = Stopwatch(), 0.0

    @pytest.hookimpl(wrapper=True)
    def pytest_fixture_setup(self, fixturedef: pytest.FixtureDef) -> Iterator[None]:
        if fixturedef.scope == "function":
            return (yield)
        stopwatch = Stopwatch()
        try:
            return (yield)
        finally:
            self._shared_s[fixturedef.argname] = seconds = stopwatch.seconds()
            self._set_up_s += seconds

    @pytest.hookimpl(wrapper=True)
    def pytest_runtest_makereport(self, item: pytest.Item) -> Iterator[None]:
        report = yield
        if report.when == "teardown":
            shared_s = sum(self._shared_s.get(name, 0.0) for name in item.fixturenames)
            report.seconds = max(self._stopwatch.seconds() - self._set_up_s, 0.0) + shared_s
        return report

    def pytest_runtest_logreport(self, report: pytest.TestReport) -> None:
        if report.when == "call" and report.passed:
            self._passed.add(report.nodeid)
        if report.when == "teardown" and report.nodeid in self._passed:
            self._measured[report.nodeid] = report.seconds

    def pytest_sessionfinish(self) -> None:
        if not hasattr(self._config, "workerinput"):
            file = self._config.rootpath / FILE
            times = updated(read(file), self._measured, self._config.rootpath)
            file.write_text(f"{json.dumps(times, indent=0)}\n", encoding="utf-8")
