"""The lines in which a run says what it has selected, and what it has left out."""

from __future__ import annotations

import textwrap
from collections.abc import Sequence

from tests.support.suites.division import Case, seconds_of


def of_selection(
    selected: Sequence[Case], among: Sequence[Case], left_out: Sequence[Case]
) -> list[str]:
    """``left_out`` are the cases of the other slices."""
    lines = []
    for live, title in ((False, "Without a launch"), (True, "With a launch")):
        some, whole, later = (
            [case for case in cases if case.live == live] for cases in (selected, among, left_out)
        )
        if whole:
            lines.append(f"{title}, selected: {_counts(some, whole)}.")
        if not live and seconds_of(some):
            share = seconds_of(case for case in some if case.planted) / seconds_of(some)
            lines.append(f"  Planted bugs take {share:.0%} of their recorded time.")
        if later:
            lines += _launches_left_out(later) if live else [_cases_left_out(later)]
    return lines


def _counts(some: Sequence[Case], whole: Sequence[Case]) -> str:
    def count(key: str) -> str:
        part, of = ({getattr(case, key) for case in cases} for cases in (some, whole))
        return f"{len(part):,} of {len(of):,}"

    return f"{count('name')} cases, {count('function')} functions, {count('file')} files"


def _cases_left_out(cases: Sequence[Case]) -> str:
    functions = len({case.function for case in cases})
    return f"  Left out for other slices: {len(cases):,} further cases of {functions:,} functions."


def _launches_left_out(cases: Sequence[Case]) -> list[str]:
    names = sorted({case.launch.removeprefix("tests/").replace(" ", "\0") for case in cases})
    text = f"Left out for other slices: {', '.join(names)}."
    lines = textwrap.wrap(text, 100, initial_indent="  ", subsequent_indent="    ")
    return [line.replace("\0", " ") for line in lines]  # no line ends between a file and its world
