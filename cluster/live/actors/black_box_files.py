"""Files of black boxes in the live world, in the folder of the run.

A process has ``<process>.<number of its start>.box``, and each host that lost its power without it
``<host>.off-<incarnation>.box``.
"""

from __future__ import annotations

import glob
from contextlib import closing, suppress
from pathlib import Path

from cluster.live.timing.clock import LiveClock
from cluster.runtime.black_box_files import Recording
from cluster.runtime.clock import Timer
from cluster.runtime.log import Logger
from cluster.telemetry.black_boxes.journal import INCARNATIONS
from cluster.telemetry.black_boxes.mapped_file import MappedFile, read_journal
from cluster.telemetry.black_boxes.run_folder import ENDING, FOLDER
from fusion.errors import InvalidInput

log = Logger(__name__)

#: Time between two writes: the last row is less than a second old also if one is late. At high
#: speeds it is at least the second figure, in seconds of wall time.
INTERVAL_S, SHORTEST_INTERVAL_S = 0.5, 0.05

#: A process that did not run for this long, and for two intervals, has paused; in wall time.
SHORTEST_PAUSE_S = 0.5


class LiveBoxFiles:
    """``cluster.runtime.black_box_files.BlackBoxFiles`` of the process ``name``. A host goes on if
    writes fail.
    """

    def __init__(self, run: Path, name: str, clock: LiveClock) -> None:
        self._folder = run / FOLDER
        self._name = name
        self._clock = clock
        self._interval_s = max(
            min(INTERVAL_S, INTERVAL_S * clock.speed), SHORTEST_INTERVAL_S * clock.speed
        )
        self._pause_s = max(2 * self._interval_s, SHORTEST_PAUSE_S * clock.speed)
        self._path = self._next_file(f"{name}.")
        self._file = MappedFile(self._path)
        self._recording: Recording | None = None
        self._timer: Timer | None = None
        self._soon = self._failing = False
        self._ran_s = clock.now()

    def follow(self, recording: Recording) -> None:
        self._recording, self._ran_s = recording, self._clock.now()
        self._write()

    def find_pause(self) -> None:
        ran_s, self._ran_s = self._ran_s, self._clock.now()
        if self._recording is not None and self._ran_s - ran_s > self._pause_s:
            self._recording.note_pause(ran_s, self._ran_s)

    def write(self, *, at_once: bool = False) -> None:
        if at_once:
            self._write()
        elif not self._soon:  # events come in bursts
            self._soon = True
            self._set_timer(self._interval_s / 10)

    def keep(self, host: str, incarnation: int, journal: bytes) -> None:
        try:
            self._make_room(f"{host}.off-")
            with closing(MappedFile(self._folder / f"{host}.off-{incarnation}{ENDING}")) as file:
                file.write(journal)
        except OSError as error:
            log.warning("black box not written", host=host, reason=str(error))

    def former(self, host: str) -> list[bytes]:
        journals = []
        for file in (
            *self._files(f"{self._name}.").values(),
            *self._files(f"{host}.off-").values(),
        ):
            if file != self._path:
                with suppress(OSError, InvalidInput):
                    journals.append(read_journal(file)[0])
        return journals

    def _write(self) -> None:
        if self._recording is None:
            return
        self._soon = False
        self._set_timer(self._interval_s)
        self.find_pause()
        try:
            self._file.write(self._recording.journal(self._ran_s))
        except OSError as error:
            if not self._failing:
                log.warning("black box not written", reason=str(error))
            self._failing = True
        else:
            self._failing = False

    def _set_timer(self, duration_s: float) -> None:
        if self._timer is not None:
            self._timer.cancel()
        self._timer = self._clock.call_later(duration_s, self._write)

    def _next_file(self, beginning: str) -> Path:
        number = max(self._files(beginning), default=0) + 1
        with suppress(OSError):  # writes report it
            self._make_room(beginning)
        return self._folder / f"{beginning}{number}{ENDING}"

    def _make_room(self, beginning: str) -> None:
        """Remove the oldest files of a series, before it gets another."""
        self._folder.mkdir(mode=0o700, parents=True, exist_ok=True)
        for file in [*self._files(beginning).values()][: 1 - INCARNATIONS]:
            file.unlink(missing_ok=True)

    def _files(self, beginning: str) -> dict[int, Path]:
        """Return the files of a series by their numbers, the oldest first."""
        found = {
            int(number): file
            for file in self._folder.glob(f"{glob.escape(beginning)}*{ENDING}")
            if (number := file.stem.removeprefix(beginning)).isdecimal()
        }
        return dict(sorted(found.items()))
