"""A run of pytest without a selection, in a small project of its own."""

import pytest

from tests.support.suites import times
from tests.support.suites.small_project import Project
from tests.support.suites.times import Time

HINT = "pytest runs the short suite"


@pytest.fixture
def project(tmp_path):
    """A project whose short suite has the cases ``quick`` and ``packed``."""
    project = Project(tmp_path)
    project.write(
        "test_a.py",
        "def test_quick(): note('quick')\n"
        "def test_slow(): flaky('slow') if os.path.exists('broken') else note('slow')",
    )
    for name, marker in (("packed", "sample"), ("other", "gate")):
        test = f"@pytest.mark.live\n@pytest.mark.{marker}\ndef test_x(): note('{name}')"
        project.write(f"live/test_{name}.py", test)
    recorded = {
        "tests/test_a.py::test_quick": Time(1, 0),
        "tests/test_a.py::test_slow": Time(500, 0),
        "tests/live/test_packed.py::test_x": Time(9, 0),
        "tests/live/test_other.py::test_x": Time(9, 0),
    }
    times.write(project.root, recorded)
    return project


def test_it_has_the_cases_of_the_short_suite(project):
    code, ran = project.suite("short")
    assert (code, sorted(ran)) == (0, ["packed", "quick"])
    assert HINT not in project.output
    assert project.outcome("pytest") == (0, ["quick", "packed"])
    assert HINT in project.output
    assert "make test-long" in project.output


@pytest.mark.parametrize(("options", "folder"), [("-x -q", ""), ("-n auto", ""), ("", "tests")])
def test_it_has_them_with_other_options_and_runs_launches_last(project, options, folder):
    assert project.outcome("pytest", *options.split(), folder=folder) == (0, ["quick", "packed"])
    assert HINT in project.output


@pytest.mark.parametrize(
    ("arguments", "folder", "expected"),
    [
        ("tests", "", "other packed quick slow"),
        ("-k slow", "", "slow"),
        ("-m live", "", "other packed"),
        ("--seeds 5", "", "other packed quick slow"),
        ("", "tests/live", "other packed"),
    ],
)
def test_a_selection_reaches_beyond_the_short_suite(project, arguments, folder, expected):
    code, ran = project.outcome("pytest", *arguments.split(), folder=folder)
    assert (code, sorted(ran)) == (0, expected.split())
    assert HINT not in project.output


def test_the_last_failures_are_repeated_and_without_any_the_short_suite_runs(project):
    (project.root / "broken").touch()
    assert project.outcome("pytest", "-k", "slow") == (1, ["slow"])
    (project.root / "broken").unlink()
    assert project.outcome("pytest", "--lf") == (0, ["slow"])
    assert project.outcome("pytest", "--lf") == (0, ["quick", "packed"])


@pytest.mark.parametrize(
    ("options", "scheduler", "seed"),
    [("", "LoadFileScheduling", "0"), ("--dist=load --hypothesis-seed=7", "LoadScheduling", "7")],
)
def test_it_has_the_settings_of_the_short_suite_by_default(tmp_path, options, scheduler, seed):
    project = Project(tmp_path)
    project.write(
        "test_a.py", "def test_x(pytestconfig): note(pytestconfig.option.hypothesis_seed)"
    )
    times.write(project.root, {"tests/test_a.py::test_x": Time(1, 0)})
    assert project.outcome("pytest", "-v", "-n=1", *options.split()) == (0, [seed])
    assert scheduler in project.output
