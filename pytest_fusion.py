"""pytest plugin with the fixture ``datacenter``.

Every start of pytest imports this module, also in projects with a ``cluster`` of their own. So it
lies outside that package, and imports the library only for a test that asks for the fixture.
"""

from __future__ import annotations

import os
from collections.abc import Generator, Iterable, Iterator
from contextlib import ExitStack
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

import pytest

if TYPE_CHECKING:
    from cluster.api.datacenter import Datacenter

_OPTIONS = (
    "source",
    "seed",
    "seeds",
    "name",
    "platform",
    "policy",
    "datasets",
    "speed",
    "run_programs",
    "publish",
)
_IN_USE = pytest.StashKey[tuple["Datacenter", pytest.TempPathFactory]]()


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    group = parser.getgroup("datacenter", "emulated datacenter")
    group.addoption(
        "--datacenter-world",
        choices=("simulated", "live"),
        default="simulated",
        help="where the 'datacenter' fixture runs: in virtual time (default) or in real processes",
    )
    group.addoption(
        "--datacenter-seed", type=int, metavar="N", help="run each test with only this seed"
    )
    # pytest would rewrite the asserts of all our modules, which makes their import many times as
    # slow. It has no public way to take that back.
    getattr(pluginmanager.rewrite_hook, "_must_rewrite", set()).difference_update(
        ("cluster", "fusion", "fusion_gym")
    )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        "datacenter(source='demo', *, seed, seeds, name, platform, policy, datasets, speed, "
        "run_programs, publish): what the 'datacenter' fixture starts; with seeds, the test runs "
        "once per seed",
    )


@pytest.hookimpl(trylast=True)
def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Run each case once for each of its seeds."""
    if "datacenter" not in metafunc.fixturenames:
        return
    outer = _marks_of(metafunc.definition)
    if not (cases := metafunc._calls):
        _add_seeds(metafunc, outer)
        return
    # A ``pytest.param`` may have seeds of its own, and pytest has no public way to extend one case.
    extended = []
    for case in cases:
        metafunc._calls = [case]
        _add_seeds(metafunc, (*outer, *case.marks))
        own = len(case._idlist)
        for each in metafunc._calls:  # the seed comes first in the name of a test
            extended.append(replace(each, _idlist=[*each._idlist[own:], *case._idlist]))
    metafunc._calls = extended


def _add_seeds(metafunc: pytest.Metafunc, marks: Iterable[pytest.Mark]) -> None:
    if (given := _merged(marks).get("seeds")) is None:
        return
    # An iterator would be empty for the second test of a class or module with this marker.
    if not hasattr(given, "__len__") or isinstance(given, str) or not len(given):
        raise _misuse(f"seeds: {given!r} is not a list of seeds, such as range(20)")
    only = metafunc.config.getoption("datacenter_seed")
    seeds = list(given) if only is None else [only]
    metafunc.parametrize("datacenter", seeds, indirect=True, ids=lambda seed: f"seed={seed}")


@pytest.fixture
def datacenter(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Datacenter]:
    """A new datacenter whose VMs run: the one that the marker ``datacenter`` names, or demo."""
    try:
        from cluster.api.fixture import start_datacenter
        from fusion.errors import FusionError
    except ModuleNotFoundError as error:
        if (package := (error.name or "").partition(".")[0]) not in ("cluster", "fusion"):
            raise
        text = f"datacenter: {__import__(package)!r} shadows the emulator's package; rename it"
        raise pytest.fail.Exception(text, pytrace=False) from None

    world, base = request.config.getoption("datacenter_world"), tmp_path_factory.getbasetemp()
    locks = base.parent if hasattr(request.config, "workerinput") else base
    with ExitStack() as held:
        try:
            started = start_datacenter(_options(request), world, locks, held)
        except FusionError as error:
            raise pytest.fail.Exception(f"datacenter: {error}", pytrace=False) from None
        request.node.stash[_IN_USE] = started, tmp_path_factory
        held.callback(request.node.stash.__delitem__, _IN_USE)  # pytest keeps all tests
        yield started


@pytest.hookimpl(wrapper=True)
def pytest_runtest_call(item: pytest.Item) -> Iterator[None]:
    """Let the test itself fail for a violation at its end, and not its teardown."""
    yield
    if _IN_USE in item.stash and not (started := item.stash[_IN_USE][0]).closed:
        started.check()


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport(
    item: pytest.Item,
) -> Generator[None, pytest.TestReport, pytest.TestReport]:
    report = yield
    if report.failed and _IN_USE in item.stash:
        from cluster.api.failure_report import failure_report

        started, folders = item.stash[_IN_USE]
        folder = getattr(item, "funcargs", {}).get("tmp_path") or folders.mktemp("datacenter")
        report.sections.append(("datacenter", failure_report(started, folder / "datacenter-run")))
    return report


def _options(request: pytest.FixtureRequest) -> dict[str, Any]:
    """Return the arguments of ``simulate`` and ``launch`` for a test."""
    marks = _marks_of(request.node)
    if any(len(mark.args) + ("source" in mark.kwargs) > 1 for mark in marks):
        raise _misuse("it takes one source; use seed=N for a seed")
    options, only = _merged(marks), request.config.getoption("datacenter_seed")
    if unknown := sorted(set(options) - set(_OPTIONS)):
        raise _misuse(f"unknown argument {unknown[0]}; choose from {', '.join(_OPTIONS)}")
    if (seeds := options.pop("seeds", None)) is not None:
        if options.get("seed") is not None:
            raise _misuse("use seed or seeds, not both")
        if only is None and not (hasattr(request, "param") and request.param in seeds):
            raise _misuse(
                "seeds: must be known at collection time; make 'datacenter' an argument of the "
                "test or of a fixture, and apply the marker as a decorator or pytestmark. "
                "unittest.TestCase methods can only have one seed"
            )
    options["source"] = _beside(request.path.parent, options.get("source", "demo"))
    options["seed"] = getattr(request, "param", options.get("seed")) if only is None else only
    return options


def _marks_of(test: pytest.Item) -> list[pytest.Mark]:
    """Return the marks from that of the module to that of a ``pytest.param``."""
    of_case = test.callspec.marks if hasattr(test, "callspec") else []
    marks = []
    for node in test.listchain():
        # A class lists the marks of its bases first, and a function its innermost decorator.
        marks += node.own_markers if isinstance(node, pytest.Class) else node.own_markers[::-1]
    return [mark for mark in (*marks, *of_case) if mark.name == "datacenter"]


def _merged(marks: Iterable[pytest.Mark]) -> dict[str, Any]:
    """Return the options of all marks; a later one wins. ``seed`` and ``seeds`` count as one."""
    options: dict[str, Any] = {}
    for mark in marks:
        if mark.name == "datacenter":
            if mark.kwargs.keys() & {"seed", "seeds"}:
                options |= {"seed": None, "seeds": None}
            options |= dict(zip(["source"], mark.args, strict=False), **mark.kwargs)
    return options


def _beside(folder: Path, source: object) -> object:
    """Return the file beside the test if there is one, so that pytest may start in any folder."""
    is_path = isinstance(source, str) and not {"/", "."}.isdisjoint(source) and "\n" not in source
    if is_path or isinstance(source, os.PathLike):
        beside = folder / cast(str, source)
        return beside if beside.exists() else source
    return source


def _misuse(text: str) -> BaseException:
    return pytest.fail.Exception(f"marker datacenter: {text}", pytrace=False)
