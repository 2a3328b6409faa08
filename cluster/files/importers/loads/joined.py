"""Result of a join of loads with VMs, in sentences and as a document."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from fusion.units import format_count


@dataclass(slots=True)
class Joined:
    """Result of a join: VMs with a load, and the names of others by the reason.

    ``guessed`` has VMs by names that lost letters, and ``counts`` has corrections by their
    sentences.
    """

    vms: int = 0
    left_out: dict[str, list[str]] = field(default_factory=dict)
    without: list[str] = field(default_factory=list)  # running VMs
    counts: dict[str, int] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    guessed: dict[str, str] = field(default_factory=dict)
    period: str = ""

    def leave_out(self, reason: str, name: str) -> None:
        self.left_out.setdefault(reason, []).append(name)

    def sentences(self) -> Iterator[str]:
        """Yield the result for people."""
        yield f"measured loads: {format_count(self.vms, 'VM')}{self.period}"
        yield from self.notes
        if self.guessed:
            pairs = [f"{name!r} is read as {vm!r}" for name, vm in self.guessed.items()]
            yield f"{shortened(pairs)}, the only name that fits"
        yield from (f"{text} ({number:,})" for text, number in self.counts.items())
        yield from (f"loads left out: {reason}" for reason in self.reasons())

    def reasons(self) -> Iterator[str]:
        """Yield each reason for which loads are left out, with the first names."""
        for reason, names in self.left_out.items():
            yield f"{reason}: {len(names):,} ({shortened(names)})"

    def document(self) -> dict[str, object]:
        """Return the result for programs."""
        return {
            "vms": self.vms,
            "without": self.without,
            "left_out": self.left_out,
            "corrections": self.counts,
            "guessed": self.guessed,
            "notes": self.notes,
        }

    def count(self, sentence: str, number: int) -> None:
        if number:
            self.counts[sentence] = self.counts.get(sentence, 0) + number


def shortened(names: Sequence[str], most: int = 3) -> str:
    """Return the first ``names``, and how many there are more."""
    more = f" and {len(names) - most:,} more" if len(names) > most else ""
    return ", ".join(names[:most]) + more
