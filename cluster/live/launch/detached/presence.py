"""Record of the machines that answer the supervisor, and of their silences."""

from __future__ import annotations

import math
from collections import deque
from collections.abc import Callable, Collection
from typing import NamedTuple

from cluster.live.run.machines import SILENT_S, Machines, Silence

#: Silences that are kept; an experiment needs only those of its own time.
KEPT_SILENCES = 100

#: If no relay answers for this wall time, the supervisor itself was stalled.
_PAUSE_S = SILENT_S / 2


class _Answer(NamedTuple):
    wall_s: float
    at_s: float  # emulated


class Presence:
    """A machine answers, is silent after ``SILENT_S`` without an answer, or is lost."""

    def __init__(self, wall_s: Callable[[], float], now_s: Callable[[], float]) -> None:
        self._wall_s = wall_s
        self._now_s = now_s
        self._last: dict[str, _Answer] = {}  # of the machines that are not lost
        #: Silences that are over, the oldest first.
        self._ended: deque[Silence] = deque(maxlen=KEPT_SILENCES)
        #: Machines whose processes are known to be dead.
        self._lost: set[str] = set()
        self._resumed_s = -math.inf  # wall time of the first answer after a pause of all

    def restore_from(self, former: Machines) -> None:
        """Continue the record of the supervisor before this one."""
        for machine, from_s, until_s in former.silences:
            self._ended.append(Silence(machine, from_s, until_s or self._now_s()))
        self._lost.update(former.lost)
        for machine in (*former.answering, *former.silent):
            self.record_answer(machine)  # it may have processes, so its silence or its loss counts

    def record_answer(self, machine: str) -> None:
        """Take note of an answer."""
        if self._has_paused():
            self._resumed_s = self._wall_s()
        self._end_silence(machine)
        self._last[machine] = _Answer(self._wall_s(), self._now_s())
        self._lost.discard(machine)

    def lose(self, machine: str) -> None:
        """Take note that a fault has ended all processes of a machine."""
        self._end_silence(machine)
        if self._last.pop(machine, None) is not None:
            self._lost.add(machine)

    def lose_all_except(self, living: Collection[str]) -> None:
        """Lose all machines but the ``living``. No fault did that, so it counts as a silence."""
        for machine in self._last.keys() - set(living):
            self._ended.append(Silence(machine, self._last.pop(machine).at_s, self._now_s()))
            self._lost.add(machine)

    def answers(self, machine: str) -> bool:
        last = self._last.get(machine)
        return last is not None and self._wall_s() - last.wall_s < SILENT_S

    @property
    def is_reliable(self) -> bool:
        """Whether silences are real: after a pause of the supervisor, all machines seem silent."""
        return not self._has_paused() and self._wall_s() - self._resumed_s >= _PAUSE_S

    @property
    def answering(self) -> tuple[str, ...]:
        return tuple(filter(self.answers, sorted(self._last)))

    @property
    def silent(self) -> tuple[str, ...]:
        return tuple(machine for machine in sorted(self._last) if not self.answers(machine))

    @property
    def lost(self) -> tuple[str, ...]:
        return tuple(sorted(self._lost))

    @property
    def silences(self) -> tuple[Silence, ...]:
        """The past silences of all machines, followed by the present ones."""
        return (*self._ended, *(Silence(each, self._last[each].at_s) for each in self.silent))

    def _has_paused(self) -> bool:
        """Return whether no machine has answered lately, as after a stall of the supervisor."""
        latest_s = max((each.wall_s for each in self._last.values()), default=math.inf)
        return self._wall_s() - latest_s >= _PAUSE_S

    def _end_silence(self, machine: str) -> None:
        if machine in self._last and not self.answers(machine):
            self._ended.append(Silence(machine, self._last[machine].at_s, self._now_s()))
