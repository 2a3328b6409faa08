"""Shutdown of all VMs of a host."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager, nullcontext, suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.host_power import HostPower
from cluster.roles.vrm.availability.restart_plans import note_shutdown_with_host, shut_down_with
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.actions import stop_by
from cluster.roles.vrm.hosts.cancellation import GroupAborted, GroupCancellation, GroupCancelled
from cluster.roles.vrm.hosts.evacuation import Evacuation
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from cluster.roles.vrm.pools.departures import PoolDepartures
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.autostart import await_return
from cluster.roles.vrm.vms.lifecycle import VmLifecycle
from cluster.rpc.v1 import common_pb2
from fusion.base.names import format_names
from fusion.base.reasons import caused_by
from fusion.errors import FusionError, Refused
from fusion.policy.availability.restart_plan import Stop, waits_for_reboot
from fusion.vms.shutdown_limits import ShutdownLimits, explain_overdue
from fusion.vms.states import VmAction, VmState


@dataclass(eq=False)
class VmShutdown:
    """Shuts down the VMs of a host, including those that migrate to it."""

    core: Core
    _: KW_ONLY
    lifecycle: VmLifecycle
    evacuation: Evacuation
    host_power: HostPower
    cancellation: GroupCancellation
    pools: PoolDepartures

    def __post_init__(self) -> None:
        self._emptying: list[Host] = []

    @contextmanager
    def naming_stopped_vms(self, host: Host) -> Iterator[None]:
        """If the block fails, add to its error the VMs of ``host`` that were already shut down."""
        vms = self.core.inventory.workloads_on(host)
        running = [vm for vm in vms if vm.desired is Desired.RUNNING]
        try:
            yield
        except GroupCancelled:
            raise
        except FusionError as error:
            stopped = [vm.name for vm in running if vm.desired is Desired.STOPPED]
            if not stopped:
                raise
            # HA may restart the VMs of a lost host.
            stay = "stay off" if host.reachable else "are off"
            text = f"{error}; VMs that were already shut down {stay}: {format_names(stopped, 5)}"
            raise FusionError(caused_by(text, error)) from None

    async def stop_all(self, host: Host, task: Task, check: Callable[[], None]) -> None:
        """Shut all VMs of ``host`` down for ``task``, each in its own time.

        Raises ``GroupCancelled`` if the operator cancels the task, and what ``check`` raises where
        it has become impossible.
        """
        asked: dict[Vm, Task] = {}
        self._emptying.append(host)
        try:
            with self.cancellation.cancellable(task):
                await self._stop_all(host, task, check, asked)
                await self._wait_for_other_hosts(host, task)
        except GroupAborted as reason:
            raise FusionError(f"host {host.name} stays in service: {reason}") from None
        except GroupCancelled:
            run_on = sum(vm not in asked for vm in self.core.inventory.workloads_on(host))
            raise GroupCancelled(
                f"{len(asked)} of its VMs are shutting down or off; {run_on} still running"
            ) from None
        finally:
            self._emptying.remove(host)

    async def _stop_all(
        self, host: Host, task: Task, check: Callable[[], None], asked: dict[Vm, Task]
    ) -> None:
        """Stop all VMs of ``host``; ``asked`` gets the last stop of each."""
        await self.host_power.wait_until_ready(host)  # after a restart of the VRM
        limits = ShutdownLimits()
        most = 0
        while held := self.core.inventory.workloads_on(host) or self.evacuation.incoming(host):
            check()
            for vm in held if host.reachable else ():
                if vm.host is host and (stop := self._stop(vm, task, limits)):
                    asked[vm] = stop
            self._note_force(task, asked)
            most = max(most, len(held))
            self.core.tasks.progress(task, 1.0 - len(held) / most)
            # Other states have limits that only this loop watches.
            only_stops = all(vm.state is VmState.STOPPING for vm in held)
            with self.core.tasks.awaiting_others(task) if only_stops else nullcontext():
                await self.core.clock.sleep(self.core.interval_s)
            self._note_force(task, asked)  # hosts have answered by now which guests did not work

    def _note_force(self, task: Task, asked: dict[Vm, Task]) -> None:
        forced = (stop.forced_stops for stop in asked.values() if stop.forced_stops)
        self.core.tasks.note_forced_stops(task, forced)

    def _stop(self, vm: Vm, task: Task, limits: ShutdownLimits) -> Task | None:
        """Stop ``vm``, unless it is stopping or another operation has to end first."""
        was_to_run = vm.desired is Desired.RUNNING
        with self.core.store.transaction():
            stop = self._order_stop(vm, limits)
            if was_to_run and vm.desired is Desired.STOPPED:
                note_shutdown_with_host(self.core, vm, stop_by(task))
                if vm.operation is not None and self._waits_for_reboot(vm, task):
                    vm.operation.desired_before = Desired.STOPPED  # even if the stop fails
        return stop

    def _waits_for_reboot(self, vm: Vm, task: Task) -> bool:
        cluster = self.core.inventory.cluster(vm.spec.cluster)
        return waits_for_reboot(vm.spec, cluster, stop_by(task))

    def keep_for_lost_host(self, host: Host, task: Task) -> None:
        """Leave the VMs that wait for a reboot to ``host``, which was lost while they shut down.

        That includes those whose shutdown hasn't begun.
        """
        core = self.core
        with core.store.transaction():
            for vm in core.inventory.workloads_on(host):
                if vm.failing_over or self.host_power.availability.may_have_moved(vm):
                    continue
                if vm.desired is Desired.RUNNING and self._waits_for_reboot(vm, task):
                    core.inventory.vm_states.set_desired(vm, Desired.STOPPED)
                    note_shutdown_with_host(core, vm, Stop.HOST_REBOOT)
            if any(self._waits_for_reboot(vm, task) for vm in shut_down_with(core, host)):
                await_return(core, host)

    def _order_stop(self, vm: Vm, limits: ShutdownLimits) -> Task | None:
        is_overdue = limits.overdue_s(vm.spec, vm.state, self.core.clock.now()) >= 0.0
        is_halting = vm.operation is not None and vm.operation.action is VmAction.FORCE_STOP
        if is_halting or vm.recovering:
            return None
        with suppress(Refused):  # not possible in its present state; the caller retries
            if vm.state is VmState.PAUSED:
                condition = "frozen" if vm.held else "paused"
                return self.lifecycle.stop_by_force(vm, f"it was {condition}")
            if is_overdue:
                return self.lifecycle.stop_by_force(vm, explain_overdue(vm.spec, vm.state))
            if vm.operation is None:
                return self.lifecycle.stop(vm, common_pb2.STOP_MODE_SAFE, "")
        return None

    async def _wait_for_other_hosts(self, host: Host, task: Task) -> None:
        """Keep the vote and the disks of ``host`` for guests that still shut down elsewhere."""
        inventory = self.core.inventory
        cluster = inventory.cluster(host.spec.cluster)
        pools = set(self.pools.pools_of(host))
        if cluster.quorum is None and not pools:
            return

        def needs_host(vm: Vm) -> bool:
            needs_vote = cluster.quorum is not None and vm.spec.cluster == cluster.name
            return needs_vote or not pools.isdisjoint(vm.spec.arrays)

        while True:
            # The wait comes first, since the requests for several hosts arrive one by one.
            await self.core.clock.sleep(self.core.interval_s)
            others = (it for it in self._emptying if it is not host and it.reachable)
            if not any(needs_host(vm) for other in others for vm in inventory.workloads_on(other)):
                break
            self.core.tasks.set_wait_reason(task, "guests on other hosts are shutting down")
        self.core.tasks.set_wait_reason(task, "")
