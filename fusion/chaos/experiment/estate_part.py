"""The part of a large estate that an experiment simulates; see ``fusion.cells.experiments``."""

from __future__ import annotations

from dataclasses import dataclass


@dataclass(frozen=True, slots=True)
class EstatePart:
    """Clusters that run together in one world. Unless any are ``left_out``, it is the whole."""

    #: Those that are simulated, in the order of the file; empty for the whole.
    clusters: tuple[str, ...] = ()
    #: All others, in the order of the file.
    left_out: tuple[str, ...] = ()
    #: Arrays that faults name. The part has them even if its VMs don't use them.
    arrays: tuple[str, ...] = ()
    #: Clause on why a large estate runs whole; empty if nobody would expect a split.
    why_whole: str = ""

    def covers(self, other: EstatePart) -> bool:
        """Return whether it has all clusters that ``other`` has."""
        return set(self.left_out) <= set(other.left_out)


WHOLE = EstatePart()
