"""The procedure that follows the plans of all VMs: turns, idle VMs, and hosts for wakes."""

from __future__ import annotations

import math
from collections.abc import Sequence
from dataclasses import KW_ONLY, dataclass
from datetime import datetime

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.orders import Hibernation
from cluster.roles.vrm.hibernation.plans.client_use import ClientUse
from cluster.roles.vrm.hibernation.plans.due_vms import DueVms
from cluster.roles.vrm.hibernation.plans.idle_vms import IdleVms
from cluster.roles.vrm.hibernation.plans.orders import DueOrders
from cluster.roles.vrm.hibernation.plans.planned_vms import PlannedVms, followers, hibernated
from cluster.roles.vrm.inventory.image_orders import OrderCause
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.runtime.quiet import Skip, SkipConditions
from fusion.settings.hibernation import NO_PLAN, HibernationPlan, Turn, missed_turn, next_turn

#: Heartbeats that a host needs at most from the start of its agent until it takes VMs.
REGISTERS = 10


@dataclass(eq=False)
class HibernationSchedule:
    """Follows plans until cancelled; without any it only waits for the first.

    The store has the instant up to which all plans were followed. So turns that were missed while
    the VRM was down are found, and a new plan has only later turns.
    """

    core: Core
    planned: PlannedVms
    due: DueVms
    orders: DueOrders
    _: KW_ONLY
    hibernation: Hibernation
    resync: HostResync
    client_use: ClientUse
    changed: Broadcast
    starts_at: datetime

    def __post_init__(self) -> None:
        self._lead_s = REGISTERS * self.core.interval_s
        self._idle = IdleVms(self.core.inventory, self.core.interval_s)
        self._dated_s = math.inf  # next turn, or next request of hosts for one
        #: Last turns for which hosts were requested.
        self._prepared: dict[HibernationPlan, Turn] = {}
        followed = self.core.store.read("SELECT until_s FROM plans_followed")
        self._followed_s = float(followed[0][0]) if followed else self.core.clock.now()
        self.core.hooks.vms_specified.follow(self._handle_specified)
        self.core.hooks.add_skip_conditions.follow(self._add_skip_conditions)
        self.core.hooks.skip.follow(self._skip)

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        self._idle.add_skip_conditions(conditions)
        if not self.core.management.why_down():
            conditions.end_within(self._dated_s - self.core.clock.now())
            self.orders.add_skip_conditions(conditions)

    def _skip(self, skip: Skip) -> None:
        self._idle.skip(skip)
        self.orders.skip(skip)
        self.changed.notify()  # a short timer for a turn was delayed like regular work

    async def run(self) -> None:
        """Follow plans until cancelled."""
        self._add_turns()
        await self.resync.wait()  # before, the states of VMs are not certain
        while True:
            if self.core.management.why_down():  # idle times begin again, as loads are not read
                self._idle = IdleVms(self.core.inventory, self.core.interval_s)
                await self.core.management.wait_until_up()
            now_s = self.core.clock.now()
            self._add_turns()
            self._add_idle(now_s)
            prepare_s = self._prepare_hosts(now_s)
            self.orders.start_ready()
            self._dated_s = min(self._next_turn_s(now_s), prepare_s)
            next_s = min(self._dated_s, self._idle.next_s, self.orders.next_retry_s())
            try:
                async with self.core.clock.timeout(None if next_s == math.inf else next_s - now_s):
                    await self.changed.wait()
            except TimeoutError:
                pass

    def _handle_specified(self, vms: Sequence[Vm]) -> None:
        """Follow new plans from now on."""
        if all(vm.spec.hibernation == NO_PLAN for vm in vms):
            return
        if self.planned.known:  # else this was done at this instant
            self._add_turns()
        if any(vm.spec.hibernation.scheduled for vm in vms):
            self._set_followed(self.core.clock.now())
        self.planned.forget()
        self.changed.notify()

    def _add_turns(self) -> None:
        """Add the VMs whose last turn came since plans were followed last."""
        now_s, found = self.core.clock.now(), False
        with self.core.store.transaction():
            for plan, vms in self.planned.groups.items():
                turn = missed_turn(plan, self.starts_at, self._followed_s, now_s)
                if turn is not None:
                    present = followers(plan, vms)
                    self.orders.add(self.due.add(present, turn, OrderCause.SCHEDULE))
                    found = True
            if found:
                self._set_followed(now_s)

    def _set_followed(self, until_s: float) -> None:
        with self.core.store.transaction():
            self.core.store.write("DELETE FROM plans_followed")
            self.core.store.write("INSERT INTO plans_followed VALUES (?)", (until_s,))
        self._followed_s = until_s

    def _next_turn_s(self, now_s: float) -> float:
        turns = (next_turn(plan, self.starts_at, now_s) for plan in self.planned.groups)
        return min((turn.at_s for turn in turns if turn is not None), default=math.inf)

    def _add_idle(self, now_s: float) -> None:
        self._idle.watch(self.planned.groups, now_s)
        idle = [vm for vm in self._idle.find(now_s) if not self.due.has(vm)]
        if idle:
            self.core.spawn(self._add_unused(idle))

    async def _add_unused(self, idle: Sequence[Vm]) -> None:
        """Add the ``idle`` VMs that no client has used for their idle time."""
        unused_for_s = await self.client_use.unused_for_s(idle)
        now_s, unused = self.core.clock.now(), list[Vm]()
        for vm, ago_s in unused_for_s.items():
            if ago_s < vm.spec.hibernation.idle_s:
                self._idle.note_use(vm, now_s - ago_s)
            elif vm.spec.hibernation.idle_s and not self.due.has(vm):
                unused.append(vm)
        if unused:
            turn = Turn(now_s, wakes=False)
            self.orders.add(self.due.add(unused, turn, OrderCause.IDLE))
            self.changed.notify()

    def _prepare_hosts(self, now_s: float) -> float:
        """Request hosts for the VMs that wake soon, as early as hosts need to boot; return the
        instant of the next request.
        """
        lead_s = self._lead_s + max(
            (host.spec.boot_s for host in self.core.inventory.hosts), default=0.0
        )
        next_s, waking = math.inf, list[Vm]()
        for plan, vms in self.planned.groups.items():
            turn = self.planned.next_wake(plan, now_s)
            if turn is None:
                continue
            if turn.at_s - lead_s > now_s:
                next_s = min(next_s, turn.at_s - lead_s)
            elif self._prepared.get(plan) != turn:
                self._prepared[plan] = turn
                waking += hibernated(plan, vms)
        if waking:
            self.hibernation.request_room(waking)
        return next_s
