"""The program that runs a suite, and its plugins, in a small project of their own."""

import time

import pytest

from tests.support.suites import repetition, times
from tests.support.suites.__main__ import parse
from tests.support.suites.small_project import ROOT, Project
from tests.support.suites.times import Time


@pytest.fixture
def project(tmp_path):
    return Project(tmp_path)


def test_a_test_without_a_launch_is_never_repeated(project):
    project.write("test_a.py", "def test_x(): flaky('x')\ndef test_y(): pytest.skip('no program')")
    (project.root / repetition.FILE).write_text('"tests/test_a.py" = "no launch"')
    assert project.suite("long", "--part=model") == (1, ["x"])
    summary = project.text("test-results/long-model/summary.txt")
    assert "Skipped:\n  tests/test_a.py::test_y: no program\n" in summary
    assert "Failed:\n  tests/test_a.py::test_x\n" in summary


@pytest.mark.parametrize(
    ("other", "code"), [("note('y')", 0), ("flaky('y')", 1)], ids=["alone", "with an unlisted one"]
)
def test_a_live_test_is_repeated_only_if_it_is_listed(project, other, code):
    marks = "pytestmark = [pytest.mark.live, pytest.mark.gate]"
    tests = f"{marks}\ndef test_x(): flaky('x')\ndef test_y(): {other}"
    project.write("live/test_packed.py", tests)
    (project.root / repetition.FILE).write_text('"tests/live/test_packed.py::test_x" = "a reason"')
    assert project.suite("long", "--part=live") == (code, ["x", "y", "x"])
    summary = project.text("test-results/long-live/summary.txt")
    assert "allows:\n  tests/live/test_packed.py::test_x\n" in summary


@pytest.mark.parametrize(
    "tests",
    [
        "import no_such_module",
        "def test_x(): import os; os._exit(0)",
        "def test_x(): pytest.exit('enough')",
        "@pytest.mark.nightly\ndef test_x(): ...",
    ],
    ids=["import", "crash", "exit", "only nightly"],
)
def test_a_run_without_a_verdict_on_all_tests_fails(project, tests):
    project.write("test_a.py", tests)
    assert project.suite("long", "--part=model") == (1, [])


def test_a_crash_ends_the_run_and_repeats_nothing(project):
    crash = "def test_x(): note('x'); import os; os._exit(0)"
    project.write("test_a.py", f"def test_w(): note('w')\n{crash}\ndef test_y(): note('y')")
    assert project.suite("long", "--part=model") == (1, ["w", "x"])
    assert "further cases have not run" in project.text("test-results/long-model/summary.txt")


def test_a_shared_fixture_can_fail_a_night_that_ends_among_its_cases(project):
    project.write(
        "test_a.py",
        "@pytest.fixture(scope='module')\ndef shared(): yield; assert False\n"
        "NIGHT = [pytest.param(it, marks=pytest.mark.nightly) for it in 'xy']\n"
        "@pytest.mark.parametrize('it', ['day', *NIGHT])\n"
        "def test_x(shared, it): note(it)",
    )
    recorded = {
        "tests/test_a.py::test_x[day]": Time(1, 0),
        "tests/test_a.py::test_x[y]": Time(3600, 0),
    }
    times.write(project.root, recorded)
    night = ("pytest", "--suite=nightly", "-n=1", f"--deadline={time.time() + 1800}")
    assert project.outcome(*night) == (1, ["x"])


def test_each_case_is_in_one_suite_and_each_function_runs_by_day(project):
    project.write(
        "test_a.py",
        "@pytest.mark.parametrize('it', ['fastest', 'quick', 'slow', 'new'])\n"
        "def test_x(it): note(it)\n"
        "def test_y(): note('only')",
    )
    project.write(
        "live/test_b.py",
        "pytestmark = pytest.mark.live\n"
        "@pytest.mark.gate\ndef test_x(): note('gate')\ndef test_y(): note('launch')",
    )
    seconds = {"x[fastest]": 0.01, "x[quick]": 0.02, "x[slow]": 1, "y": 500}
    times.write(project.root, {f"tests/test_a.py::test_{it}": Time(s) for it, s in seconds.items()})
    ran = {suite: sorted(project.suite(suite)[1]) for suite in ("short", "long", "nightly")}
    assert ran == {
        "short": ["fastest"],
        "long": ["gate", "new", "only", "quick"],
        "nightly": ["launch", "slow"],
    }
    assert "3 of 5 cases, 2 of 2 functions." in project.text("test-results/long/summary.txt")


def test_each_night_has_a_new_seed(project):
    project.write("test_a.py", "@pytest.mark.seeds(1)\ndef test_x(seed): note(seed)")
    (code, [first]) = project.suite("nightly", "--part=model")
    (again, [second]) = project.suite("nightly", "--part=model", "--minutes=30")
    assert (code, again) == (0, 0)
    assert len({"1", first, second}) == 3
    summary = project.text("test-results/nightly-model/summary.txt")
    assert f"--new-seed={second} " in summary
    assert "1 of 1 cases have run." in summary


@pytest.mark.parametrize(
    ("seed", "hours", "expected"), [(3, 0.5, "x"), (4, 0.5, "y"), (5, 1.5, "zxy")]
)
def test_the_seed_chooses_where_a_night_with_a_deadline_begins(project, seed, hours, expected):
    project.write(
        "test_a.py", "@pytest.mark.parametrize('it', list('xyz'))\ndef test_x(it): note(it)"
    )
    times.write(project.root, {"tests/test_a.py::test_x": Time(3600, 0)})
    options = (f"--new-seed={seed}", f"--deadline={time.time() + 3600 * hours}")
    assert project.outcome("pytest", "tests", *options) == (0, list(expected))


def test_work_and_waiting_are_recorded_apart_and_a_shared_fixture_once(project):
    project.write(
        "test_a.py",
        """
@pytest.fixture(scope="module")
def shared():
    began_s = time.process_time()
    while time.process_time() - began_s < 0.3: ...
def test_waiting(shared): time.sleep(0.3)
def test_failing(): assert False
""",
    )
    project.run("pytest", "--record-times")
    recorded = times.read(project.root)
    assert list(recorded) == ["tests/test_a.py::fixture shared", "tests/test_a.py::test_waiting"]
    shared, waiting = recorded.values()
    assert shared.processor_s >= 0.3 > waiting.processor_s
    assert waiting.waiting_s > 0.2


@pytest.mark.parametrize(
    "arguments",
    [
        "nightly --minutes=0",
        "nightly --minutes=nan",
        "nightly --minutes=soon",
        "long --minutes=1",
    ],
)
def test_options_that_cannot_take_effect_are_refused(arguments):
    with pytest.raises(SystemExit) as refusal:
        parse(arguments.split())
    assert refusal.value.code == 2


def test_the_list_names_cases_functions_or_files():
    failed = ["a.py::x[1]", "a.py::xy", "b.py::x", "b.py", "c.py::x[1]", "c.py::x[2]"]
    listed = ["a.py::x", "b.py", "c.py::x[2]"]
    assert repetition.repeatable(failed, listed) == ["a.py::x[1]", "b.py::x", "c.py::x[2]"]


def test_each_listed_test_exists_is_live_and_has_a_reason():
    listed = repetition.read(ROOT)
    assert times.still_present(ROOT, dict.fromkeys(listed, Time())).keys() == listed.keys()
    assert all(name.startswith(("tests/live/", "tests/browser/")) for name in listed)
    assert all(reason.strip() for reason in listed.values())
