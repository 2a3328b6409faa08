"""Alarms about guest clusters that lack an active member or a standby, or take no entries."""

from __future__ import annotations

import math

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.guest_clusters.watch import ClusterWatch, Condition
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.events import Severity, active_objects
from cluster.runtime.quiet import SkipConditions
from fusion.availability.guest_clusters.condition import State
from fusion.availability.guest_clusters.roles import Role

#: Kinds of events, each with an alarm of its name.
KINDS = {
    State.NO_ACTIVE: "guest-cluster.no-active",
    State.NO_WRITES: "guest-cluster.no-writes",
    State.NO_STANDBY: "guest-cluster.no-standby",
}

_ENDS = {
    (State.NO_ACTIVE, State.REDUNDANT): "has an active member again",
    (State.NO_ACTIVE, State.NO_STANDBY): "has an active member again",
    (State.NO_STANDBY, State.REDUNDANT): "has a standby again",
    (State.NO_STANDBY, State.NO_ACTIVE): "now has a worse problem than a missing standby",
    (State.NO_STANDBY, State.NO_WRITES): "now has a worse problem than a missing standby",
    (State.NO_ACTIVE, State.NO_WRITES): "has an active member again",
    (State.NO_WRITES, State.REDUNDANT): "is accepting writes again",
    (State.NO_WRITES, State.NO_STANDBY): "is accepting writes again",
    (State.NO_WRITES, State.NO_ACTIVE): "has also lost its active member",
}

#: Heartbeat intervals between two checks of the members.
EVERY = 2.0
#: Time that members have after their boot to form a guest cluster for the first time.
FORMING_S = 30.0


class ClusterAlarms:
    """Reports states that outlast a takeover or a switch, and their ends."""

    def __init__(self, core: Core, watch: ClusterWatch) -> None:
        self._core = core
        self._watch = watch
        self._every_s = EVERY * core.interval_s
        self._raised = {
            name: state
            for state, kind in KINDS.items()
            for name in active_objects(core.store, kind)
        }
        self._since: dict[str, tuple[State, float, float]] = {}  # its beginning, end of redundancy
        self._forming_until_s: dict[str, float] = {}
        self._formed: set[str] = set()  # in this run of the VRM
        core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        for name, cluster in self._watch.clusters.items():
            conditions.cannot_skip(f"the members of guest cluster {name} are monitoring each other")
            if conditions.unchanged_s < cluster.silence_s + self._every_s:
                conditions.busy_with(f"a member of guest cluster {name} may take over")

    async def keep_watch(self) -> None:
        """Check all guest clusters until cancelled."""
        while True:
            await self._core.clock.sleep(self._every_s)
            for condition in await self._watch.read(list(self._watch.clusters.values())):
                self._check(condition)

    async def wait_until_active(self, vm: Vm) -> None:
        """Wait until the guest clusters of a VM that has just booted had the time to form."""
        clusters = [each for each in self._watch.clusters.values() if vm.name in each.vms]
        until_s = self._core.clock.now() + FORMING_S
        while clusters and self._core.clock.now() < until_s:
            if all(each.having(Role.ACTIVE) for each in await self._watch.read(clusters)):
                return
            await self._core.clock.sleep(self._core.interval_s)

    def forming(self) -> dict[tuple[str], int]:
        """Return 1 for each guest cluster whose members may still be booting for the first time."""
        now_s = self._core.clock.now()
        until_s = self._forming_until_s
        return {(name,): int(now_s < until_s.get(name, math.inf)) for name in self._watch.last}

    def _check(self, condition: Condition) -> None:
        name, state = condition.cluster.name, condition.state
        # One whose members are all deleted, or not created yet, lacks nothing.
        state = state if condition.hosts else State.REDUNDANT
        before = self._raised.get(name, State.REDUNDANT)
        lasted_s, forms = self._lasted_s(name, state), self._forms(condition)
        if state in (before, State.UNKNOWN):
            return
        if state is State.NO_ACTIVE:
            patience_s = condition.cluster.silence_s + self._every_s
        else:
            patience_s = self._every_s if state in KINDS else 0.0
        if before is not State.NO_ACTIVE and (lasted_s < patience_s or (forms and patience_s)):
            return
        roles = ", ".join(f"{vm} is {role}" for vm, role in condition.roles.items())
        with self._core.store.transaction():
            if before in KINDS:
                del self._raised[name]
                self._emit(Severity.INFO, before, name, f"{_ENDS[before, state]}: {roles}")
            if state is State.NO_ACTIVE:
                self._emit(Severity.ERROR, state, name, f"has no active member: {roles}")
            elif state is State.NO_WRITES:
                self._emit(
                    Severity.ERROR, state, name, f"is not accepting writes: {condition.obstacle}"
                )
            elif state is State.NO_STANDBY:
                self._emit(Severity.WARNING, state, name, f"has no standby: {roles}")
        if state in KINDS:
            self._raised[name] = state

    def _lasted_s(self, name: str, state: State) -> float:
        """Return the age of ``state``. A takeover does not interrupt the lack of a standby."""
        now_s = self._core.clock.now()
        before, since_s, redundant_s = self._since.get(name, (state, now_s, now_s))
        since_s = since_s if before is state else now_s
        redundant_s = now_s if State.REDUNDANT in (before, state) else redundant_s
        self._since[name] = state, since_s, redundant_s
        return now_s - (redundant_s if state is State.NO_STANDBY else since_s)

    def _forms(self, condition: Condition) -> bool:
        """Return whether the members may still be booting for the first time."""
        name, now_s = condition.cluster.name, self._core.clock.now()
        resumed_s = self._core.resume.last_active_s()
        if condition.state is State.REDUNDANT:
            self._formed.add(name)
        if resumed_s and now_s < resumed_s + FORMING_S and name not in self._formed:
            self._forming_until_s[name] = resumed_s + FORMING_S
        elif condition.state is State.REDUNDANT or condition.takeovers:
            self._forming_until_s[name] = now_s
        elif condition.hosts and name not in self._forming_until_s:
            vms = map(self._core.inventory.vm_named, condition.hosts)
            boot_s = max((vm.spec.limited_boot_s for vm in vms if vm is not None), default=0.0)
            self._forming_until_s[name] = now_s + boot_s + FORMING_S
        return now_s < self._forming_until_s.get(name, now_s)

    def _emit(self, severity: Severity, state: State, name: str, predicate: str) -> None:
        text = f"guest cluster {name} {predicate}"
        self._core.events.emit(severity, KINDS[state], text, about=name)
