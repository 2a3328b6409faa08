"""Result of a join of loads with VMs, in sentences and as a document."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field

from fusion.units import format_count

#: Reasons for which loads are left out, and corrections. They are released as keys in JSON.
SEVERAL = (
    "several different loads at one time, so export the column Instance, or give the VMs "
    "different names"
)
UNTIMED = "several loads without a time, so write dates as 2026-11-29 00:30"
AMBIGUOUS = "a name that several VMs have"
NO_VM = "no VM of that name"
ABOVE_PEAK = "hosts whose VMs need more than the peak that the export has for them"

#: Words for people, where they differ from the key.
_LABELS = {
    SEVERAL: "conflicting loads for the same time (export the Instance column, or rename the VMs)",
    UNTIMED: "several loads without a timestamp (use dates like 2026-11-29 00:30)",
    AMBIGUOUS: "name shared by several VMs",
    NO_VM: "no VM with that name",
    ABOVE_PEAK: "hosts whose VMs need more than the host's peak in the export",
}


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
            pairs = [f"{name!r} was matched to {vm!r}" for name, vm in self.guessed.items()]
            yield f"{shortened(pairs)}, the only name that fits"
        yield from (f"{_label(text)} ({number:,})" for text, number in self.counts.items())
        yield from (f"loads left out: {reason}" for reason in self.reasons())

    def reasons(self) -> Iterator[str]:
        """Yield each reason for which loads are left out, with the first names."""
        for reason, names in self.left_out.items():
            yield f"{_label(reason)}: {len(names):,} ({shortened(names)})"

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


def _label(key: str) -> str:
    return _LABELS.get(key, key)


def shortened(names: Sequence[str], most: int = 3) -> str:
    """Return the first ``names``, and how many there are more."""
    more = f" and {len(names) - most:,} more" if len(names) > most else ""
    return ", ".join(names[:most]) + more
