"""Power and maintenance operations on hosts, each carried out as a task."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass

from cluster.roles.vrm.availability.host_power import HostPower
from cluster.roles.vrm.availability.restart_plans import note_shutdown_with_host, shut_down_with
from cluster.roles.vrm.availability.restart_queue import RestartQueue
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.fault_tolerance.clearing import HostClearing
from cluster.roles.vrm.hosts.actions import HostAction, VmsOfHost, stop_by
from cluster.roles.vrm.hosts.cancellation import GroupCancellation, GroupCancelled
from cluster.roles.vrm.hosts.checks import HostChecks
from cluster.roles.vrm.hosts.evacuation import Evacuation
from cluster.roles.vrm.hosts.host_vms import HostVms
from cluster.roles.vrm.hosts.membership import HostMembership
from cluster.roles.vrm.hosts.shutdown import VmShutdown
from cluster.roles.vrm.inventory.failover_log import FailoverCause
from cluster.roles.vrm.inventory.records import Desired, Host
from cluster.roles.vrm.migration.reunion import Reunion
from cluster.roles.vrm.pools.departures import PoolDepartures
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.tasks.tasks import CANCELLING, Task, TaskStatus
from fusion.errors import FusionError, Refused
from fusion.hosts.changes import HostChange
from fusion.hosts.states import TRANSITIONS, HostEvent, HostState
from fusion.policy.availability.quorum import least_hosts
from fusion.policy.availability.restart_plan import Stop
from fusion.units import format_count

#: Mode of a reboot after the host's power was cut, and of an addition once it is installed.
ON_AGAIN = "on-again"

#: Mode of an exit from maintenance after which the host's VMs return.
BRING_BACK = "bring-back"

#: Mode of a task that puts a host on standby.
STANDBY = "standby"

_BOOTS = (HostAction.POWER_ON, HostAction.REBOOT, HostAction.ADD)


@dataclass(eq=False)
class HostOperations:
    """Power and maintenance of hosts, one operation at a time for each; only a boot can be
    interrupted, by switching the host off.

    The wanted state of a host is stored with the task, and holds until the opposite operation: a
    host that was powered off stays off after a restart of the VRM.
    """

    core: Core
    _: KW_ONLY
    checks: HostChecks
    shutdown: VmShutdown
    own_vms: HostVms
    restarts: RestartQueue
    evacuation: Evacuation
    pairs: HostClearing
    pools: PoolDepartures
    cancellation: GroupCancellation
    host_power: HostPower
    reunion: Reunion
    membership: HostMembership

    def __post_init__(self) -> None:
        self._under_way: dict[Host, Task] = {}
        self._needed: set[Task] = set()  # their hosts were to go on standby, and are needed
        #: Number of hosts that were switched on for VMs without room, by cluster.
        self.woken: Counter[str] = Counter()
        for action in HostAction:
            self.core.kinds.register(action, self._resume)

    def start(
        self,
        host: Host,
        action: HostAction,
        vms: VmsOfHost,
        request_id: str,
        *,
        bring_back: bool = False,
        standby: bool = False,
    ) -> Task:
        """Begin ``action``. After maintenance, ``bring_back`` returns the VMs that had to leave.

        ``standby`` is for power management: the host is switched off once its VMs have migrated,
        unless it is needed by then, and on again when VMs need it.

        Raises ``Refused`` if the host's state does not allow it, a VM cannot be moved, the host has
        VMs and ``vms`` is ``REFUSE``, or admission control needs a host that goes on standby.
        Raises ``InvalidInput`` if ``vms`` does not suit it.
        """
        if host.removed:
            raise Refused(f"host {host.name} was removed")
        if not (action is HostAction.POWER_OFF and host.state is HostState.BOOTING):
            self._check_idle(host.name)
        self.checks.check(host, action, vms, standby=standby)
        if standby:
            self.checks.check_spare(host)
        with self.core.store.transaction():
            mode = STANDBY if standby else BRING_BACK if bring_back else vms
            task = self.core.tasks.open(action, host.name, host.name, request_id, mode=mode)
            if action in (HostAction.POWER_OFF, HostAction.REBOOT):
                self.core.inventory.host_states.set_switched_off(host, off=True)
            elif action is HostAction.ENTER_MAINTENANCE:
                self.core.inventory.host_states.set_maintenance(host, maintenance=True)
            elif action is HostAction.POWER_ON:
                self.core.inventory.host_states.set_switched_off(host, off=False)
                self.core.inventory.host_states.apply_event(host, HostEvent.POWERED_ON)
        self._begin(host, action, task)
        return task

    async def check_pools(self, name: str, action: HostAction, vms: VmsOfHost) -> None:
        """Raise ``Refused`` if a pool cannot do without the host for ``action``."""
        host = self.core.inventory.known_host(name)
        if host is None or action is HostAction.POWER_ON or vms is VmsOfHost.ABANDON:
            return
        stops_vms, for_good = vms is VmsOfHost.SHUT_DOWN, action is HostAction.REMOVE
        await self.pools.check(host, stops_vms=stops_vms, for_good=for_good)

    def add(self, wanted: HostChange, request_id: str) -> Task:
        """Add a host, and begin to power it on. Raises ``FusionError`` with nothing changed."""
        change = self.membership.addition(wanted)
        self._check_idle(change.name)
        with self.core.store.transaction():
            host = self.core.inventory.change_hosts(change)
            task = self._open(HostAction.ADD, host, request_id)
        self._begin(host, HostAction.ADD, task)
        return task

    def remove(self, name: str, request_id: str) -> Task:
        """Begin to remove a host that is out of use. Raises ``NotFound`` and ``Refused``."""
        host = self.core.inventory.host(name)
        self._check_idle(name)
        self.membership.check_removal(host)
        self.checks.check_vms(host, VmsOfHost.REFUSE)
        with self.core.store.transaction():
            task = self._open(HostAction.REMOVE, host, request_id)
            self.core.inventory.host_states.set_switched_off(host, off=True)
        self._begin(host, HostAction.REMOVE, task)
        return task

    def _open(self, action: HostAction, host: Host, request_id: str) -> Task:
        return self.core.tasks.open(action, host.name, host.name, request_id, mode=VmsOfHost.REFUSE)

    def _check_idle(self, name: str) -> None:
        for host, busy in self._under_way.items():
            if host.name == name:
                raise Refused(
                    f"host {name} is busy with task {busy.id} ({busy.kind}); wait for it to finish"
                )

    async def notice_loss(self, host: Host) -> None:
        """Ask power control about ``host`` if it counts as on, ahead of its heartbeats."""
        if HostEvent.POWERED_ON not in TRANSITIONS[host.state]:
            await self.host_power.notice_loss(host)

    def _resume(self, task: Task) -> None:
        """Continue a task that a restart of the VRM interrupted."""
        host, action = self.core.inventory.recorded_host(task.entity), HostAction(task.kind)
        if task.mode == VmsOfHost.SHUT_DOWN:
            for vm in self.core.inventory.workloads_on(host):
                if vm.awaits_resume and vm.desired is Desired.RUNNING:
                    self.core.inventory.vm_states.set_desired(vm, Desired.STOPPED)
                    note_shutdown_with_host(self.core, vm, stop_by(task))
        cuts_power = action in (HostAction.POWER_OFF, HostAction.REBOOT)
        if cuts_power and task.mode == CANCELLING and _is_off(host):  # with the whole datacenter
            self.core.inventory.host_states.set_switched_off(host, off=False)
            self._end(host, task, TaskStatus.CANCELLED, f"host {host.name} is in service")
        else:
            self._begin(host, action, task)

    def cancel(self, task: Task) -> None:
        """Cancel ``task`` while it moves VMs or shuts them down; its host stays in use.

        VMs that have moved stay at their destinations, and those shut down stay off. Raises
        ``Refused`` at any other time.
        """
        self.cancellation.cancel(task)

    def task_of(self, host: Host) -> Task | None:
        """Return the task that is under way on ``host``, if there is one."""
        return self._under_way.get(host)

    def keep_on(self, task: Task) -> None:
        """Cancel ``task``, which puts a host on standby; it is too late once the VMs have left."""
        with suppress(Refused):
            self.cancellation.cancel(task)
            self._needed.add(task)

    def emptied(self) -> list[Host]:
        """Return the hosts that are emptied by a task that can still be ended."""
        return [host for host, it in self._under_way.items() if it.cancellable and host.withdrawn]

    def abort(self, task: Task, reason: str) -> None:
        """End ``task`` because of a failure, if it still moves VMs; its host stays in use."""
        if task.mode == STANDBY:
            self.keep_on(task)
        else:
            self.cancellation.abort(task, reason)

    def release(self, host: Host) -> None:
        """End the maintenance of ``host`` in any state, so that it is in use once it is on."""
        self._exit_maintenance(host)
        self.core.evacuated.forget(host)

    # Procedures

    def _begin(self, host: Host, action: HostAction, task: Task) -> None:
        if action is HostAction.EXIT_MAINTENANCE:
            self._exit_maintenance(host)
            if task.mode not in (BRING_BACK, CANCELLING) and not self.own_vms.missing(host):
                self.core.evacuated.forget(host)
                self._end(host, task, TaskStatus.SUCCEEDED, f"host {host.name} is back in service")
                return
        self._under_way[host] = task
        self.core.spawn(self._execute(host, action, task))

    async def _execute(self, host: Host, action: HostAction, task: Task) -> None:
        vms, is_complete = _vms_of(task), True
        try:
            match action:
                case HostAction.EXIT_MAINTENANCE:
                    result, is_complete = await self._get_vms_back(host, task)
                case HostAction.POWER_ON:
                    await self._power_on(host)
                    result = "is on" if host.lacks_quorum else f"is {host.state}"
                case HostAction.POWER_OFF:
                    result = await self._switch_off(host, vms, task)
                case HostAction.REBOOT:
                    result = "was rebooted" + await self._reboot(host, vms, task)
                case HostAction.ENTER_MAINTENANCE:
                    await self._enter_maintenance(host, vms, task)
                    result = "is in maintenance"
                case HostAction.ADD:
                    await self._install(host, task)
                    result = f"was added to cluster {host.spec.cluster}"
                case HostAction.REMOVE:
                    await self._remove(host, task)
                    result = f"was removed from cluster {host.spec.cluster}"
        except GroupCancelled as how_far:
            self._end(
                host, task, TaskStatus.CANCELLED, f"host {host.name} is in service; {how_far}"
            )
        except FusionError as error:
            interrupted = self._under_way.get(host) is not task
            status = TaskStatus.CANCELLED if interrupted else TaskStatus.FAILED
            self._end(host, task, status, str(error))
        else:
            if warning := self._quorum_warning(host, action, task):
                result = f"{result}; {warning}"
                is_complete = False
            self._end(host, task, TaskStatus.SUCCEEDED, f"host {host.name} {result}", is_complete)

    def _quorum_warning(self, host: Host, action: HostAction, task: Task) -> str:
        if action in _BOOTS and host.lacks_quorum:
            return self._quorum_clause(host)
        has_left = action in (HostAction.POWER_OFF, HostAction.REMOVE) and task.mode != STANDBY
        return self.checks.explain_votes(host) if has_left else ""

    def _quorum_clause(self, host: Host) -> str:
        cluster = self.core.inventory.cluster(host.spec.cluster)
        assert cluster.quorum is not None
        hosts = len(self.core.inventory.hosts_of(cluster.name))
        return (
            f"it is waiting for quorum in cluster {cluster.name}, and will accept VMs once "
            f"{least_hosts(cluster.quorum, hosts)} of the {hosts} hosts are on and can reach each "
            "other"
        )

    async def _get_vms_back(self, host: Host, task: Task) -> tuple[str, bool]:
        """Return the result of an exit from maintenance, and whether all VMs are back."""
        missing = await self.own_vms.wait_until_back(host)
        summary, are_back = "", True
        if task.mode in (BRING_BACK, CANCELLING):
            summary, are_back = await self.evacuation.bring_back(host, task)
        else:
            self.core.evacuated.forget(host)
        clauses = filter(None, ("is back in service", missing, summary))
        return "; ".join(clauses), are_back and not missing

    async def _install(self, host: Host, task: Task) -> None:
        await self.membership.send_changes()
        if task.mode != ON_AGAIN:
            with self.core.store.transaction():
                self.core.tasks.set_mode(task, ON_AGAIN)
                self.core.inventory.host_states.set_switched_off(host, off=False)
        await self._power_on(host)
        self.core.hooks.switched_on(host.spec.cluster)

    async def _remove(self, host: Host, task: Task) -> None:
        if not host.removed:
            try:
                await self.pools.rebuild_without(host, task)
                await self.host_power.power_off(host)
                self.own_vms.delete_all(host)
            except FusionError:
                self.core.inventory.host_states.set_switched_off(host, off=_is_off(host))
                raise
            self.membership.forget(host)
        await self.membership.send_changes()

    async def _power_on(self, host: Host) -> None:
        if host.switched_off:  # by a later request, and the VRM has restarted since
            raise FusionError(f"host {host.name} was powered off")
        why_not = await self.host_power.power_on(host)
        if why_not:
            self.restarts.retry_now()  # VMs that waited for it may get another host
            raise FusionError(why_not)

    async def _switch_off(self, host: Host, vms: VmsOfHost, task: Task) -> str:
        """Power ``host`` off until it is needed again, and return the result."""
        left = await self._power_off(host, vms, task)
        if task.mode == STANDBY:
            self.core.inventory.host_states.set_standby(host, standby=True)
            self.restarts.retry_now()  # a VM may have begun to wait meanwhile
            return "is on standby"
        # A shutdown that a restart of the VRM has interrupted would stop its VM again.
        while any(vm.awaits_resume or vm.recovering for vm in shut_down_with(self.core, host)):
            await self.core.clock.sleep(self.core.interval_s)
        if count := self.host_power.availability.restart_shut_down(host, FailoverCause.POWERED_OFF):
            left += f"; HA will restart {format_count(count, 'VM')}"
        return f"is off{left}"

    async def _power_off(self, host: Host, vms: VmsOfHost, task: Task) -> str:
        """Return a clause about its VMs, empty if there were none."""
        if _is_off(host):
            return ""
        try:
            with self.shutdown.naming_stopped_vms(host):
                await self._vacate(host, vms, task)
                if task.mode == STANDBY:
                    self.checks.check_unneeded(host)
                left = await self.host_power.power_off(host)
        except FusionError:
            self.core.inventory.host_states.set_switched_off(host, off=False)
            self._give_up_shutdown(host, vms, task)
            self.own_vms.start_all(host)
            self.restarts.retry_now()  # VMs that were lost meanwhile may start there
            raise
        return f"; {left}" if left else ""

    def _give_up_shutdown(self, host: Host, vms: VmsOfHost, task: Task) -> None:
        """Deal with the VMs that were shut down for a power-off or reboot that will not happen."""
        if host.reachable:  # it stays in use, and they stay off
            for vm in shut_down_with(self.core, host):
                note_shutdown_with_host(self.core, vm, Stop.MAINTENANCE)
            return
        if vms is VmsOfHost.SHUT_DOWN:
            self.shutdown.keep_for_lost_host(host, task)
        self.host_power.availability.restart_shut_down(host, FailoverCause.HALTED)

    async def _reboot(self, host: Host, vms: VmsOfHost, task: Task) -> str:
        left = ""
        if task.mode != ON_AGAIN:
            left = await self._power_off(host, vms, task)
            self.core.tasks.set_mode(task, ON_AGAIN)
            self.core.inventory.host_states.set_switched_off(host, off=False)
        await self._power_on(host)
        return left

    async def _enter_maintenance(self, host: Host, vms: VmsOfHost, task: Task) -> None:
        try:
            with self.shutdown.naming_stopped_vms(host):
                await self._vacate(host, vms, task)
            if not await self.host_power.wait_until_ready(host):
                raise FusionError(f"host {host.name} stopped responding; power it on and try again")
            await self.own_vms.stop_all(host, task)  # if the host was silent until now
        except FusionError:
            self._exit_maintenance(host)
            raise
        if host.state is not HostState.MAINTENANCE:
            self.core.inventory.host_states.apply_event(host, HostEvent.ENTERED_MAINTENANCE)

    def _exit_maintenance(self, host: Host) -> None:
        self.core.inventory.host_states.set_maintenance(host, maintenance=False)
        if host.state is HostState.MAINTENANCE:
            self.core.inventory.host_states.apply_event(host, HostEvent.LEFT_MAINTENANCE)
        self.own_vms.start_all(host)
        self.restarts.retry_now()  # VMs that were lost meanwhile may start there

    def _end(
        self, host: Host, task: Task, status: TaskStatus, message: str, is_complete: bool = True
    ) -> None:
        if self._under_way.get(host) is task:
            del self._under_way[host]
        with self.core.store.transaction():
            match status:
                case TaskStatus.FAILED:
                    self.core.outcomes.fail(task, message, host)
                case TaskStatus.CANCELLED:
                    needed = task.mode == STANDBY or task in self._needed
                    by = "high availability" if needed else "the operator"
                    self.core.tasks.end_cancelled(task, message, by=by)
                    self._needed.discard(task)
                    self.core.events.emit_about(host, Severity.INFO, task.kind, message, task=task)
                case _:
                    self.core.tasks.succeed(task, "" if is_complete else message)
                    # A missing quorum has its own alarm, and the request has not failed.
                    is_fine = is_complete or task.kind in _BOOTS
                    severity = Severity.INFO if is_fine else Severity.WARNING
                    self.core.events.emit_about(host, severity, task.kind, message, task=task)
            self.reunion.check_host(host, task.started_s)

    # The VMs of a host

    async def _vacate(self, host: Host, vms: VmsOfHost, task: Task) -> None:
        """Move or shut down all VMs of ``host``, release standbys, and leave its pools, unless
        the VMs are abandoned.

        Raises ``FusionError`` if some VMs remain.
        """
        if vms.migrates:
            await self.evacuation.evacuate(host, task)
        if vms is VmsOfHost.SHUT_DOWN:
            await self.shutdown.stop_all(
                host, task, lambda: self.checks.check_vms(host, VmsOfHost.SHUT_DOWN)
            )
        if vms is not VmsOfHost.ABANDON:
            await self.pairs.release_standbys(host)
            self.checks.check_management(host, vms)  # the other VRM may have failed meanwhile
            if self.pools.has_controller(host):  # its stop would stall the pool
                await self.pools.announce(host)
            await self.own_vms.stop_all(host, task)
            await self.pools.announce(host)
        self.checks.check_vms(host, vms)


def _vms_of(task: Task) -> VmsOfHost:
    """Return the treatment of the VMs in ``task``."""
    if task.mode in (STANDBY, CANCELLING):  # of a cancelled one only the migrations have to end
        return VmsOfHost.MIGRATE
    return VmsOfHost.ABANDON if task.mode in (ON_AGAIN, BRING_BACK) else VmsOfHost(task.mode)


def _is_off(host: Host) -> bool:
    """Return whether the power of ``host`` was cut before a restart of the VRM."""
    return host.state is HostState.POWERED_OFF and 0 < host.incarnation <= host.ended
