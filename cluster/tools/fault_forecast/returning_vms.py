"""VMs that are on their way back, and the changes by which a simulation repeats their states."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterator, Sequence
from typing import NamedTuple

from cluster.api.operations.present_state import Reading
from cluster.roles.vrm.inventory.failover_log import FailoverCause
from cluster.rpc.enumerations import VM_STATE_OF
from cluster.rpc.v1 import vrm_pb2
from cluster.tools.fault_forecast.vm_changes import AwaitHa, AwaitHost, Boot, Halt, Pause, VmChange
from fusion.availability.guest_record.entries import DownCause
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.guest_waits import boot_under_way_s
from fusion.health.accounts.waits import Wait
from fusion.settings.guest_faults import GuestFault
from fusion.spec import Datacenter
from fusion.vms.states import VmState

#: Time before the present at which a VM begins to wait, so that the VRM has declared that by then.
_JUST_NOW_S = 0.3

_BOOTING = (VmState.STARTING, VmState.REBOOTING, VmState.FAULT_RESUMING)
_PAUSED = (VmState.PAUSING, VmState.PAUSED)
_STOPPED = (VmState.STOPPING, VmState.STOPPED, VmState.HIBERNATING, VmState.HIBERNATED)

#: Waits that end with the return of the VM's host.
_FOR_ITS_HOST = (
    WaitCause.HOST_BOOT,
    WaitCause.HOST_DOWN,
    WaitCause.HA_OFF,
    WaitCause.NO_QUORUM,
    WaitCause.ORDER,
)


class HeldGuest(NamedTuple):
    """A guest that gives no answers for a ``fault`` that no monitoring detects, ``age_s`` old."""

    vm: str
    fault: GuestFault
    age_s: float = 0.0


class ReturningVms:
    """Reads the states of these VMs. Those on the hosts that are ``down`` are lost with them."""

    def __init__(self, running: Datacenter, reading: Reading, down: Collection[str]) -> None:
        self._running = running
        self._reading = reading
        self._down = down
        self._now_s = reading.status.now_s
        self._failovers = {failover.vm: failover for failover in reading.failovers}
        self._waits: dict[str, list[Wait]] = {}
        for wait in reading.waits:
            self._waits.setdefault(wait.vm, []).append(wait)

    def first_host(self, vm: vrm_pb2.Vm) -> str:
        """Return the host on which ``vm`` runs at the launch: its own, or the one it has lost."""
        failover = self._failovers.get(vm.id)
        if failover is not None and failover.started_s < 0:
            return failover.from_host
        return vm.last_host if self.awaits_host(vm) else vm.host

    def awaits_host(self, vm: vrm_pb2.Vm) -> bool:
        """Return whether ``vm`` is off, and its last host will start it."""
        is_off = VM_STATE_OF[vm.state] is VmState.STOPPED and not vm.failing_over
        return is_off and any(wait.leads_to_boot for wait in self._open_waits(vm))

    def changes(self) -> Iterator[VmChange]:
        """Yield the changes of all VMs whose states no replayed fault brings about."""
        for vm in self._reading.status.vms:
            own = list(self._changes_of(vm))
            if vm.spec.name == self._reading.status.vrm_vm and vm.host not in self._down:
                own = self._with_management_outage(vm, own)
            yield from own

    def held_guests(self) -> Iterator[HeldGuest]:
        """Yield the guests that have timed out, wait for needs, or have given up that wait."""
        for vm in self._reading.status.vms:
            if vm.guest_fault and not GuestFault(vm.guest_fault).is_monitored:
                needs = self._open_wait(vm, WaitCause.BOOT_NEEDS)
                age_s = self._now_s - needs.from_s if needs else 0.0
                yield HeldGuest(vm.spec.name, GuestFault(vm.guest_fault), age_s)

    def _changes_of(self, vm: vrm_pb2.Vm) -> Iterator[VmChange]:
        failover = self._failovers.get(vm.id)
        if self._is_sent_to_dead_host(vm):
            yield Halt(vm.spec.name)
            yield Boot(vm.spec.name, self._now_s - self._reading.began_s[vm.id])
        elif vm.host in self._down or vm.given_up_for:
            return
        elif failover is not None and failover.started_s < 0:
            yield from self._until_restart(vm, failover)
        elif self.awaits_host(vm):
            yield from self._until_autostart(vm)
        elif boot := self._boot_of(vm, is_restart=failover is not None):
            if VM_STATE_OF[vm.state] is VmState.STARTING and not boot.is_restart:
                yield Halt(vm.spec.name)  # it was off until then, also for guests that need it
            yield boot

    def _is_sent_to_dead_host(self, vm: vrm_pb2.Vm) -> bool:
        """Return whether an operator has started ``vm`` on a host that was down already."""
        began_s = self._reading.began_s.get(vm.id, -math.inf)
        if vm.host not in self._down or VM_STATE_OF[vm.state] is not VmState.STARTING:
            return False
        host = next(it for it in self._reading.status.hosts if it.spec.name == vm.host)
        causes = WaitCause.START_DELAY, WaitCause.START_TURN
        delays = (it for it in self._waits.get(vm.spec.name, ()) if it.cause in causes)
        follows_plan = vm.failing_over or any(it.to_s > host.last_report_s for it in delays)
        return began_s > host.last_report_s and not follows_plan

    def _until_restart(self, vm: vrm_pb2.Vm, failover: vrm_pb2.Failover) -> Iterator[VmChange]:
        # Where no timer runs, the replay of the host's death also repeats what DRS does for the VM.
        has_timers = all(wait.has_timer for wait in self._open_waits(vm))
        if failover.from_host in self._down and not has_timers:
            return
        age_s, fenced_s = _JUST_NOW_S, failover.fenced_s
        if fenced_s < 0:
            fencing = self._open_wait(vm, WaitCause.FENCING)
            fenced_s = fencing.due_s if fencing else self._now_s
        of_array = self._open_wait(vm, WaitCause.ARRAY_BOOT) or self._open_wait(
            vm, WaitCause.NO_STORAGE
        )
        if of_array is not None:  # the time for which HA tries has begun
            noticed_s = max(failover.detected_s, of_array.from_s + 2 * self._running.renewal_s)
            age_s = max(self._now_s - noticed_s, age_s)
        is_barred = failover.fenced_s >= 0 or of_array is None
        fenced_in_s = fenced_s - self._now_s if is_barred else None
        yield Halt(vm.spec.name)
        yield AwaitHa(vm.spec.name, age_s, FailoverCause(failover.cause), fenced_in_s)

    def _until_autostart(self, vm: vrm_pb2.Vm) -> Iterator[VmChange]:
        name = vm.spec.name
        if vm.awaits_host and any(self._open_wait(vm, cause) for cause in _FOR_ITS_HOST):
            return  # a launch leaves it off until its host is in use
        if vm.last_host not in self._down and self._open_wait(vm, WaitCause.ORDER):
            return  # its host is still shutting down, which an order repeats
        is_lost = not self._is_shut_down(vm)
        yield Halt(name, is_with_host=not is_lost)
        if vm.last_host in self._down:
            yield AwaitHost(name, math.inf, vm.last_host, is_lost)
        else:
            returned_ago_s = self._now_s - self._returned_s(vm)
            yield AwaitHost(name, _JUST_NOW_S, vm.last_host, is_lost, returned_ago_s)

    def _is_shut_down(self, vm: vrm_pb2.Vm) -> bool:
        """Return whether the last stop of ``vm`` was a shutdown with its host."""
        waits = self._waits.get(vm.spec.name, ())
        orders_s = [wait.from_s for wait in waits if wait.cause is WaitCause.ORDER and wait.then]
        boots_s = [wait.from_s for wait in waits if wait.cause is WaitCause.GUEST_BOOT]
        return max(orders_s, default=-math.inf) > max(boots_s, default=-math.inf)

    def _returned_s(self, vm: vrm_pb2.Vm) -> float:
        """Return the instant at which the host of ``vm`` has returned."""
        waits = self._waits[vm.spec.name]
        ends_s = (it.to_s for it in waits if it.cause in _FOR_ITS_HOST and not it.is_open)
        return max(ends_s, default=self._now_s)

    def _boot_of(self, vm: vrm_pb2.Vm, *, is_restart: bool) -> Boot | None:
        name, state = vm.spec.name, VM_STATE_OF[vm.state]
        if (outage := self._reading.outages.get(name)) is not None:
            last = outage.steps[-1]
            reboots = last.cause is DownCause.SHUTTING_DOWN and state is VmState.REBOOTING
            if reboots or last.cause is DownCause.STOPPED_TO_MOVE:
                return Boot(name, self._now_s - last.from_s, is_orderly=True)
            if (booted_s := boot_under_way_s(outage, self._now_s)) is not None:
                return Boot(name, booted_s, is_restart=is_restart)
        if state not in _BOOTING:
            return None
        # The record lacks a first boot, and one that the host has not begun yet.
        began_s = self._reading.began_s.get(vm.id, self._now_s)
        is_orderly = state is VmState.REBOOTING
        return Boot(name, min(self._now_s - began_s, vm.spec.boot_s), is_orderly, is_restart)

    def _with_management_outage(self, vm: vrm_pb2.Vm, own: Sequence[VmChange]) -> list[VmChange]:
        """Take the active VM of the VRM out of service as long ago as management went down."""
        name, state = vm.spec.name, VM_STATE_OF[vm.state]
        later = [change for change in own if not isinstance(change, Halt)]
        ages_s = [change.age_s for change in later if change.age_s < math.inf]
        # An outage that is older than this has the same future.
        enough_s = max([self._running.manager.takeover_s, *ages_s]) + 1.0
        age_s = max([min(self._reading.outage_s, enough_s), *(it + _JUST_NOW_S for it in ages_s)])
        if state in _PAUSED and not vm.held:
            return [Pause(name, age_s)]
        if any(isinstance(it, Boot) and it.age_s > self._reading.outage_s - 1.0 for it in own):
            return list(own)  # its reboot is the whole outage
        if not own and state not in _STOPPED:
            return []
        is_with_host = self._is_shut_down(vm)
        return [Halt(name, math.inf if len(ages_s) < len(later) else age_s, is_with_host), *later]

    def _open_waits(self, vm: vrm_pb2.Vm) -> list[Wait]:
        return [wait for wait in self._waits.get(vm.spec.name, ()) if wait.is_open]

    def _open_wait(self, vm: vrm_pb2.Vm, cause: WaitCause) -> Wait | None:
        return next((wait for wait in self._open_waits(vm) if wait.cause is cause), None)
