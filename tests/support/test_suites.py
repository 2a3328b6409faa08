"""The division of tests by their times, and the plugins that record and report them."""

import json
import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.support.recorded_times import seconds_of, updated
from tests.support.suites import LONG, NIGHTLY, SHORT, SHORT_LIVE_FILES, Case, OverBudget, divide

ROOT = Path(__file__).parents[2]


def suites(*cases, budget_s=10.0):
    return list(divide(cases, budget_s).values())


def test_the_cheapest_tests_fill_the_budget():
    cases = [Case(f"a/t.py::{seconds}", seconds) for seconds in (6.0, 1.0, 5.0, 3.0)]
    assert suites(*cases) == [LONG, SHORT, SHORT, SHORT]


def test_planted_bugs_and_a_test_of_each_folder_come_first():
    cheap = [Case(f"a/t.py::{number}", 1.0) for number in range(3)]
    dear = [Case("a/t.py::bug", 4.0, planted=True), Case("b/t.py::x", 5.0), Case("b/t.py::y", 6.0)]
    assert suites(*cheap, *dear) == [SHORT, LONG, LONG, SHORT, SHORT, LONG]
    with pytest.raises(OverBudget, match="take 10 s"):
        suites(*cheap, *dear, budget_s=9.0)


def test_a_test_without_a_time_is_short():
    new = [Case(f"a/t.py::{seed}", None, live=True, seed=seed, series="s") for seed in (1, 2)]
    assert suites(*new, budget_s=0.0) == [SHORT, SHORT]


def test_live_tests_are_long_but_for_two_files():
    files = (*SHORT_LIVE_FILES, "tests/live/test_ha.py")
    assert all((ROOT / file).exists() for file in files)
    assert suites(*(Case(f"{file}::x", 1.0, live=True) for file in files)) == [SHORT, SHORT, LONG]


def test_only_seeds_that_follow_another_one_wait_for_the_night():
    seeds = [Case(f"a/t.py::{seed}", 1.0, seed=seed, series="s") for seed in (1, 2, 3, 1024)]
    other = Case("a/t.py::other", 1.0, seed=2, series="other")
    assert suites(*seeds, other, budget_s=1.0) == [SHORT, NIGHTLY, NIGHTLY, LONG, LONG]


def test_new_times_replace_old_ones_and_deleted_tests_go(tmp_path):
    (tmp_path / "t.py").write_text("def test_cheap(): ...\ndef test_dear(): ...\n")
    old = {"t.py": {"test_dear[a]": 9.0, "test_dear[b]": 8.0, "test_gone": 1.0}, "u.py": {"x": 1.0}}
    measured = {
        "t.py::test_dear[a]": 0.01,
        "t.py::test_cheap[1]": 0.01,
        "t.py::test_cheap[2]": 0.03,
    }
    times = updated(old, measured, tmp_path)
    assert times == {"t.py": {"test_cheap": 0.02, "test_dear[a]": 0.01, "test_dear[b]": 8.0}}
    assert seconds_of(times, "t.py::test_cheap[3]") == 0.02
    assert seconds_of(times, "t.py::test_dear[c]") is None


TESTS = """
import pytest

@pytest.mark.parametrize("seed", [1, 2])
def test_seeded(seed): ...

def test_skipped(): pytest.skip("no such program")

def test_failing(): assert False
"""


def test_the_plugins_in_a_run_of_their_own(tmp_path):
    (tmp_path / "tests").mkdir()
    (tmp_path / "tests/test_it.py").write_text(TESTS)

    def run(*options):
        plugins = ("-p", "tests.support.recorded_times", "-p", "tests.support.run_notes")
        return subprocess.run(
            [sys.executable, "-P", "-m", "pytest", "-p", "pytest_timeout", *plugins, *options],
            cwd=tmp_path,
            env={**os.environ, "PYTHONPATH": str(ROOT), "PYTEST_DISABLE_PLUGIN_AUTOLOAD": "1"},
            capture_output=True,
            text=True,
            check=False,
        ).stdout

    run("--record-times", "--skipped-to=skipped", "--failed-to=failed")
    assert (tmp_path / "skipped").read_text() == "tests/test_it.py::test_skipped: no such program\n"
    assert (tmp_path / "failed").read_text() == "tests/test_it.py::test_failing\n"
    file = tmp_path / "tests/times.json"
    recorded = json.loads(file.read_text())["tests/test_it.py"]
    assert {name.partition("[")[0] for name in recorded} == {"test_seeded"}

    file.write_text(json.dumps({"tests/test_it.py": {"test_seeded[1]": 1, "test_seeded[2]": 1}}))
    nightly = run("--suite=nightly", "-v")
    assert "test_seeded[2] PASSED" in nightly
    assert "1 passed, 3 deselected" in nightly


def test_a_test_keeps_its_cheapest_case_however_dear_that_is():
    times = {"a[x]": 90.0, "a[y]": 60.0, "b[x]": 1.0, "b[y]": 24.0, "b[z]": 25.0, "c": 99.0}
    cases = [Case(f"tests/test_one.py::{name}", seconds) for name, seconds in times.items()]
    assert suites(*cases, budget_s=1.0) == [NIGHTLY, LONG, SHORT, LONG, NIGHTLY, LONG]


def test_a_marked_search_waits_for_the_night_without_a_recorded_time() -> None:
    assert divide([Case("a/test_a.py::search", None, nightly=True)]) == {
        "a/test_a.py::search": NIGHTLY
    }
