"""Records of failovers: the lost host, the new one, and the instant of each phase."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from enum import StrEnum
from operator import attrgetter

from cluster.roles.vrm.inventory.history import NOT_YET, UNDER_WAY, History, VmRecord
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.tasks import Tasks

RUNNING = "running"
GAVE_UP = "gave-up"

#: Kind of the tasks of failovers.
KIND = "vm.failover"


class FailoverCause(StrEnum):
    """Reason why a VM was taken from its host."""

    DEAD = "dead"
    ISOLATED = "isolated"
    STORAGE_LESS = "storage-less"
    POWERED_OFF = "powered-off"
    HALTED = "halted"  # the host is there, and no longer has the VM
    GUEST_FAULT = "guest-fault"  # only the guest hangs or has crashed


@dataclass(frozen=True, slots=True)
class Loss:
    """Loss of a host, with its last sign of life."""

    cause: FailoverCause
    last_seen_s: float


@dataclass(slots=True, eq=False)
class Failover(VmRecord):
    """One outage of a VM, from the loss of its host until it runs again.

    Instants are those of the VRM's clock, in the order in which they come, ``NOT_YET`` until then.
    Those from ``fenced_s`` on are of the last attempt.
    """

    from_host: Host
    to_host: Host | None
    cause: FailoverCause
    last_seen_s: float  # last sign of life of the guest or its host: a report, a renewal, power
    detected_s: float
    fenced_s: float = NOT_YET  # every array has answered, and every lease has ended
    queued_s: float = NOT_YET  # its turn came
    placed_s: float = NOT_YET
    started_s: float = NOT_YET  # its new host has the VM, and the guest boots
    running_s: float = NOT_YET
    attempts: int = 0
    incarnation: int = 0  # of ``from_host``, in which it had the VM; 0 where that is not known
    is_backdated: bool = False  # the VM had waited for its storage before its host was lost
    copy_every_s: float = 0.0  # interval of the copy from which it restarts; 0 without one
    copy_age_s: float | None = None  # time from that copy to the end of the VM, if known

    def phases(self) -> Iterator[tuple[str, float]]:
        """Yield each phase after the last sign of life, with its seconds.

        They add up to the time until the VM ran.
        """
        before_s = self.last_seen_s if self.last_seen_s >= 0 else self.detected_s
        for phase, at_s in zip(_PHASES, _ENDS(self), strict=True):
            if at_s >= 0:
                yield phase, at_s - before_s
                before_s = at_s


_PHASES = ("detected", "fenced", "queued", "placed", "started", "running")
_ENDS = attrgetter(*(f"{phase}_s" for phase in _PHASES))


class FailoverLog(History[Failover, tuple[str, str]]):
    """All failovers; ``totals`` counts them by cause and by whether the VM runs again."""

    record_class = Failover
    table = "failovers"
    counter = "failover"
    kind = KIND
    hosts = ("from_host", "to_host")

    def __init__(self, store: VrmStore, inventory: Inventory, tasks: Tasks) -> None:
        self._restarted: dict[int, Failover] = {}  # by the number of the VM
        #: Seconds of each phase, of the failovers that ended in this run of the VRM.
        self.spent_s = dict.fromkeys(_PHASES, 0.0)  # Prometheus counts from the first scrape on
        totals = ((cause.value, end) for cause in FailoverCause for end in (RUNNING, GAVE_UP))
        super().__init__(store, inventory, tasks, totals)

    def start(
        self, vm: Vm, from_host: Host, cause: FailoverCause, last_seen_s: float, incarnation: int
    ) -> Failover:
        """Add a failover of ``vm``, which was lost with an ``incarnation`` of ``from_host``."""
        failover = Failover(
            number=self._store.raise_counter(self.counter),
            vm=vm,
            task=self._tasks.open(KIND, vm.id, vm.name),
            outcome=UNDER_WAY,
            from_host=from_host,
            to_host=None,
            cause=cause,
            last_seen_s=last_seen_s,
            detected_s=self._clock.now(),
            incarnation=incarnation,
        )
        self._add(failover)
        return failover

    def correct_last_seen(self, failover: Failover, powered_until_s: float) -> None:
        """Move the last sign of life to the instant at which the host lost its power."""
        if powered_until_s > failover.detected_s or failover.is_backdated:
            return  # the VM was lost for another reason before
        if failover.cause is FailoverCause.STORAGE_LESS:
            failover.cause, failover.last_seen_s = FailoverCause.DEAD, powered_until_s
        failover.last_seen_s = max(failover.last_seen_s, powered_until_s)
        self._table.put(failover)

    def backdate(self, failover: Failover, blocked_s: float) -> None:
        """Have the outage begin at ``blocked_s``, since when the VM could not write."""
        failover.last_seen_s = min(failover.last_seen_s, blocked_s)
        failover.is_backdated = True
        self._table.put(failover)

    def attribute_to_death(self, host: Host, silent_s: float) -> None:
        """Correct the cause of failovers from ``host``, which was found dead.

        Those that began after ``silent_s`` only took it for storage-less.
        """
        for each in self._records.values():
            ours = each.from_host is host and each.incarnation == host.incarnation
            if ours and each.cause is FailoverCause.STORAGE_LESS and each.detected_s > silent_s:
                each.cause = FailoverCause.DEAD
                self._table.put(each)

    def start_attempt(self, failover: Failover) -> None:
        """Record that the VM has to be fenced again, because the last attempt failed."""
        self._reset(failover, fenced_s=NOT_YET)

    def mark_fenced(self, failover: Failover) -> None:
        """Record that no old copy of the VM can act."""
        self._reset(failover, fenced_s=self._clock.now())

    def _reset(self, failover: Failover, fenced_s: float) -> None:
        """Record when the VM was fenced; all later steps are still to come."""
        failover.fenced_s = fenced_s
        failover.queued_s = failover.placed_s = failover.started_s = NOT_YET
        failover.to_host = None
        self._table.put(failover)

    def mark_without_host(self, failover: Failover, reason: str) -> None:
        """Record that the turn of the VM came, and that no host could take it."""
        if failover.queued_s < 0:
            failover.queued_s = self._clock.now()
            self._table.put(failover)
        self._tasks.set_wait_reason(failover.task, reason)

    def mark_placed(self, failover: Failover, host: Host) -> None:
        """Record that the VM was assigned to ``host``."""
        self._tasks.set_wait_reason(failover.task, "")
        failover.placed_s, failover.started_s = self._clock.now(), NOT_YET
        if failover.queued_s < 0:
            failover.queued_s = failover.placed_s
        failover.to_host = host
        failover.attempts += 1
        self._table.put(failover)

    def mark_from_copy(self, failover: Failover, every_s: float, age_s: float | None) -> None:
        """Record that the VM continues from a periodic copy of its volumes."""
        failover.copy_every_s, failover.copy_age_s = every_s, age_s
        self._table.put(failover)

    def mark_started(self, failover: Failover) -> None:
        """Record that the new host has the VM."""
        failover.started_s = self._clock.now()
        self._table.put(failover)

    def succeed(self, failover: Failover, running_s: float) -> None:
        """Record that the VM has been running since ``running_s``."""
        failover.running_s = max(running_s, failover.started_s, failover.placed_s)
        self._end(failover, RUNNING, (failover.cause.value, RUNNING))
        self._restarted[failover.vm.number] = failover
        for phase, duration_s in failover.phases():
            self.spent_s[phase] += max(duration_s, 0.0)  # a counter must not fall
        self._tasks.succeed(failover.task)

    def give_up(self, failover: Failover, reason: str) -> None:
        """Record that the VM is not restarted, because it is no longer to run."""
        self._end(failover, f"gave up: {reason}", (failover.cause.value, GAVE_UP))
        self._tasks.fail(failover.task, reason)

    def restarts(self) -> list[Failover]:
        """Return the last successful failover of every VM that has one."""
        return list(self._restarted.values())

    def _remember(self, record: Failover) -> None:
        super()._remember(record)
        if record.outcome == RUNNING:
            self._restarted[record.vm.number] = record

    def _forget(self, record: Failover) -> None:
        super()._forget(record)
        if self._restarted.get(record.vm.number) is record:
            del self._restarted[record.vm.number]
