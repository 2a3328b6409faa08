"""Broken rules for specifications and settings."""

from __future__ import annotations

from dataclasses import dataclass

from fusion.base.reasons import caused_by


@dataclass(frozen=True, slots=True)
class Violation:
    """Broken rule. ``field`` is empty if the rule concerns the object as a whole.

    Without a ``remedy``, the problem ends with one.
    """

    field: str
    problem: str
    remedy: str = ""

    def __str__(self) -> str:
        text = f"{self.field}: {self.sentence}" if self.field else self.sentence
        return caused_by(text, self.problem)

    @property
    def sentence(self) -> str:
        text = f"{self.problem}; {self.remedy}" if self.remedy else self.problem
        return caused_by(text, self.problem)

    def place(self, vm: str) -> str:
        """Return the place of the field, given that of the VM."""
        return f"{vm}.{self.field}" if self.field else vm
