"""Decision of the time keeper on the members that time waits for."""

from __future__ import annotations

import math
from dataclasses import dataclass
from operator import attrgetter

from cluster.live.timing.members import Member, MemberKind, MemberTable
from cluster.live.timing.stopwatch import ProcessStopwatch
from cluster.live.timing.window import Limits
from cluster.runtime.log import Logger
from cluster.system.process_errors import UnknownProcessError
from cluster.system.processes import ProcessStatus, status_of

log = Logger(__name__)

#: Wall time after which time goes on without a member. Waits for a processor do not
#: count. For a start, it begins anew whenever any process joins.
PATIENCE_S = {MemberKind.LOOP: 60.0, MemberKind.START: 120.0, MemberKind.EXPERIMENT: math.inf}

#: Until the slowest member has used up this patience, other overdue members are not looked up.
#: On a starved machine nearly all are overdue at each turn, and each costs several reads of /proc.
_BRIEF_DELAY_S = 1.0


@dataclass(slots=True)
class _Delay:
    """Overdue promise of a member, and the patience that it has used up."""

    stopwatch: ProcessStopwatch
    waited_s: float = 0.0


@dataclass(frozen=True, slots=True)
class Slowest:
    """Member with the earliest promise that counts, and the shortest limits of all members."""

    member: Member | None
    is_stopped: bool
    limits: Limits

    @property
    def promise_s(self) -> float:
        return math.inf if self.member is None else self.member.promise_s


class MemberWatch:
    """Finds the slowest member. Only the processes of overdue promises are looked up."""

    def __init__(self, members: MemberTable) -> None:
        self._members = members
        self._delays: dict[Member, _Delay] = {}
        self._pids: set[float] = set()

    def find_slowest(self, now_s: float, elapsed_s: float) -> Slowest:
        """``elapsed_s`` is the time that a start has had since the last call."""
        members: list[Member] = list(self._members)
        pids = {member.pid for member in members}
        has_joined, self._pids = not pids <= self._pids, pids
        earlier, self._delays = self._delays, {}
        limits = Limits(
            min((member.shortest_s for member in members), default=math.inf),
            min((member.in_flight_s for member in members), default=math.inf),
        )
        slowest: Slowest | None = None
        for member in sorted(members, key=attrgetter("promise_s")):
            if member.promise_s >= now_s:
                return slowest or Slowest(member, False, limits)
            try:
                process = status_of(int(member.pid))
            except UnknownProcessError:  # it may be running, so time waits for it
                process = ProcessStatus(started="", stopped=False)
            if process is None:
                self._members.remove(member.slot)  # a crash is real
                continue
            if process.stopped and member.kind != MemberKind.EXPERIMENT:
                continue  # so is a hang by a signal
            delay = self._delays[member] = earlier.get(member) or _Delay(
                ProcessStopwatch(int(member.pid), int(member.thread))
            )
            is_awaited = self._is_awaited(member, delay, elapsed_s, has_joined)
            if is_awaited and slowest is None:
                slowest = Slowest(member, process.stopped, limits)
                if delay.waited_s < _BRIEF_DELAY_S:
                    break
        return slowest or Slowest(None, False, limits)

    def _is_awaited(
        self, member: Member, delay: _Delay, elapsed_s: float, has_joined: bool
    ) -> bool:
        patience_s = PATIENCE_S[MemberKind(int(member.kind))]
        if delay.waited_s >= patience_s:
            return False
        if member.kind == MemberKind.START:
            delay.waited_s = 0.0 if has_joined else delay.waited_s + elapsed_s
        else:
            delay.waited_s = delay.stopwatch.read_s()
        if delay.waited_s >= patience_s:
            name = self._members.name(member.slot)
            log.error("time goes on without a process that hangs", process_name=name)
        return True
