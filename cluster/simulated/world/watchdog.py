"""Watchdog for stuck operations: heartbeats keep time going, so that no other check finds them."""

from __future__ import annotations

from typing import TYPE_CHECKING

from cluster.roles.vrm.agents.data_copies import DataCopying
from cluster.simulated.time.loop import Stuck
from cluster.simulated.time.party import NO_PARTY
from fusion.storage.pool_spec import Condition

if TYPE_CHECKING:
    from cluster.simulated.world.world import SimulatedWorld

#: Longest emulated time for a call that has one response and no time limit, and for a running task
#: of the VRM.
CALL_S = 600.0
TASK_S = 3600.0

#: Checks per time limit.
CHECKS = 4


class Watchdog:
    """Fails the run with ``Stuck`` where an operation takes longer than its limit.

    A call with a stream of responses may stay open without end. A task may wait for as long as it
    names a reason, a fault lasts, or volumes are not served.
    """

    def __init__(
        self, world: SimulatedWorld, *, call_s: float = CALL_S, task_s: float = TASK_S
    ) -> None:
        self._world = world
        self._call_s = call_s
        self._task_s = task_s
        self._since_s: dict[str, float] = {}  # first check that found each task at work
        self._schedule_check()

    def _schedule_check(self) -> None:
        pause_s = min(self._call_s, self._task_s) / CHECKS
        self._world.loop.call_later(pause_s, self._check, context=NO_PARTY)

    def _check(self) -> None:
        stuck = self._stuck_calls() + self._stuck_tasks()
        if stuck:
            more = f"; and {len(stuck) - 3} more" if len(stuck) > 3 else ""
            now_s = self._world.loop.now_s
            self._world.loop.fail(Stuck(f"at {now_s:.3f} s: {'; '.join(stuck[:3])}{more}"))
        else:
            self._schedule_check()

    def _stuck_calls(self) -> list[str]:
        opened_before_s = self._world.loop.now_s - self._call_s
        return [
            f"{call.outward[0]} has been waiting for {call.outward[1]} to respond to "
            f"{call.method} since {call.opened_s:.3f} s, without a time limit"
            for call in self._world.fabric.open_calls
            if call.unary and call.deadline_s is None and call.opened_s < opened_before_s
        ]

    def _stuck_tasks(self) -> list[str]:
        world, facts = self._world, self._world.vrm_facts
        if facts is None:
            return []
        now_s = world.loop.now_s - world.loop.skipped_s
        may_wait = any(span.ended_s is None for span in world.faults)
        unserved = (it for each in world.storage.living_pools() for it in each.unserved.values())
        may_wait |= any(condition is not Condition.LOST for condition in unserved)
        may_wait |= facts.part(DataCopying).is_busy  # such a copy can take days
        running = (
            [] if may_wait else [t for t in facts.tasks() if t.status == "running" and not t.reason]
        )
        self._since_s = {task.id: self._since_s.get(task.id, now_s) for task in running}
        return [
            f"task {task.id} ({task.kind} of {task.entity}) has been running since "
            f"{task.started_s:.3f} s"
            for task in running
            if now_s - self._since_s[task.id] >= self._task_s
        ]
