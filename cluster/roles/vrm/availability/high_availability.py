"""High availability (HA): the choice of the VMs that fail over. ``failover`` has the procedure."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import KW_ONLY, dataclass
from functools import partial

from cluster.roles.vrm.agents.stale_copies import StaleCopies
from cluster.roles.vrm.availability.failover import FailoverProcedure
from cluster.roles.vrm.availability.failover_records import FailoverRecords
from cluster.roles.vrm.availability.fencing import Fencing
from cluster.roles.vrm.availability.fencing_waits import declare_fencing_waits
from cluster.roles.vrm.availability.outage_times import OutageTimes
from cluster.roles.vrm.availability.pending_losses import (
    why_not_restarted,
)
from cluster.roles.vrm.availability.power_losses import LossInstants
from cluster.roles.vrm.availability.restart_delays import RestartDelays
from cluster.roles.vrm.availability.restart_plans import (
    plan_of,
    shut_down_with,
)
from cluster.roles.vrm.availability.restart_queue import RestartQueue
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import KIND, FailoverCause
from cluster.roles.vrm.inventory.image_orders import image_task
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from cluster.roles.vrm.tasks.events import Severity, active_objects
from fusion.policy.availability.restart_plan import Starter


@dataclass(eq=False)
class HighAvailability:
    """Starts failovers: for the VMs of a lost host, and for single VMs that have halted.

    A VM that is migrating may already be on its destination, one that is hibernating in its image,
    and a protected one on its standby. ``lost_in_migration`` is called with such a VM instead, and
    has it failed over if its array still has it at the lost host.
    """

    core: Core
    _: KW_ONLY
    fencing: Fencing
    delays: RestartDelays
    restarts: RestartQueue
    copies: StaleCopies
    lost_in_migration: Callable[[Vm, FailoverCause, float], None]
    power_losses: LossInstants
    renewal_s: float

    def __post_init__(self) -> None:
        records = FailoverRecords(self.core)
        #: Called with each new failover, within its transaction.
        self.on_start = records.on_start
        self._procedure = FailoverProcedure(
            self.core,
            fencing=self.fencing,
            delays=self.delays,
            restarts=self.restarts,
            copies=self.copies,
            records=records,
            times=OutageTimes(self.core, self.power_losses, self.renewal_s),
        )
        self.core.kinds.register(KIND, self._procedure.resume)
        self.core.hooks.declare_waits.follow(
            partial(declare_fencing_waits, self.core, self.fencing)
        )
        # A VM that a failure has left off still counts as lost after a restart of the VRM.
        for alarm in ("vm.failover.gave-up", "vm.halted") if self.core.generation > 1 else ():
            identities = active_objects(self.core.store, alarm)
            for vm in filter(None, map(self.core.inventory.known_vm, identities)):
                vm.loss_count = 1

    def fail_over(
        self, host: Host, cause: FailoverCause, last_seen_s: float, vms: Sequence[Vm] | None = None
    ) -> None:
        """Take ``vms`` from ``host``, by default all, and restart those that can be fenced."""
        taken = []
        with self.core.store.transaction():
            for vm in self.core.inventory.vms_on(host) if vms is None else vms:
                if vm.being_fenced:
                    continue
                if self.may_have_moved(vm):
                    self.lost_in_migration(vm, cause, last_seen_s)
                elif vm.awaits_resume:
                    continue  # the resume starts it, with high availability or without
                elif vm.spec.volumes:
                    taken.append(self._procedure.take(vm, host, cause, last_seen_s))
                elif cause is not FailoverCause.ISOLATED:
                    self._report_unfenceable(vm, host)
        for failover in taken:
            self.core.spawn(self._procedure.run(failover, cause))

    def may_have_moved(self, vm: Vm) -> bool:
        """Return whether ``vm`` may be on a destination, in its image, or on its standby."""
        moves = self.core.migrations.active(vm) is not None or image_task(vm) is not None
        return moves or vm.pair is not None

    def restart_halted(self, host: Host, vm: Vm, last_seen_s: float) -> None:
        """Restart ``vm`` if it is to run: its copy on ``host`` ended without a request."""
        handled = vm.failing_over or vm.recovering or vm.awaits_resume or vm.awaits_host
        if not handled and not why_not_restarted(self.core.inventory, vm):
            failover = self._procedure.take(vm, host, FailoverCause.HALTED, last_seen_s)
            self.core.spawn(self._procedure.run(failover, FailoverCause.HALTED))
        elif not handled and vm.operation is None and vm.desired is Desired.RUNNING:
            vm.loss_count += 1  # it is off after a failure, as if its host had been found dead

    def restart_shut_down(self, host: Host, cause: FailoverCause) -> int:
        """Restart the VMs that were shut down with ``host``, which is off or lost now, as far as
        their plans leave them to HA. Return their number.
        """
        core = self.core
        own = shut_down_with(core, host)
        vms = [vm for vm in own if plan_of(core, vm).starter is Starter.HA]
        for vm in vms:
            if vm.host is None:
                self.restart_stopped(vm, host, cause)
            else:  # its shutdown has not ended, so it is lost with the host
                core.inventory.vm_states.set_desired(vm, Desired.RUNNING)
        return len(vms)

    def restart_stopped(self, vm: Vm, host: Host, cause: FailoverCause) -> None:
        """Restart ``vm``, which has stopped on ``host``, as if it had been lost there."""
        with self.core.store.transaction():
            self.core.inventory.vm_states.set_desired(vm, Desired.RUNNING)
            failover = self._procedure.take(vm, host, cause, self.core.clock.now())
        self.core.spawn(self._procedure.run(failover, cause))

    def adopt_boot(self, vm: Vm, host: Host) -> None:
        """Count the present boot of ``vm`` as a restart by HA, to repeat an earlier state."""
        failovers = self.core.failovers
        failover = failovers.start(
            vm, host, FailoverCause.DEAD, self.core.clock.now(), incarnation=0
        )
        failovers.mark_fenced(failover)
        failovers.mark_placed(failover, host)
        failovers.mark_started(failover)
        self.core.spawn(self.restarts.hold_boot_slot(vm, host))
        self._procedure.resume(failover.task)

    def _report_unfenceable(self, vm: Vm, host: Host) -> None:
        self.core.events.emit_about(
            vm,
            Severity.WARNING,
            "vm.failover.gave-up",
            f"VM {vm.title} won't be restarted: it has no volumes, so nothing could stop its copy "
            f"on {host.name} from running at the same time",
            host=host,
        )
