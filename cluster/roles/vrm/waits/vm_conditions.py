"""Waits that the state of a VM shows by itself: boots, orders and freezes."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from cluster.roles.vrm.availability.restart_plans import is_shut_down_with_host, plan_of
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Desired, Vm
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from cluster.roles.vrm.waits.host_boots import HostBoots
from cluster.rpc.v1.registry_pb2 import HOLD_CAUSE_SPACE
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.guest_waits import thin_datastores
from fusion.health.accounts.steps import Step
from fusion.health.accounts.waits import Wait
from fusion.policy.availability.restart_plan import guest_boot
from fusion.settings.guest_faults import GuestFaultResponse
from fusion.vms.boot_needs import NeedMatcher
from fusion.vms.states import VmAction, VmState

_BOOTING = (VmState.STARTING, VmState.FAULT_RESUMING, VmState.REBOOTING)


class VmConditions:
    """Declares these waits. Orders count only for VMs that clients ask, or that have failed."""

    def __init__(self, core: Core, boots: HostBoots) -> None:
        self._core = core
        self._boots = boots
        datacenter = core.inventory.datacenter
        self._asked = {client.vm for client in datacenter.clients}
        self._asked.update(vm for each in datacenter.guest_clusters for vm in each.vms)
        #: Revision of the inventory at which ``_not_running`` were chosen.
        self._revision = -1
        self._not_running: list[Vm] = []
        #: VMs on whose boots the returns of others depend: needs of guests, and VMs of the VRM.
        self._needed: set[str] = set()
        core.hooks.vm_deleted.follow(self._note_deletion)
        core.hooks.vm_taken_over.follow(self._note_given_up)

    def _note_deletion(self, vm: Vm) -> None:
        if vm.loss_count:
            self._note_given_up(vm)

    def _note_given_up(self, vm: Vm) -> None:
        """Record an order without a length: nobody here waits for the VM any longer."""
        now_s = self._core.clock.now()
        self._core.waits.add(Wait(vm.name, WaitCause.ORDER, vm.name, now_s, now_s))

    def declare_waits(self, waits: list[Wait]) -> None:
        waits += filter(None, map(self._wait_of, self._vms_not_running()))

    def stopped_vms(self) -> Iterator[Vm]:
        """Yield the VMs that have lost their hosts, or are off with them, and need a start."""
        return filter(self._needs_start, self._vms_not_running())

    def _needs_start(self, vm: Vm) -> bool:
        if vm.state in _BOOTING:
            return False
        if vm.desired is Desired.RUNNING:
            # Only its array can tell which copy of a pair was the last to run, after both hosts.
            is_lost_pair = vm.pair is not None and vm.state is VmState.UNKNOWN
            if is_lost_pair and vm.host is not None and vm.host.reachable:
                return True
            is_off = vm.host is None and (vm.failing_over or vm.awaits_host or vm.abandoned)
            return is_off or vm.being_fenced or self._core.autostarts.is_pending(vm)
        if vm.host is not None or not is_shut_down_with_host(self._core, vm):
            return False
        host = self._core.inventory.known_host(vm.last_host)
        if host is None or host.withdrawn:
            return self._core.autostarts.is_pending(vm)
        is_away = not host.reachable or bool(self._boots.awaited_by([host]))
        return is_away or self._core.autostarts.is_pending(vm)

    def _steps_after_order(self, vm: Vm) -> tuple[Step, ...]:
        """Return the steps of a VM that is stopped with a host that is going out of use."""
        host = vm.host or self._core.inventory.known_host(vm.last_host)
        is_leaving = host is not None and (host.withdrawn or not host.reachable)
        returns = is_leaving and is_shut_down_with_host(self._core, vm)
        return plan_of(self._core, vm).steps if returns else ()

    def _vms_not_running(self) -> list[Vm]:
        inventory = self._core.inventory
        if self._revision != inventory.revisions.total:
            self._revision = inventory.revisions.total
            self._not_running = [
                vm for vm in inventory.vms.values() if vm.state is not VmState.RUNNING
            ]
            self._needed = self._find_needed() if self._not_running else set()
        return self._not_running

    def _find_needed(self) -> set[str]:
        vms = self._core.inventory.catalog.by_name
        needs = {need for vm in vms.values() for need in vm.spec.boot_needs}
        of_vrm = self._core.inventory.datacenter.manager.vms
        matcher = NeedMatcher(vms)
        return {*of_vrm, *(name for need in needs for name in matcher.vms_of(need))}

    def _wait_of(self, vm: Vm) -> Wait | None:
        if vm.held == HOLD_CAUSE_SPACE and vm.state is not VmState.UNKNOWN and vm.host is not None:
            return Wait(vm.name, WaitCause.DATASTORE_FULL, thin_datastores(vm.spec), FIRST_SEEN)
        is_needed_boot = vm.state in _BOOTING and vm.name in self._needed
        returns_with_host = is_shut_down_with_host(self._core, vm)
        is_of_interest = (
            vm.loss_count or vm.name in self._asked or is_needed_boot or returns_with_host
        )
        if not is_of_interest or vm.holds.barred or vm.awaits_resume:
            return None
        if vm.state in _BOOTING:
            return self._boot_of(vm) if vm.has_booted else None
        restarts = vm.spec.container and vm.state is VmState.MIGRATING
        if restarts and (migration := self._core.migrations.active(vm)):
            from_s = migration.started_s
            move = Wait(vm.name, WaitCause.CONTAINER_MOVE, vm.name, from_s)
            due_s = from_s + migration.forecast.duration_s
            return replace(move, due_s=due_s, then=(guest_boot(vm.spec),))
        if self._needs_start(vm):
            return None
        is_new = vm.state is VmState.CREATING
        is_suspended = vm.paused or vm.state is VmState.HIBERNATING
        if is_suspended or (vm.desired is Desired.STOPPED and not is_new):
            # The stop of a failed guest is the work of its setting, and not of an operator.
            failure = self._core.waits.find(vm.name, WaitCause.GUEST_FAULT, vm.name)
            if failure is not None and vm.spec.on_guest_fault is GuestFaultResponse.STOP:
                return failure
            return Wait(
                vm.name, WaitCause.ORDER, vm.name, FIRST_SEEN, then=self._steps_after_order(vm)
            )
        return None

    def _boot_of(self, vm: Vm) -> Wait:
        known = self._core.waits.find(vm.name, WaitCause.GUEST_BOOT, vm.name)
        from_s = known.from_s if known else self._core.clock.now()
        boot_s = vm.spec.limited_boot_s * self._core.inventory.disk_use.of(vm.number).slowness
        is_orderly_reboot = vm.operation is not None and vm.operation.action is VmAction.REBOOT
        shutdown_s = vm.spec.shutdown_s if is_orderly_reboot and not vm.guest_fault else 0.0
        return Wait(
            vm.name, WaitCause.GUEST_BOOT, vm.name, from_s, due_s=from_s + shutdown_s + boot_s
        )
