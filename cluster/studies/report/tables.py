"""Tables of a comparison as CSV, with a header and the names of JSON documents."""

from __future__ import annotations

import io
from collections.abc import Iterable, Iterator, Sequence
from math import isnan
from pathlib import Path

from cluster.files.output_files import write_output
from cluster.files.tables.writer import TableWriter
from cluster.studies.comparison import Compared
from fusion.studies.figures import FIGURES

Row = Sequence[object]


def write_tables(results: Sequence[Compared], folder: Path) -> None:
    """Write ``policies.csv``, a row for each variant, and ``course.csv``, a row for each period."""
    write_table(folder / "policies.csv", _policies(results))
    write_table(folder / "course.csv", _courses(results))


def write_table(path: Path, rows: Iterable[Row]) -> None:
    """Write ``rows``, of which the first has the names of the columns."""
    text = io.StringIO()
    TableWriter(text).write_rows(rows)
    write_output(path, text.getvalue())


def _policies(results: Sequence[Compared]) -> Iterator[Row]:
    parameters = list(dict.fromkeys(name for each in results for name, _ in each.variant.values))
    ends = [f"{name}{end}" for name in FIGURES for end in ("", "_low", "_high")]
    yield ("policy", *parameters, *ends)
    for result in results:
        values = dict(result.variant.values)
        found = [result.measures.get(name) for name in FIGURES]
        yield (
            result.variant.policy,
            *(values.get(name, "") for name in parameters),
            *(
                "" if value is None else value
                for each in found
                for value in ((each.value, each.low, each.high) if each else ("", "", ""))
            ),
        )


def _courses(results: Sequence[Compared]) -> Iterator[Row]:
    yield (
        *("variant", "time_s", "hosts_on", "demand_mhz", "granted_mhz"),
        *("power_watts", "migrations"),
    )
    for result in results:
        course = result.course
        length_s = course.until_s / len(course.hosts_on)
        columns = (
            *(course.hosts_on, course.demand_mhz, course.granted_mhz),
            *(course.watts, course.migrations),
        )
        for place, row in enumerate(zip(*(column.tolist() for column in columns), strict=True)):
            known = ("" if isinstance(value, float) and isnan(value) else value for value in row)
            yield (result.variant.name, place * length_s, *known)
