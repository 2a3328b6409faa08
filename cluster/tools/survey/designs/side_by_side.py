"""The result of a comparison of designs, with its headline and its limits."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import NamedTuple

from cluster.tools.survey.designs.changes import Change, changes_of
from cluster.tools.survey.designs.column import Column
from cluster.tools.survey.designs.words import OCCASIONS, Direction
from cluster.tools.survey.findings.worst_cases import FailureKind
from cluster.tools.survey.terminal.words import remarks_on_parts, with_remarks
from cluster.tools.survey.yearly.assumptions import NOT_TRIED
from fusion.base.names import capitalised
from fusion.studies import not_modelled

NOT_COUNTED = (
    "prices and licences",
    not_modelled.SINGLE_DISKS,
    not_modelled.STORAGE_TRAFFIC,
    not_modelled.TIME_OF_MOVE,
    "how often each failure happens",
)


class Point(NamedTuple):
    """A statement of the headline, or a failure with ``clauses`` on its effects."""

    text: str
    clauses: tuple[str, ...] = ()


@dataclass(frozen=True, slots=True)
class SideBySide:
    """Designs, and the ``changes`` of each of the others against the first one, by their names."""

    columns: Sequence[Column]
    changes: Mapping[str, Sequence[Change]]

    @staticmethod
    def of(columns: Sequence[Column]) -> SideBySide:
        first, *others = columns
        return SideBySide(columns, {other.name: changes_of(first, other) for other in others})

    @property
    def title(self) -> str:
        return f"What gets better and what gets worse, compared with {self.columns[0].name}"

    def headline(self, column: Column) -> dict[Direction, list[Point]]:
        """Return the changes of a design, with those of each kind of failure together."""
        found = {}
        for direction in Direction:
            changes = [each for each in self.changes[column.name] if each.direction is direction]
            if changes or direction is not Direction.NOT_COMPARED:
                found[direction] = list(self._points(column, changes)) or [Point("Nothing found")]
        return found

    def _points(self, column: Column, changes: Sequence[Change]) -> Iterator[Point]:
        yield from (Point(capitalised(each.text)) for each in changes if each.kind is None)
        for kind in FailureKind:
            if not (clauses := tuple(each.text for each in changes if each.kind is kind)):
                continue
            cases = (it.cases[kind] for it in (self.columns[0], column) if kind in it.cases)
            assumed = dict.fromkeys(role for case in cases for role in case.assumed)
            remarks = remarks_on_parts(0, [*assumed])
            if kind is FailureKind.ARRAY and kind not in column.cases:  # so none can fail
                yield from (Point(with_remarks(capitalised(each), remarks)) for each in clauses)
            else:
                yield Point(with_remarks(f"If {OCCASIONS[kind]}", remarks), clauses)

    def assumptions(self) -> dict[tuple[str, ...], list[str]]:
        """Return each assumption once, by the designs that have it. Those of all come first."""
        owners: dict[str, list[str]] = {}
        for column in self.columns:
            for sentence in assumptions_of(column):
                owners.setdefault(sentence, []).append(column.name)
        found: dict[tuple[str, ...], list[str]] = {}
        for sentence, names in owners.items():
            found.setdefault(tuple(names), []).append(sentence)
        return dict(sorted(found.items(), key=lambda each: len(each[0]) < len(self.columns)))

    def named(self, designs: Sequence[str]) -> str:
        return "all designs" if len(designs) == len(self.columns) else ", ".join(designs)


def assumptions_of(column: Column) -> list[str]:
    """Return what the survey and the study of a design have assumed. Some of it is the same."""
    among_limits = (NOT_TRIED, not_modelled.OF_STORAGE)
    assumed = (*column.survey.assumptions, *column.capacity.assumptions)
    of_site = ["recovery at the second site isn't counted"] * column.has_second_site
    return _sentences(each for each in (*assumed, *of_site) if each not in among_limits)


def warnings_of(column: Column) -> list[str]:
    """Return what is wrong with a design, or with its trials."""
    doubts = (f"No valid result: {it}" for case in column.cases.values() for it in case.doubts)
    return [f"{text}." for text in (*column.capacity.warnings, *doubts)]


def _sentences(clauses: Iterable[str]) -> list[str]:
    return list(dict.fromkeys(f"{capitalised(each.removesuffix('.'))}." for each in clauses))
