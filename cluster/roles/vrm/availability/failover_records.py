"""Progress of failovers: each step is written to the failover log, and announced as an event."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import Failover, FailoverCause
from cluster.roles.vrm.inventory.records import Host, Vm, name_of
from cluster.roles.vrm.tasks.events import Severity
from cluster.runtime.hooks import Event


class FailoverRecords:
    """Records the steps that ``failover`` takes."""

    def __init__(self, core: Core) -> None:
        self._core = core
        #: Called with each new failover, within its transaction.
        self.on_start = Event[[Failover]]()

    def open(
        self, vm: Vm, host: Host, incarnation: int, cause: FailoverCause, last_seen_s: float
    ) -> Failover:
        """Open a failover of ``vm``, which was last seen in that ``incarnation`` of ``host``."""
        failover = self._core.failovers.start(vm, host, cause, last_seen_s, incarnation)
        self.on_start(failover)
        return failover

    def note_another_loss(self, failover: Failover, new_host: Host) -> None:
        title = failover.vm.title
        text = f"VM {title} needs another restart: its new host, {new_host.name}, was also lost"
        self._emit(failover, Severity.WARNING, "vm.failover.waits", text)

    def note_fenced(self, failover: Failover) -> None:
        self._core.failovers.mark_fenced(failover)
        arrays = failover.vm.spec.arrays
        accept = "accept" if len(arrays) > 1 else "accepts"
        text = (
            f"VM {failover.vm.title} is fenced: storage {' and '.join(arrays)} no longer {accept} "
            "writes from its old host"
        )
        self._emit(failover, Severity.INFO, "vm.failover.fenced", text)

    def succeed(self, failover: Failover, running_s: float, runs: str = "is running") -> None:
        """End the failover at ``running_s``. The outage breakdown says why it took that long."""
        self._core.failovers.succeed(failover, running_s)
        total_s = sum(duration_s for _, duration_s in failover.phases())
        old_host, new_host = failover.from_host.name, name_of(failover.to_host)
        loss = f"the loss of {old_host} ({failover.cause})"
        if failover.cause is FailoverCause.GUEST_FAULT:
            loss = f"a guest fault on {old_host}"
        text = f"VM {failover.vm.title} {runs} on {new_host}, {total_s:.1f} s after {loss}"
        self._emit(failover, Severity.INFO, "vm.failover.running", text)

    def give_up(self, failover: Failover, reason: str) -> None:
        vm, host = failover.vm, failover.from_host
        with self._core.store.transaction():
            vm.failing_over = False
            self._core.failovers.give_up(failover, reason)
            if vm.given_up_for:  # that had its event before the fencing
                return
            text = f"VM {vm.title}, which was on {host.name}, won't be restarted: {reason}"
            self._emit(failover, Severity.WARNING, "vm.failover.gave-up", text)

    def _emit(self, failover: Failover, severity: Severity, kind: str, text: str) -> None:
        host = failover.to_host or failover.from_host
        self._core.events.emit_about(
            failover.vm, severity, kind, text, host=host, task=failover.task
        )
