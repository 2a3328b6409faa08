"""pytest plugin with the fixture ``datacenter``.

Every start of pytest imports this module, so it imports the library only for a test that needs it.
"""

from __future__ import annotations

import os
from collections.abc import Generator, Iterator
from pathlib import Path
from typing import TYPE_CHECKING, Any, cast

import pytest

if TYPE_CHECKING:
    from cluster.api.datacenter import Datacenter

_OPTIONS = ("source", "seed", "seeds", "policy", "datasets", "speed", "run_programs", "publish")
_IN_USE = pytest.StashKey[tuple["Datacenter", pytest.TempPathFactory]]()


def pytest_addoption(parser: pytest.Parser, pluginmanager: pytest.PytestPluginManager) -> None:
    group = parser.getgroup("datacenter", "emulated datacenter")
    group.addoption(
        "--datacenter-world",
        choices=("simulated", "live"),
        default="simulated",
        help="where the fixture 'datacenter' runs: in virtual time (default), or in real processes",
    )
    group.addoption(
        "--datacenter-seed", type=int, metavar="N", help="run each test with this seed alone"
    )
    # pytest would rewrite the asserts of all our modules, which makes their import many times as
    # slow. It has no public way to take that back.
    getattr(pluginmanager.rewrite_hook, "_must_rewrite", set()).difference_update(
        ("cluster", "fusion", "fusion_gym")
    )


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line(
        "markers",
        "datacenter(source='demo', *, seed, seeds, policy, datasets, speed, run_programs, "
        "publish): what the fixture 'datacenter' starts; with seeds, the test runs once for each",
    )


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    marker = metafunc.definition.get_closest_marker("datacenter")
    if marker is None or "datacenter" not in metafunc.fixturenames:
        return
    if (given := marker.kwargs.get("seeds")) is None:
        return
    # An iterator would be empty for the second test of a class or module with this marker.
    if not hasattr(given, "__len__") or isinstance(given, str) or not len(given):
        raise _misuse(f"seeds: {given!r} is not a list of seeds; write, for example, range(20)")
    only = metafunc.config.getoption("datacenter_seed")
    seeds = list(given) if only is None else [only]
    metafunc.parametrize("datacenter", seeds, indirect=True, ids=lambda seed: f"seed={seed}")


@pytest.fixture
def datacenter(
    request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory
) -> Iterator[Datacenter]:
    """A new datacenter whose VMs run: the one that the marker ``datacenter`` names, or demo."""
    from cluster.api.datacenter import Datacenter
    from fusion.errors import FusionError

    start, options = Datacenter.simulate, _options(request)
    if request.config.getoption("datacenter_world") == "live":
        start = Datacenter.launch
        options["name"] = f"pytest-{os.getpid()}"  # beside those of other workers and of the user
    try:
        started = start(**options)
    except FusionError as error:
        raise pytest.fail.Exception(f"datacenter: {error}", pytrace=False) from None
    request.node.stash[_IN_USE] = started, tmp_path_factory
    try:
        yield started
    finally:
        del request.node.stash[_IN_USE]  # pytest keeps all tests until its end
        started.close()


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
    marker = request.node.get_closest_marker("datacenter")
    given, options = ((), {}) if marker is None else (marker.args, dict(marker.kwargs))
    if len(given) + ("source" in options) > 1:
        raise _misuse("it takes one source; write seed=N for a seed")
    if unknown := sorted(set(options) - set(_OPTIONS)):
        raise _misuse(f"it has no {unknown[0]}, but {', '.join(_OPTIONS)}")
    if options.pop("seeds", None) is not None and options.get("seed") is not None:
        raise _misuse("write seed or seeds, not both")
    source = given[0] if given else options.get("source", "demo")
    options["source"] = _beside(request.path.parent, source)
    only = request.config.getoption("datacenter_seed")
    options["seed"] = getattr(request, "param", options.get("seed")) if only is None else only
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
