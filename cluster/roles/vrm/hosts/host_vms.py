"""VMs that stop with their host, after all others have left, and return with it."""

from __future__ import annotations

import asyncio
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass
from functools import partial

from cluster.roles.vrm.availability.host_power import BOOT_INTERVALS, HostPower
from cluster.roles.vrm.availability.restart_plans import plan_of
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.lifecycle import VmLifecycle
from cluster.roles.vrm.vms.repeated_starts import PendingStart, RepeatedStarts
from cluster.roles.vrm.vms.starter import START
from fusion.base.names import some_of
from fusion.errors import Refused
from fusion.hosts.states import HostState
from fusion.vms.shutdown_limits import ShutdownLimits
from fusion.vms.states import TRANSIENT, VmState


@dataclass(eq=False)
class HostVms:
    """Stops and starts these VMs.

    One that is off with its host is still to run, and only an operator changes that. So its return
    needs no record of its own, whether after a crash, a restart of the VRM or a resume.
    """

    core: Core
    _: KW_ONLY
    lifecycle: VmLifecycle
    starts: RepeatedStarts
    host_power: HostPower

    def __post_init__(self) -> None:
        self._starting: set[Vm] = set()
        self.core.hooks.host_ready.follow(self.start_all)
        self.core.hooks.vm_placed.follow(self._start_if_due)

    async def stop_all(self, host: Host, task: Task) -> None:
        """Shut the VMs of ``host`` down for ``task``, unless the host does not answer."""
        if running := [vm for vm in self.core.inventory.own_vms.of(host) if vm.host is host]:
            await asyncio.gather(*(self._stop(vm, host, task) for vm in running))

    async def _stop(self, vm: Vm, host: Host, task: Task) -> None:
        limits = ShutdownLimits()
        while vm.host is host and host.state is not HostState.FAULTY:
            if not await self.host_power.wait_until_ready(host):
                return
            # After a restart of the VRM, the guest may be shutting down without an operation.
            has_time = limits.overdue_s(vm.spec, vm.state, self.core.clock.now()) < 0.0
            is_busy = vm.operation is not None or (vm.state in TRANSIENT and has_time)
            if not is_busy and not vm.recovering:
                with suppress(Refused):  # it has stopped meanwhile, or is about to
                    await self.lifecycle.stop_for(vm, task)
            if vm.host is host:
                await self.core.clock.sleep(self.core.interval_s)

    def start_all(self, host: Host) -> None:
        """Begin to start the VMs of ``host``, if that is in use."""
        for vm in self.core.inventory.own_vms.of(host):
            self._start_if_due(vm)

    def missing(self, host: Host) -> list[Vm]:
        """Return the VMs of ``host`` that are to run, and do not."""
        own = self.core.inventory.own_vms.of(host)
        return [vm for vm in own if vm.desired is Desired.RUNNING and not vm.works]

    async def wait_until_back(self, host: Host) -> str:
        """Wait for the boots of the VMs of ``host``; return a clause on those that do not run."""
        clock, interval_s = self.core.clock, self.core.interval_s
        plans = (plan_of(self.core, vm) for vm in self.missing(host))
        boot_s = max((plan.delay_s + plan.boot_s for plan in plans), default=0.0)
        until_s = clock.now() + boot_s + BOOT_INTERVALS * interval_s
        while vms := self.missing(host):
            if clock.now() >= until_s or host.state is HostState.FAULTY:
                return f"VMs that belong to it are not running ({some_of([vm.name for vm in vms])})"
            with suppress(TimeoutError):
                async with clock.timeout(interval_s):
                    await asyncio.shield(vms[0].next_settled())
        return ""

    def delete_all(self, host: Host) -> None:
        """Delete the VMs of ``host``, which is off for good. Raises ``Refused``."""
        for vm in self.core.inventory.own_vms.of(host):
            self.lifecycle.delete(vm, "")

    def _start_if_due(self, vm: Vm) -> None:
        if self._is_due(vm) and vm not in self._starting:
            self._starting.add(vm)
            self.core.spawn(self._start(vm))

    def _is_due(self, vm: Vm) -> bool:
        if not vm.awaits_host or vm.state is not VmState.STOPPED or vm.has_lost_volume:
            return False
        return self.core.inventory.host(vm.spec.pinned_to).in_use

    async def _start(self, vm: Vm) -> None:
        core = self.core
        await self.lifecycle.resync.wait()
        await core.resume.wait_for(vm)
        host = core.inventory.host(vm.spec.pinned_to)
        start = PendingStart(vm, host, partial(self._is_due, vm), core.clock.now())
        refusal = await self.starts.carry_out(start)
        self._starting.discard(vm)
        if refusal and self._is_due(vm):
            text = (
                f"VM {vm.title} should have started with host {host.name}, but is still off: "
                f"{refusal}"
            )
            core.events.emit_about(vm, Severity.ERROR, START, text)
