"""The file with the recorded times of tests and of the fixtures that they share."""

from __future__ import annotations

import json
import re
from collections import defaultdict
from functools import cache
from pathlib import Path
from typing import NamedTuple

FILE = "tests/times.json"

#: If each case of a test takes less, the file has one entry for the test, with their mean.
CHEAP_S = 0.05


class Time(NamedTuple):
    """Processor time with that of all started processes, and the time in which none of them ran."""

    processor_s: float = 0.0
    waiting_s: float = 0.0

    @property
    def total_s(self) -> float:
        return self.processor_s + self.waiting_s


#: Times by ``file::case``, ``file::test`` or ``file::fixture name``.
Times = dict[str, Time]


def fixture_name(place: str, name: str, world: str = "") -> str:
    """Return the name under which a shared fixture is recorded; ``place`` is its file or folder."""
    return f"{place.partition('::')[0]}::fixture {name} {world}".rstrip()


def function_of(case: str) -> str:
    return case.partition("[")[0]


def time_of(times: Times, case: str) -> Time | None:
    return times.get(case, times.get(function_of(case)))


def read(root: Path) -> Times:
    file = root / FILE
    by_file = json.loads(file.read_text(encoding="utf-8")) if file.exists() else {}
    return {
        f"{place}::{name}": Time(*seconds)
        for place, entries in by_file.items()
        for name, seconds in entries.items()
    }


def of_removed_files(root: Path, times: Times) -> Times:
    """Return the times of files that no longer exist, by the names within those files.

    The tests of a renamed file find their times there. Of equal names, the slowest is kept.
    """
    places = {name.partition("::")[0] for name in times}
    removed = {place for place in places if not (root / place).exists()}
    found: Times = {}
    for full_name, time in times.items():
        place, _, name = full_name.partition("::")
        if place in removed and time.total_s >= found.get(name, Time()).total_s:
            found[name] = time
    return found


class Records:
    """The recorded times, for tests that may have been added or moved since the last release."""

    def __init__(self, root: Path) -> None:
        self._times = read(root)
        self._moved = of_removed_files(root, self._times)

    def find(self, name: str) -> Time | None:
        """Return the time of a case or of a shared fixture, also if its file has been renamed."""
        return time_of(self._times, name) or time_of(self._moved, name.partition("::")[2])


def write(root: Path, times: Times) -> None:
    """Write one line for each entry, so that a change shows as that line."""
    lines = defaultdict(list)
    for full_name, time in sorted(times.items()):
        place, _, name = full_name.partition("::")
        seconds = [round(float(f"{each:.2g}"), 3) or 0 for each in time]
        lines[place].append(f" {json.dumps(name)}: {json.dumps(seconds)}")
    files = (f"{json.dumps(place)}: {{\n" + ",\n".join(of) + "\n}" for place, of in lines.items())
    (root / FILE).write_text("{\n" + ",\n".join(files) + "\n}\n", encoding="utf-8")


def updated(times: Times, measured: Times) -> Times:
    """Return ``times`` with the ``measured`` ones."""
    cases: defaultdict[str, Times] = defaultdict(dict)
    for name, time in (times | measured).items():
        cases[function_of(name)][name] = time
    new = {}
    for function, of_function in cases.items():
        if len(of_function) > 1:
            of_function.pop(function, None)  # the mean of an earlier record
        if all(time.total_s < CHEAP_S for time in of_function.values()):
            sums = (sum(each) for each in zip(*of_function.values(), strict=True))
            new[function] = Time(*(each / len(of_function) for each in sums))
        else:
            new |= of_function
    return new


def still_present(root: Path, times: Times) -> Times:
    """Return ``times`` without the tests and fixtures that their files no longer name."""

    @cache
    def words_of(place: str) -> set[str]:
        file = root / place / "conftest.py" if (root / place).is_dir() else root / place
        return set(re.findall(r"\w+", file.read_text(encoding="utf-8"))) if file.exists() else set()

    def is_present(name: str) -> bool:
        place, _, inside = function_of(name).partition("::")
        named = re.findall(r"(?:^fixture |^|::)(\w+)", inside)
        return (root / place).exists() and words_of(place).issuperset(named)

    return {name: time for name, time in times.items() if is_present(name)}
