"""Results of an audit."""

from __future__ import annotations

from dataclasses import dataclass, field
from enum import StrEnum
from typing import NamedTuple


class Level(StrEnum):
    """Urgency of a finding, the highest first."""

    HIGH = "high"  # others can get in, or the product is out of service
    MEDIUM = "medium"  # it takes one more mistake, or some time
    LOW = "low"


class Finding(NamedTuple):
    """A weakness that the check ``check`` has found at ``place``."""

    level: Level
    check: str
    place: str
    text: str
    remedy: str


@dataclass
class Report:
    """Findings, the number of checked things by their kind, and what could not be checked."""

    findings: list[Finding] = field(default_factory=list)
    checked: dict[str, int] = field(default_factory=dict)
    unchecked: list[str] = field(default_factory=list)

    def add(self, level: Level, check: str, place: object, text: str, remedy: str) -> None:
        self.findings.append(Finding(level, check, str(place), text, remedy))

    def count(self, noun: str, number: int = 1) -> None:
        self.checked[noun] = self.checked.get(noun, 0) + number

    def by_urgency(self) -> list[Finding]:
        return sorted(dict.fromkeys(self.findings), key=lambda it: [*Level].index(it.level))
