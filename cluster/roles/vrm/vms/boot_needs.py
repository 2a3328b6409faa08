"""Release of guests that wait at the end of their boot for other VMs.

A *need* is an entry of a VM's ``boot_needs``. It matches one or more VMs, and is *met* once any of
them is usable. A host *stalls* a guest with needs at the end of each boot, and reports that as a
guest fault with its age. The VRM ends the wait with one call: it releases the guest once all needs
are met, or lets it give up after its timeout. So the VRM stores nothing, and the wait moves with
the guest like any other fault.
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

#: Heartbeat intervals for which a stalled guest is remembered without a report of its fault, as
#: while it moves to another host. That is twice the time after which a report is late.
_REMEMBERED_INTERVALS = 2 * LATE


@dataclass(slots=True)
class _Stall:
    """State of a guest that is waiting or has given up, as its host last reported it."""

    since_s: float
    reported_at_s: float
    #: Needs that weren't met at the last check while it was waiting.
    unmet: tuple[str, ...] = ()


@dataclass(eq=False)
class BootNeeds:
    """Ends the waits of stalled guests, and lists them for outage breakdowns."""

    core: Core
    agents: AgentClient
    resync: HostResync

    def __post_init__(self) -> None:
        self._stalls: dict[Vm, _Stall] = {}
        #: Guests whose hosts were asked to end the wait, until the next report shows that.
        self._ending: set[Vm] = set()
        self._registered_at_s: dict[Host, float] = {}
        self._is_check_due = False
        open_waits = (wait for _, wait in self.core.waits.open())
        #: Needs that guests gave up on before the VRM restarted, by VM name.
        self._missed_before_restart = {
            it.vm: it.subject for it in open_waits if it.cause is WaitCause.MISSED_NEEDS
        }
        hooks = self.core.hooks
        hooks.host_ready.follow(self._note_registration)
        hooks.swept.follow(self._check)  # once per heartbeat interval
        hooks.declare_waits.follow(self._declare_waits)
        hooks.add_skip_conditions.follow(self._add_skip_conditions)

    # Reports of hosts

    def note(self, vm: Vm, age_s: float) -> None:
        """Note a report that a guest began to wait, or gave up, ``age_s`` ago."""
        now_s = self.core.clock.now()
        stall = self._stalls.setdefault(vm, _Stall(now_s, now_s))
        stall.since_s = now_s - age_s
        stall.reported_at_s = now_s
        if not self._is_check_due:
            self._is_check_due = True
            self.core.spawn(self._check_after_report())

    async def _check_after_report(self) -> None:
        """Check once the whole report is read: it may show that a needed VM is stalled too."""
        self._is_check_due = False
        self._check()

    def _note_registration(self, host: Host) -> None:
        self._registered_at_s[host] = self.core.clock.now()

    # Ending waits

    def _check(self) -> None:
        """End the wait of each guest whose needs are met, or whose timeout has passed."""
        if not self._stalls:
            return
        self._stalls = {vm: it for vm, it in self._stalls.items() if self._may_be_stalled(vm, it)}
        matcher = NeedMatcher(self.core.inventory.catalog.by_name)
        is_met = cache(lambda need: self._is_any_usable(matcher.vms_of(need)))
        for vm in self._waiting_vms():
            stall = self._stalls[vm]
            unmet_before = stall.unmet
            stall.unmet = tuple(need for need in vm.spec.boot_needs if not is_met(need))
            if not stall.unmet or self._must_give_up(vm):
                self._ending.add(vm)
                self.core.spawn(self._end_wait(vm, stall.unmet))
            elif stall.unmet != unmet_before:
                self.core.hooks.waits_changed()

    def _may_be_stalled(self, vm: Vm, stall: _Stall) -> bool:
        if vm.deleted or not _is_running(vm):
            return False
        unreported_for_s = self.core.clock.now() - stall.reported_at_s
        is_recent = unreported_for_s <= _REMEMBERED_INTERVALS * self.core.interval_s
        return vm.lacks_boot_needs or (is_recent and bool(stall.unmet))

    def _waiting_vms(self) -> list[Vm]:
        waiting = (vm for vm in self._stalls if vm.guest_fault == GUEST_FAULT_AWAITS_NEEDS)
        return [vm for vm in waiting if _is_running(vm) and vm not in self._ending]

    def _is_any_usable(self, names: Iterable[str]) -> bool:
        by_name = self.core.inventory.catalog.by_name
        return any(self._is_usable(by_name[name]) for name in names)

    def _is_usable(self, vm: Vm) -> bool:
        """Return whether a recent report shows that ``vm`` can meet the need of another guest."""
        is_healthy = vm.serves  # running, not blocked, and without a guest fault
        is_frozen = bool(vm.held)
        if not is_healthy or is_frozen or vm.host is None or vm.host.misses(vm.spec.arrays):
            return False
        reported_at_s = self.core.inventory.last_report_s(vm.host)
        if reported_at_s < overdue_before_s(self.core):
            return False
        if not vm.spec.boot_needs:
            return True
        # It may be stalled itself. A registration lists no guest faults; only a later report does.
        are_faults_known = reported_at_s > self._registered_at_s.get(vm.host, -math.inf)
        has_unmet_needs = vm in self._stalls and bool(self._stalls[vm].unmet)
        return are_faults_known and not has_unmet_needs

    def _must_give_up(self, vm: Vm) -> bool:
        # Until the hosts have registered with a restarted VRM, needs may only seem to be unmet.
        have_hosts_registered = self.resync.over
        return have_hosts_registered and self._gives_up_at_s(vm) <= self.core.clock.now()

    def _gives_up_at_s(self, vm: Vm) -> float:
        return self._stalls[vm].since_s + (vm.spec.boot_needs_timeout_s or math.inf)

    async def _end_wait(self, vm: Vm, unmet: tuple[str, ...]) -> None:
        """Have the host release the guest or, with ``unmet`` needs, let it give up."""
        with suppress(FusionError):  # a later check tries again
            if vm.host is not None:
                await self.agents.end_boot_wait(vm.host, vm, gives_up=bool(unmet))
                if unmet:
                    needs = format_needs(unmet)
                    text = f"VM {vm.title} gave up waiting for {needs}; reboot it"
                    self.core.events.emit_about(vm, Severity.ERROR, "vm.guest-fault", text)
        self.core.hooks.waits_changed()
        await self.core.clock.sleep(self.core.interval_s)
        self._ending.discard(vm)

    # Outage breakdowns and skips

    def _declare_waits(self, waits: list[Wait]) -> None:
        """Add to ``waits`` why each stalled guest is down. Outage breakdowns are made of these."""
        if not self._stalls:
            return
        waiting = [vm for vm in self._waiting_vms() if self._stalls[vm].unmet]
        cycle_clauses = self._cycle_clauses(waiting)
        for vm in waiting:
            stall = self._stalls[vm]
            # The wait begins with the stall even if the list of unmet needs has changed since,
            # so that the whole time is blamed on the need that is met last.
            wait = Wait(vm.name, WaitCause.BOOT_NEEDS, format_needs(stall.unmet), stall.since_s)
            waits.append(replace(wait, detail=cycle_clauses.get(vm.name, "")))
        for vm, stall in self._stalls.items():
            if vm.guest_fault == GUEST_FAULT_MISSED_NEEDS and _is_running(vm):
                needs = self._format_missed_needs(vm, stall)
                waits.append(Wait(vm.name, WaitCause.MISSED_NEEDS, needs, stall.since_s))

    def _cycle_clauses(self, waiting: Iterable[Vm]) -> dict[str, str]:
        """Return a clause that describes the cycle, for each VM that waits in one."""
        specs = [vm.spec for vm in waiting]
        cycles = cycles_among(specs, self.core.inventory.catalog.by_name)
        clauses = {cycle: format_cycle(cycle) for cycle in cycles}
        return {vm: clause for cycle, clause in clauses.items() for vm in cycle.vms}

    def _format_missed_needs(self, vm: Vm, stall: _Stall) -> str:
        """Return the needs that a guest gave up on, as exactly as they are known."""
        return (
            format_needs(stall.unmet)
            or self._missed_before_restart.get(vm.name)
            or format_needs(vm.spec.boot_needs)
            or "other VMs"
        )

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Keep a simulation that skips quiet time from jumping over the end of a wait."""
        if self._ending:
            conditions.busy_with("a guest is about to stop waiting for the VMs it needs")
        for vm in self._waiting_vms():
            left_s = self._gives_up_at_s(vm) - self.core.clock.now()
            if left_s < math.inf:
                conditions.expect("a guest is waiting for the VMs it needs", left_s)


def _is_running(vm: Vm) -> bool:
    """Return whether the VM's state is running or migrating. A stalled guest counts too."""
    return vm.works
