"""Seam to the files in which the black box of a process of hosts outlives it."""

from __future__ import annotations

from typing import Protocol


class Recording(Protocol):
    """Black box of the hosts of a process, as its file sees it."""

    def journal(self, until_s: float) -> bytes:
        """Return the encoded journal of the last minute before ``until_s``, when it last ran."""
        ...

    def note_pause(self, from_s: float, until_s: float) -> None:
        """Note that the process did not run between two instants."""
        ...


class BlackBoxFiles(Protocol):
    """Files of one process, with those that its earlier incarnations left."""

    def follow(self, recording: Recording) -> None:
        """Keep the journal of ``recording`` from now on, at most a second old."""
        ...

    def find_pause(self) -> None:
        """Report a pause that has just ended, if that has not been done."""
        ...

    def write(self, *, at_once: bool = False) -> None:
        """Keep the present journal without waiting for its turn; ``at_once``: before returning."""
        ...

    def keep(self, host: str, incarnation: int, journal: bytes) -> None:
        """Keep the last journal of a host that lost its power while the process goes on."""
        ...

    def former(self, host: str) -> list[bytes]:
        """Return the journals that may have earlier incarnations of ``host``."""
        ...
