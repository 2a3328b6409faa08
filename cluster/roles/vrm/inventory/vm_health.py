"""Decides which VMs should be running, and which of them are down. All views ask here."""

from __future__ import annotations

from collections.abc import Iterable

from cluster.roles.vrm.inventory.records import Desired, Vm
from cluster.roles.vrm.inventory.wait_log import WaitLog
from fusion.health.accounts.causes import WaitCause
from fusion.health.host_vms import unwatched_vms
from fusion.spec import Datacenter
from fusion.vms.states import MAY_BE_FROZEN, VmHealth, VmState

_OF_WAITS = {
    WaitCause.BOOT_NEEDS: VmHealth.NEEDS,
    WaitCause.MISSED_NEEDS: VmHealth.NEEDS,
    WaitCause.GUEST_FAULT: VmHealth.GUEST_FAULT,
}
_BOOTING = (VmState.STARTING, VmState.REBOOTING, VmState.RESUMING)
_WORKING = (VmState.RUNNING, VmState.MIGRATING, VmState.STOPPING, VmState.HIBERNATING)


class HealthRule:
    """Judges VMs by their records and their open waits."""

    def __init__(self, datacenter: Datacenter, waits: WaitLog) -> None:
        self._waits = waits
        #: VMs that belong to their hosts, and that nobody misses when these are away.
        self.unwatched = unwatched_vms(datacenter)

    def of(self, vms: Iterable[Vm]) -> list[VmHealth]:
        """Return the health of each of ``vms``."""
        waits = [wait for _, wait in self._waits.open()]
        by_wait = {wait.vm: VmHealth.UNREACHABLE for wait in waits if wait.cuts_off}
        timed = {it.vm for it in waits if it.has_timer and it.cause is not WaitCause.ORDER}
        by_wait |= {wait.vm: _OF_WAITS[wait.cause] for wait in waits if wait.cause in _OF_WAITS}
        running, up = VmState.RUNNING, VmHealth.UP
        return [
            self._judge(vm, by_wait.get(vm.name), timed)
            if vm.state is not running
            or by_wait
            or vm.failing_over
            or vm.guest_fault
            or vm.unserved
            else up
            for vm in vms
        ]

    def _judge(self, vm: Vm, by_wait: VmHealth | None, timed: set[str]) -> VmHealth:
        if vm.failing_over or vm.state is VmState.FAULT_RESUMING:
            return VmHealth.WAITING if vm.host is None else VmHealth.RESTARTING
        if vm.state is VmState.UNKNOWN:
            return VmHealth.SILENT
        if vm.state in MAY_BE_FROZEN and vm.held:
            return VmHealth.FROZEN
        if vm.state is VmState.STOPPED and not vm.holds.barred:
            return self._judge_stopped(vm, by_wait, is_coming=vm.name in timed)
        if by_wait is VmHealth.NEEDS and vm.host is not None:
            return by_wait
        if vm.state in _BOOTING:
            return VmHealth.STARTING
        if vm.state not in _WORKING:
            return VmHealth.AT_REST
        if vm.guest_fault:
            return VmHealth.STARTING if vm.lacks_boot_needs else VmHealth.GUEST_FAULT
        return VmHealth.NO_STORAGE if vm.is_blocked else by_wait or VmHealth.UP

    def _judge_stopped(self, vm: Vm, by_wait: VmHealth | None, *, is_coming: bool) -> VmHealth:
        """``is_coming``: a timer leads to its start, such as the boot of its host."""
        if vm.name in self.unwatched:
            return VmHealth.AT_REST
        if vm.awaits_host:
            return VmHealth.WAITING
        if vm.abandoned or by_wait is VmHealth.GUEST_FAULT:  # stopped by ``on_guest_fault``
            return VmHealth.OFF
        return VmHealth.STARTING if is_coming or vm.desired is Desired.RUNNING else VmHealth.AT_REST
