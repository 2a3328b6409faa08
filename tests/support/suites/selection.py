"""Plugin of pytest with ``--suite``, which selects cases by their markers, and orders them."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

import pytest

from tests.support.plugins.launch_world import world_of
from tests.support.plugins.seeded_tests import name_with_listed_seed
from tests.support.suites import default_run, division, night, notes, times
from tests.support.suites.division import LONG, NIGHTLY, SHORT, SUITES, Case
from tests.support.suites.times import Records, function_of

#: A test may take this many times its recorded time, since the machine may be slow or busy.
_PATIENCE = 30


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--suite", choices=SUITES, help="run only the cases of this suite")


@pytest.hookimpl(wrapper=True)
def pytest_collection_modifyitems(
    config: pytest.Config, items: list[pytest.Item]
) -> Iterator[None]:
    collected = list(items)  # so that -m and -k move no case to another suite
    result = yield
    is_default_run = default_run.applies(config)
    suite = SHORT if is_default_run else config.option.suite
    recorded = Records(config.rootpath)
    for item in items:
        item.stash[night.EXPECTED_S] = _expected_s(item, recorded)
        _extend_time_limit(item)
    if is_default_run and (failures := default_run.failures_to_repeat(config, items)):
        _keep(config, items, failures)
        items.sort(key=_has_launch)
    elif suite:
        _check_functions(collected)
        _mark_by_times(collected, recorded)
        selected = [item for item in items if _is_in(suite, item)]
        notes.append_once(config, notes.SELECTED, _account(selected, items))
        _keep(config, items, {item.nodeid for item in selected})
        if suite != NIGHTLY:
            _put_slow_files_first(items)
            # A launch leaves threads and Ray running, and other tests fork or count threads.
            items.sort(key=_has_launch)
    elif not _asks_for_nightly_cases(config):
        _keep(config, items, {it.nodeid for it in items if not it.get_closest_marker(NIGHTLY)})
    return result


def _is_in(suite: str, item: pytest.Item) -> bool:
    marks = {mark.name for mark in item.iter_markers()}
    is_ungated_launch = "live" in marks and marks.isdisjoint(("gate", "sample"))
    if is_ungated_launch or not marks.isdisjoint((NIGHTLY, "further")):
        return suite == NIGHTLY
    if suite == NIGHTLY:
        return "hypothesis" in marks  # it gets a new seed
    return suite == (SHORT if "sample" in marks else LONG)


def _check_functions(items: Sequence[pytest.Item]) -> None:
    """Refuse a function without a launch that would run only at night."""
    by_day = (it for it in items if _has_launch(it) or not it.get_closest_marker(NIGHTLY))
    if hidden := _functions(items) - _functions(by_day):
        names = ", ".join(sorted(hidden))
        raise pytest.UsageError(
            f"a test without a launch needs a case that is not nightly: {names}"
        )


def _mark_by_times(items: Sequence[pytest.Item], recorded: Records) -> None:
    cases = []
    for item in items:
        own = recorded.find(item.nodeid)
        if own and not (_has_launch(item) or item.get_closest_marker(NIGHTLY)):
            fixtures = _shared_fixtures(item, recorded).items()
            cases.append(Case(item.nodeid, own.total_s, {it: at.total_s for it, at in fixtures}))
    marked = {"sample": division.sample(cases), "further": division.further(cases)}
    for item in items:
        for marker in (marker for marker, names in marked.items() if item.nodeid in names):
            item.add_marker(marker)


def _account(selected: Sequence[pytest.Item], among: Sequence[pytest.Item]) -> Iterator[str]:
    for live, title in ((False, "Without a launch"), (True, "With a launch")):
        some, whole = ([it for it in of if _has_launch(it) == live] for of in (selected, among))
        if whole:
            yield (
                f"{title}, selected: {len(some):,} of {len(whole):,} cases, "
                f"{len(_functions(some)):,} of {len(_functions(whole)):,} functions."
            )


def _functions(items: Iterable[pytest.Item]) -> set[str]:
    return {function_of(item.nodeid) for item in items}


def _shared_fixtures(item: pytest.Item, recorded: Records) -> Mapping[str, times.Time]:
    definitions = (found[-1] for found in item._fixtureinfo.name2fixturedefs.values())
    shared = (each for each in definitions if each.scope != "function")
    names = (times.fixture_name(each.baseid, each.argname, world_of(item)) for each in shared)
    return {name: time for name in names if (time := recorded.find(name)) is not None}


def _expected_s(item: pytest.Item, recorded: Records) -> float:
    """Return the time that a case would take alone; nothing for a new one."""
    own = recorded.find(name_with_listed_seed(item)) or times.Time()
    return sum(time.total_s for time in (own, *_shared_fixtures(item, recorded).values()))


def _extend_time_limit(item: pytest.Item) -> None:
    if item.get_closest_marker("timeout") or item.config.getoption("--timeout") is not None:
        return
    limit_s = _PATIENCE * item.stash[night.EXPECTED_S]
    if limit_s > float(item.config.getini("timeout") or 0) > 0:
        item.add_marker(pytest.mark.timeout(limit_s))


def _asks_for_nightly_cases(config: pytest.Config) -> bool:
    """Unasked, they would make the tests of one folder take a quarter of an hour."""
    names_a_test = any("::" in argument for argument in config.args)
    asks_for_seeds = config.option.seeds or config.option.new_seed is not None
    return bool(names_a_test or asks_for_seeds or NIGHTLY in config.option.markexpr)


def _has_launch(item: pytest.Item) -> bool:
    return item.get_closest_marker("live") is not None


def _keep(config: pytest.Config, items: list[pytest.Item], names: set[str]) -> None:
    config.hook.pytest_deselected(items=[item for item in items if item.nodeid not in names])
    items[:] = [item for item in items if item.nodeid in names]


def _put_slow_files_first(items: list[pytest.Item]) -> None:
    """Workers take one file after the other, and so they end at about the same time."""
    seconds = defaultdict(float)
    for item in items:
        seconds[item.path] += item.stash[night.EXPECTED_S]
    items.sort(key=lambda item: (-seconds[item.path], item.path))
