"""Files of black boxes in the simulated world.

A file is only read after its process has stopped, or on request. So it is written then, with the
content that writes at each tick would have left, and no timer keeps an idle host busy.
"""

from __future__ import annotations

from cluster.runtime.black_box_files import Recording
from cluster.runtime.clock import Clock
from cluster.simulated.world.stores import MemoryDisk
from cluster.telemetry.black_boxes.journal import INCARNATIONS


class SimulatedBoxFiles:
    """``cluster.runtime.black_box_files.BlackBoxFiles`` of one incarnation of the process
    ``name``.
    """

    def __init__(self, name: str, disk: MemoryDisk, clock: Clock) -> None:
        self._name = name
        self._disk = disk
        self._clock = clock
        self._recording: Recording | None = None
        self._hangs_since_s: float | None = None

    def follow(self, recording: Recording) -> None:
        self._recording = recording

    def find_pause(self) -> None:
        """Do nothing: ``wake`` reports a pause before the process runs again."""

    def write(self, *, at_once: bool = False) -> None:
        """Do nothing: ``read`` and ``cut`` get the present journal."""

    def keep(self, host: str, incarnation: int, journal: bytes) -> None:
        self._store(host, journal)

    def former(self, host: str) -> list[bytes]:
        files = self._disk.black_boxes
        return [one for name in dict.fromkeys((self._name, host)) for one in files.get(name, ())]

    def read(self) -> bytes:
        """Return the journal in the file of a living process."""
        if self._recording is None:
            return b""
        since_s = self._hangs_since_s
        return self._recording.journal(self._clock.now() if since_s is None else since_s)

    def hang(self) -> None:
        if self._hangs_since_s is None:
            self._hangs_since_s = self._clock.now()

    def wake(self) -> None:
        since_s, self._hangs_since_s = self._hangs_since_s, None
        if self._recording is not None and since_s is not None and since_s < self._clock.now():
            self._recording.note_pause(since_s, self._clock.now())

    def cut(self) -> None:
        """Leave the file on the disk: the process is dead."""
        if self._recording is not None:
            self._store(self._name, self.read())
            self._recording = None

    def _store(self, name: str, journal: bytes) -> None:
        files = self._disk.black_boxes
        files[name] = [*files.get(name, ()), journal][-INCARNATIONS:]
