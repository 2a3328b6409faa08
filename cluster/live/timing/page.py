"""File in the folder of a run that its processes map into memory to share the emulated time.

Readers take no lock, since any process can be stopped or killed at any instant. The file is
written completely when it is created, so a full disk does not affect it later.
"""

from __future__ import annotations

import mmap
import os
import struct
import zlib
from enum import IntEnum
from pathlib import Path
from typing import NamedTuple

from cluster.live.timing.members import TABLE_BYTES, MemberTable
from cluster.runtime import wall_clock
from cluster.system.files import write_atomically

_FOLDER = "time"
_PAGE, _MARKS, _ORIGIN = "page", "marks", "origin"

# Places in the page.
_GRANT_AT, _REPORT_AT, _REQUEST_AT, _MEMBERS_AT = 0, 256, 768, 1024

#: Wall time for which time has stood still, and the interval of checks from then on.
_SLOWER_POLLS = ((5.0, 0.5), (1.0, 0.25))

_CHECKSUM = struct.Struct("<I")


class Grant(NamedTuple):
    """Emulated time that may pass: from ``from_s`` at the monotonic instant ``from_wall_s``, at
    ``speed``, up to ``until_s``. A grant is extended or followed by another, but never taken back.

    ``passed_wall_s`` is the wall time of all earlier grants. Members promise once in ``step_s``.
    """

    from_wall_s: float
    from_s: float
    speed: float
    until_s: float
    step_s: float
    passed_wall_s: float = 0.0

    @property
    def until_wall_s(self) -> float:
        return self.from_wall_s + (self.until_s - self.from_s) / self.speed

    def instant_at(self, wall_s: float) -> float:
        """Return the emulated instant at a monotonic one."""
        return min(self.from_s + (wall_s - self.from_wall_s) * self.speed, self.until_s)

    @property
    def step_wall_s(self) -> float:
        return self.step_s / self.speed

    def poll_interval_s(self, wall_s: float, usual_s: float) -> float:
        """Return the interval of checks at a monotonic instant. It grows while time stands still,
        since a starved machine needs its processor for the process that time waits for.
        """
        still_s = wall_s - self.until_wall_s
        return next((poll_s for after_s, poll_s in _SLOWER_POLLS if still_s > after_s), usual_s)

    def passed_at(self, wall_s: float) -> float:
        """Return the wall time in which emulated time has passed, up to a monotonic instant."""
        return self.passed_wall_s + min(wall_s, self.until_wall_s) - self.from_wall_s


class PauseCause(IntEnum):
    """Reason why emulated time is paused."""

    NONE = 0
    PAUSED = 1  # by an operator
    DISK = 2  # the disk of the stores is nearly full
    STARTING = 3  # a process is being started
    BEHIND = 4  # a process does not keep up
    STALLED = 5  # the time keeper did not run


#: Causes that only people end, and those that mean that the machine is too slow.
LASTING = (PauseCause.PAUSED, PauseCause.DISK)
OF_THE_MACHINE = (PauseCause.BEHIND, PauseCause.STALLED)

#: A keeper that is later than this has stalled; otherwise the machine is only behind.
STALL_S = 1.0

#: Wall time over which the speed that is reached is measured.
RECENT_S = 10.0


class Report(NamedTuple):
    """Last turn of the time keeper, and the wall time for which time has stood still, by cause.

    ``share`` is the part of the speed that the machine has reached lately.
    """

    wall_s: float
    unix_s: float
    now_s: float
    cause: float = PauseCause.NONE
    slowest: float = -1  # slot of the member that time waits for
    share: float = 1.0
    paused_s: float = 0.0
    disk_s: float = 0.0
    starting_s: float = 0.0
    behind_s: float = 0.0
    stalled_s: float = 0.0

    def cause_at(self, wall_s: float) -> PauseCause:
        """Return why time has stood still since this turn, if it has."""
        if self.cause not in LASTING and wall_s - self.wall_s > STALL_S:
            return PauseCause.STALLED
        return PauseCause(int(self.cause)) or PauseCause.BEHIND

    def with_standstill(self, cause: PauseCause, still_s: float) -> Report:
        """Return the report with further wall time in which time has stood still."""
        field = f"{cause.name.lower()}_s"
        return self._replace(**{field: getattr(self, field) + still_s})


class _Record:
    """Numbers in two halves with checksums. Writes take turns, so one half is always complete."""

    def __init__(self, memory: mmap.mmap, start: int, fields: int) -> None:
        self._memory = memory
        self._body = struct.Struct(f"<Q{fields}d")
        self._half = _CHECKSUM.size + self._body.size
        self._start = start
        #: The last complete read, with its bytes. While time stands still, each ``now`` reads.
        self._last: tuple[bytes, tuple[float, ...]] = (b"", ())

    def read(self) -> tuple[float, ...]:
        """Return the number of the last write and its values; (-1,) if both halves are damaged."""
        for _ in range(100):  # the writer may have changed both halves during the copy
            both = self._memory[self._start : self._start + 2 * self._half]
            last_bytes, last_values = self._last
            if both == last_bytes:
                return last_values
            complete = [
                self._body.unpack_from(half, _CHECKSUM.size)
                for half in (both[: self._half], both[self._half :])
                if _CHECKSUM.unpack_from(half)[0] == zlib.crc32(half[_CHECKSUM.size :])
            ]
            if complete:
                values = max(complete)
                self._last = (both, values)
                return values
        return (-1,)

    def write(self, values: tuple[float, ...]) -> None:
        number = int(self.read()[0]) + 1
        body = self._body.pack(number, *values)
        start = self._start + number % 2 * self._half
        self._memory[start : start + self._half] = _CHECKSUM.pack(zlib.crc32(body)) + body


class TimePage:
    """Shared time of the run in a folder. The run's time is that of the page less ``origin_s``."""

    def __init__(self, run: Path) -> None:
        """Raises ``OSError`` where the run has no page, and ``ValueError`` where it is damaged."""
        self.run = run
        self.file = run / _FOLDER / _PAGE
        self.marks_file = run / _FOLDER / _MARKS
        self.origin_s = float((run / _FOLDER / _ORIGIN).read_text(encoding="ascii"))
        self._map(self.file)
        if self._grant.read()[0] < 0 or self._report.read()[0] < 0:
            raise ValueError(f"{self.file} is damaged")

    def _map(self, file: Path) -> None:
        with file.open("r+b") as opened:
            memory = mmap.mmap(opened.fileno(), _MEMBERS_AT + TABLE_BYTES)
        self._use(memory, file)

    def leave_file(self) -> None:
        """Go on with a private copy of the page, since not every system removes a mapped file."""
        copy = mmap.mmap(-1, len(self._memory))
        copy[:] = self._memory[:]
        self._use(copy, self.file)

    def _use(self, memory: mmap.mmap, file: Path) -> None:
        self._memory = memory
        self._grant = _Record(memory, _GRANT_AT, len(Grant._fields))
        self._report = _Record(memory, _REPORT_AT, len(Report._fields))
        # Single aligned numbers are written at once, so these need no checksum.
        self._request = memoryview(memory)[_REQUEST_AT:_MEMBERS_AT].cast("d")
        self.members = MemberTable(memoryview(memory)[_MEMBERS_AT:], file)

    @staticmethod
    def exists(run: Path) -> bool:
        return (run / _FOLDER / _ORIGIN).exists()

    @staticmethod
    def create(run: Path, speed: float, from_s: float = 0.0) -> TimePage:
        """Begin the time of a run at ``from_s``. It stands still until a keeper runs."""
        folder = run / _FOLDER
        folder.mkdir(mode=0o700, exist_ok=True)
        (folder / _PAGE).write_bytes(bytes(_MEMBERS_AT + TABLE_BYTES))
        (folder / _MARKS).write_bytes(b"")
        first = TimePage.__new__(TimePage)
        first._map(folder / _PAGE)
        wall_s = wall_clock.monotonic()
        first.grant = Grant(wall_s, from_s, speed, from_s, 0.1 * speed)
        first.report = Report(wall_s, wall_clock.unix(), from_s, PauseCause.STARTING)
        first.speed = speed
        return _with_origin(run, 0.0)

    def share_with(self, run: Path) -> TimePage:
        """Begin the time of another run now, on this page.

        Hard links keep the page alive when the folder of the first run is removed.
        """
        folder = run / _FOLDER
        folder.mkdir(mode=0o700, exist_ok=True)
        os.link(self.file, folder / _PAGE)
        os.link(self.marks_file, folder / _MARKS)
        return _with_origin(run, self.grant.instant_at(wall_clock.monotonic()))

    @property
    def grant(self) -> Grant:
        return Grant(*self._grant.read()[1:])

    @grant.setter
    def grant(self, grant: Grant) -> None:
        self._grant.write(grant)

    @property
    def report(self) -> Report:
        return Report(*self._report.read()[1:])

    @report.setter
    def report(self, report: Report) -> None:
        self._report.write(report)

    @property
    def paused(self) -> bool:
        """Whether operators have requested a pause; it begins at the end of the grant."""
        return bool(self._request[0])

    @paused.setter
    def paused(self, paused: bool) -> None:
        self._request[0] = float(paused)
        self._request[2] = 0.0

    @property
    def holds(self) -> int:
        """Number of commands that keep time still, as a pause does."""
        return int(self._request[5])

    @holds.setter
    def holds(self, count: int) -> None:
        self._request[5] = float(count)

    @property
    def speed(self) -> float:
        """Speed that operators have requested; it applies from the end of the grant."""
        return self._request[1]

    @speed.setter
    def speed(self, speed: float) -> None:
        self._request[1] = float(speed)
        self._request[2] = 0.0

    @property
    def least_round_s(self) -> float:
        """Wall time between promises that the machine needs; see ``Pace``."""
        return self._request[4]

    @least_round_s.setter
    def least_round_s(self, round_s: float) -> None:
        self._request[4] = round_s

    def keep_date(self) -> None:
        """Have time make up for its waits from now on, until a pause or a new speed."""
        wall_s = wall_clock.monotonic()
        self._request[3] = wall_s - self.grant.instant_at(wall_s)
        self._request[2] = 1.0

    def lag_s(self, wall_s: float) -> float:
        """Return the time that is still to be made up for at a monotonic instant."""
        if not self._request[2]:
            return 0.0
        return wall_s - self._request[3] - self.grant.instant_at(wall_s)

    def stands_still(self) -> bool:
        """Return whether the grant is used up."""
        return wall_clock.monotonic() >= self.grant.until_wall_s

    @property
    def granted_s(self) -> float:
        """Instant of the run that none of its processes has passed, also after their end."""
        return self.grant.until_s - self.origin_s


def _with_origin(run: Path, origin_s: float) -> TimePage:
    """Write the origin, which completes the time of a run, and return its page."""
    write_atomically(run / _FOLDER / _ORIGIN, f"{origin_s!r}\n")
    return TimePage(run)
