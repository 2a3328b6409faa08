"""Guests that have booted, and answer only once the VMs of their ``boot_needs`` work.

A host holds such a guest at the end of each boot, and reports that as a fault with its age. The VRM
ends the wait with one call: it releases the guest, or lets it give up. So the VRM stores nothing,
and the wait moves with the guest like any other fault.
"""

from __future__ import annotations

import math
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass, replace
from functools import cache

from cluster.roles.vrm.agents.client import AgentClient
from cluster.roles.vrm.availability.pending_losses import LATE, overdue_before_s
from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.v1.common_pb2 import GUEST_FAULT_AWAITS_NEEDS, GUEST_FAULT_MISSED_NEEDS
from cluster.runtime.quiet import SkipConditions
from fusion.errors import FusionError
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.vms.boot_needs import NeedMatcher, cycles_among, format_cycle, format_needs

#: The faults of guests that are due to their needs.
OF_NEEDS = (GUEST_FAULT_AWAITS_NEEDS, GUEST_FAULT_MISSED_NEEDS)


@dataclass(slots=True)
class _HeldGuest:
    """A guest that waits or has given up, as its host has last reported it."""

    since_s: float
    reported_s: float
    #: Needs that were not met when it last waited.
    lacking: tuple[str, ...] = ()


@dataclass(eq=False)
class BootNeeds:
    """Ends these waits, and declares them."""

    core: Core
    agents: AgentClient
    resync: HostResync

    def __post_init__(self) -> None:
        hooks = self.core.hooks
        self._held: dict[Vm, _HeldGuest] = {}
        #: Guests whose hosts were asked to end the wait, until the next report shows that.
        self._ending: set[Vm] = set()
        self._registered_s: dict[Host, float] = {}
        self._is_check_due = False
        #: Needs for which guests gave up before a restart of the VRM, by the name of the VM.
        open_waits = (wait for _, wait in self.core.waits.open())
        self._missed = {
            it.vm: it.subject for it in open_waits if it.cause is WaitCause.MISSED_NEEDS
        }
        hooks.host_ready.follow(self._note_registration)
        hooks.swept.follow(self._check)
        hooks.declare_waits.follow(self._declare_waits)
        hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def note(self, vm: Vm, age_s: float) -> None:
        """Note a report of a guest that has waited, or has been given up, for ``age_s``."""
        now_s = self.core.clock.now()
        held = self._held.setdefault(vm, _HeldGuest(now_s, now_s))
        held.since_s = now_s - age_s
        held.reported_s = now_s
        if not self._is_check_due:
            self._is_check_due = True
            self.core.spawn(self._check_after_report())

    def _note_registration(self, host: Host) -> None:
        self._registered_s[host] = self.core.clock.now()

    async def _check_after_report(self) -> None:
        """The rest of the report may show that a need has only just booted, and waits itself."""
        self._is_check_due = False
        self._check()

    def _check(self) -> None:
        if not self._held:
            return
        self._held = {vm: held for vm, held in self._held.items() if self._may_be_held(vm, held)}
        matcher = NeedMatcher(self.core.inventory.catalog.by_name)
        is_met = cache(lambda need: self._any_works(matcher.vms_of(need)))
        for vm in self._waiting():
            held = self._held[vm]
            before = held.lacking
            held.lacking = tuple(need for need in vm.spec.boot_needs if not is_met(need))
            is_late = self.resync.over and self._gives_up_s(vm) <= self.core.clock.now()
            if not held.lacking or is_late:
                self._ending.add(vm)
                self.core.spawn(self._end_wait(vm, held.lacking))
            elif held.lacking != before:
                self.core.hooks.waits_changed()

    def _may_be_held(self, vm: Vm, held: _HeldGuest) -> bool:
        """Return True also while no host reports the guest, since it is on its way to another."""
        if vm.deleted or not vm.works:
            return False
        is_recent = self.core.clock.now() - held.reported_s <= 2 * LATE * self.core.interval_s
        return vm.guest_fault in OF_NEEDS or (is_recent and bool(held.lacking))

    def _waiting(self) -> list[Vm]:
        waiting = (vm for vm in self._held if vm.guest_fault == GUEST_FAULT_AWAITS_NEEDS)
        return [vm for vm in waiting if vm.works and vm not in self._ending]

    def _gives_up_s(self, vm: Vm) -> float:
        return self._held[vm].since_s + (vm.spec.boot_needs_timeout_s or math.inf)

    def _any_works(self, names: Iterable[str]) -> bool:
        by_name = self.core.inventory.catalog.by_name
        return any(self._works(by_name[name]) for name in names)

    def _works(self, vm: Vm) -> bool:
        inventory = self.core.inventory
        if not vm.serves or vm.held or vm.host is None or vm.host.misses(vm.spec.arrays):
            return False
        reported_s = inventory.last_report_s(vm.host)
        if reported_s < overdue_before_s(self.core):
            return False
        if not vm.spec.boot_needs:
            return True
        # A registration has no faults of guests, so only a later report shows that it is released.
        is_reported = reported_s > self._registered_s.get(vm.host, -math.inf)
        return is_reported and not (vm in self._held and self._held[vm].lacking)

    async def _end_wait(self, vm: Vm, lacking: tuple[str, ...]) -> None:
        with suppress(FusionError):  # the next report repeats it
            if vm.host is not None:
                await self.agents.end_boot_wait(vm.host, vm, gives_up=bool(lacking))
                if lacking:
                    needs = format_needs(lacking)
                    text = f"VM {vm.title} gave up waiting for {needs}; reboot it"
                    self.core.events.emit_about(vm, Severity.ERROR, "vm.guest-fault", text)
        self.core.hooks.waits_changed()
        await self.core.clock.sleep(self.core.interval_s)
        self._ending.discard(vm)

    def _declare_waits(self, waits: list[Wait]) -> None:
        if not self._held:
            return
        waiting = [vm for vm in self._waiting() if self._held[vm].lacking]
        cycle_of = self._cycles_among(waiting)
        for vm in waiting:
            held = self._held[vm]
            # It has waited for the last need from the beginning, whichever others it has lacked.
            wait = Wait(vm.name, WaitCause.BOOT_NEEDS, format_needs(held.lacking), held.since_s)
            waits.append(replace(wait, detail=cycle_of.get(vm.name, "")))
        for vm, held in self._held.items():
            if vm.guest_fault == GUEST_FAULT_MISSED_NEEDS and vm.works:
                needs = format_needs(held.lacking) or self._missed.get(vm.name)
                needs = needs or format_needs(vm.spec.boot_needs) or "other VMs"
                waits.append(Wait(vm.name, WaitCause.MISSED_NEEDS, needs, held.since_s))

    def _cycles_among(self, waiting: Iterable[Vm]) -> dict[str, str]:
        """Return the clause on its cycle for each VM that is in one."""
        specs = [vm.spec for vm in waiting]
        cycles = cycles_among(specs, self.core.inventory.catalog.by_name)
        clauses = {cycle: format_cycle(cycle) for cycle in cycles}
        return {vm: clause for cycle, clause in clauses.items() for vm in cycle.vms}

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        if self._ending:
            conditions.busy_with("a guest is about to stop waiting for the VMs it needs")
        for vm in self._waiting():
            left_s = self._gives_up_s(vm) - self.core.clock.now()
            if left_s < math.inf:
                conditions.expect("a guest is waiting for the VMs it needs", left_s)
