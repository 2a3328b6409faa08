"""The file with the recorded times."""

import pytest

from tests.support.suites import times
from tests.support.suites.times import CHEAP_S, Time


def test_times_are_read_as_they_were_written_but_for_rounding(tmp_path):
    (tmp_path / "tests").mkdir()
    times.write(tmp_path, {'b.py::T::x["a::b"]': Time(12.34, 0.0001), "a.py::y": Time(0.0126, 345)})
    assert times.read(tmp_path) == {"a.py::y": (0.013, 340), 'b.py::T::x["a::b"]': (12, 0)}


def test_new_times_replace_old_ones():
    old = {"a.py::x[1]": Time(9, 1), "a.py::x[2]": Time(8, 0), "a.py::y": Time(0.01, 0)}
    new = times.updated(old, {"a.py::x[1]": Time(0.01, 0), "a.py::y[1]": Time(2, 0)})
    assert new == {"a.py::x[1]": (0.01, 0), "a.py::x[2]": (8, 0), "a.py::y[1]": (2, 0)}
    assert times.time_of(new, "a.py::x[3]") is None


@pytest.mark.parametrize(("share", "entries"), [(0.99, 1), (1.0, 2)])
def test_cheap_cases_have_one_entry_with_their_mean(share, entries):
    new = times.updated({}, {"a.py::x[1]": Time(0, 0), "a.py::x[2]": Time(0, share * CHEAP_S)})
    assert len(new) == entries
    assert times.time_of(new, "a.py::x[3]") == ((0, share * CHEAP_S / 2) if entries == 1 else None)


def test_deleted_tests_and_fixtures_go(tmp_path):
    (tmp_path / "a").mkdir()
    (tmp_path / "a/t.py").write_text("class TestIt:\n  def test_x(): ...\ndef test_more(): ...")
    (tmp_path / "a/conftest.py").write_text("def shared(): ...")
    kept = ["a/t.py::TestIt::test_x[1]", "a/t.py::test_more", "a::fixture shared live"]
    gone = ["a/t.py::TestIt::test_y", "a/t.py::test_m", "a/u.py::test_more", "a::fixture other"]
    assert list(times.still_present(tmp_path, dict.fromkeys([*kept, *gone], Time()))) == kept


def records(root, recorded):
    (root / "tests").mkdir()
    (root / "tests/kept.py").touch()
    times.write(root, recorded)
    return times.Records(root)


def test_a_renamed_file_keeps_its_times(tmp_path):
    recorded = {
        "tests/old.py::x[1]": Time(7, 1),
        "tests/old.py::cheap": Time(0, 0),
        "tests/old.py::fixture shared": Time(9, 0),
        "tests/other.py::x[1]": Time(2, 0),
        "tests/kept.py::y": Time(3, 0),
    }
    found = records(tmp_path, recorded)
    assert found.find("tests/new.py::x[1]") == (7, 1)
    assert found.find("tests/new.py::cheap[1]") == (0, 0)
    assert found.find("tests/new.py::fixture shared") == (9, 0)
    assert found.find("tests/new.py::y") is None
