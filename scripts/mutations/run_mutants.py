"""Run the quick tests against mutants.

    python -m scripts.mutations.run_mutants MUTANTS RESULTS [TESTS...]

All tests run once, to find the lines that each reaches. Then each mutant replaces the code of its
function in a fork, which runs the tests of its line until one fails. No source file is changed.
"""

from __future__ import annotations

import gc
import json
import os
import resource
import signal
import sys
import time
import tomllib
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path
from types import CodeType, FunctionType
from typing import Any

import coverage
import pytest
import structlog
from _pytest.tmpdir import tmppath_result_key

from tests.support.suites import times

RULES = tomllib.loads(Path(__file__).with_name("rules.toml").read_text())
#: Longest recorded time of a quick test.
QUICK_S = 0.3
#: Processor time after which no further test begins for a mutant.
BUDGET_S = float(os.environ.get("BUDGET_S", "10"))
#: Processor time after which a mutant counts as an endless loop.
ENDLESS_S = BUDGET_S + 1.5
OUTCOMES = {0: "survived", 1: "caught", -signal.SIGPROF: "endless", -signal.SIGALRM: "endless"}
Mutant = dict[str, Any]


def passes(item: pytest.Item) -> bool:
    """Run a test without a report, which would take longer than the test."""
    item._initrequest()  # type: ignore[attr-defined]
    try:
        try:
            item.session._setupstate.setup(item)
            item.stash[tmppath_result_key] = {}  # where ``tmp_path`` expects the reports
            item.runtest()
        finally:
            item.session._setupstate.teardown_exact(None)
    except BaseException:
        return False
    return True


def codes(code: CodeType) -> Iterator[CodeType]:
    yield code
    for constant in code.co_consts:
        if isinstance(constant, CodeType):
            yield from codes(constant)


def apply(mutant: Mutant, functions: list[FunctionType]) -> None:
    lines = Path(mutant["path"]).read_text().split("\n")
    (first, start), (last, end) = mutant["start"], mutant["end"]
    lines[first - 1 : last] = [lines[first - 1][:start] + mutant["new"] + lines[last - 1][end:]]
    module = compile("\n".join(lines), mutant["path"], "exec", dont_inherit=True)
    mutated = {(one.co_qualname, one.co_firstlineno): one for one in codes(module)}
    for function in functions:
        old = function.__code__
        if old.co_firstlineno <= first and "<" not in old.co_qualname:
            function.__code__ = mutated[old.co_qualname, old.co_firstlineno]


def try_mutant(mutant: Mutant, functions: list[FunctionType], items: list[pytest.Item]) -> str:
    if not items:
        return "unreached"
    if child := os.fork():
        return OUTCOMES.get(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), "invalid")
    try:
        resource.setrlimit(resource.RLIMIT_AS, (4 << 30, 4 << 30))
        signal.setitimer(signal.ITIMER_PROF, ENDLESS_S)
        signal.alarm(60)
        apply(mutant, functions)
        os._exit(not all(passes(item) for item in items if time.process_time() < BUDGET_S))
    finally:
        os._exit(2)


class Runner:
    """Plugin of pytest that replaces its loop over the tests."""

    def __init__(self, mutants: list[Mutant], results: Path) -> None:
        self.totals: Counter[tuple[str, str]] = Counter()
        self._mutants = mutants
        self._results = results
        self._paths = {str(Path(one["path"]).resolve()): one["path"] for one in mutants}
        self._cost_s: dict[pytest.Item, float] = {}
        self._reaching: defaultdict[tuple[str, int], set[pytest.Item]] = defaultdict(set)

    def pytest_sessionstart(self) -> None:
        from hypothesis import Phase, settings  # pytest has to import its plugin first

        phases = [Phase.explicit, Phase.generate]
        settings.register_profile("mutants", settings(), derandomize=True, phases=phases)
        settings.load_profile("mutants")

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        if session.testsfailed:
            raise session.Interrupted("errors during collection")
        self._trace(session.items)
        gc.unfreeze()
        functions = defaultdict(list)
        for one in gc.get_objects():
            if type(one) is FunctionType:
                functions[self._paths.get(one.__code__.co_filename)].append(one)
        gc.freeze()
        with self._results.open("w", buffering=1) as results:
            for mutant in self._mutants:
                outcome = try_mutant(mutant, functions[mutant["path"]], self._tests_of(mutant))
                self.totals[mutant["area"], outcome] += 1
                print(json.dumps(mutant | {"outcome": outcome}), file=results)
        return True

    def _trace(self, items: list[pytest.Item]) -> None:
        recorded = times.read(Path())
        tracer = coverage.Coverage(data_file=None, config_file=False, include=list(self._paths))
        passed = {}
        with tracer.collect():
            for item in items:
                recorded_s = (times.time_of(recorded, item.nodeid) or times.Time()).total_s
                if item.get_closest_marker("nightly") or recorded_s > QUICK_S:
                    continue
                tracer.switch_context(item.nodeid)
                began_s = time.process_time()
                if passes(item):
                    passed[item.nodeid] = item
                    self._cost_s[item] = time.process_time() - began_s
                else:
                    print(f"left out, since it fails without a mutant: {item.nodeid}")
        for absolute, path in self._paths.items():
            for line, names in tracer.get_data().contexts_by_lineno(absolute).items():
                self._reaching[path, line] = {passed[name] for name in names if name in passed}

    def _tests_of(self, mutant: Mutant) -> list[pytest.Item]:
        """Return the tests that reach a mutant; a module of the model has only the model's."""
        path = mutant["path"]
        top = f"tests/{Path(path).parts[0]}"
        folders = tuple(one for one in RULES[mutant["area"]]["tests"] if one.startswith(top))
        items = {item for line in mutant["lines"] for item in self._reaching[path, line]}
        own = [item for item in items if item.nodeid.startswith(folders)]
        return sorted(
            own, key=lambda item: (Path(path).stem not in item.path.name, self._cost_s[item])
        )


def main(listed: str, results: str, *tests: str) -> int:
    mutants = [json.loads(line) for line in Path(listed).read_text().splitlines()]
    folders = sorted({folder for one in mutants for folder in RULES[one["area"]]["tests"]})
    runner = Runner(mutants, Path(results))
    structlog.configure(logger_factory=structlog.ReturnLoggerFactory())
    status = pytest.main(["-q", "--timeout=0", *(tests or folders)], plugins=[runner])
    for (area, outcome), count in sorted(runner.totals.items()):
        print(area, outcome, count)
    return status


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
