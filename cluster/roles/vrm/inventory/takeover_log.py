"""Records of FT takeovers. They are kept apart from failovers, which are HA restarts."""

from __future__ import annotations

from dataclasses import dataclass
from enum import StrEnum

from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.tasks.table import Table
from cluster.rpc.v1 import agent_pb2
from fusion.base.retention import KEPT_RECORDS

#: Number of records that are kept; older ones are deleted.
KEPT = KEPT_RECORDS


class TakeoverCause(StrEnum):
    """Reason why a standby took over."""

    NO_HEARTBEAT = "no-heartbeat"  # the primary died, hung or was cut off
    STORAGE_LESS = "storage-less"  # the primary lost an array, and handed the VM over
    PLANNED = "planned"  # an operator, maintenance mode, DRS or power management requested it
    UNKNOWN = "unknown"  # the array gave the VM to the standby, which did not report on it


@dataclass(frozen=True, slots=True)
class Takeover:
    """One takeover. It has names in place of objects, since it outlives its VM and hosts."""

    number: int
    vm_number: int
    vm_name: str
    from_host: str
    to_host: str
    cause: TakeoverCause
    at_s: float  # when the VM continued; without a report, when the VRM learned of the takeover
    paused_s: float | None  # from the primary's last message until then, if that was reported


class TakeoverLog:
    """The latest takeovers. They are read from the store on request."""

    def __init__(self, store: VrmStore) -> None:
        self._store = store
        self._table = Table(store, "takeovers", Takeover)

    def add(
        self,
        vm: Vm,
        primary: Host,
        standby: Host,
        report: agent_pb2.PairTakeover | None,
        now_s: float,
    ) -> Takeover:
        """Record that ``standby`` has taken over; ``report`` is its own, if it sent one."""
        takeover = Takeover(
            number=self._store.raise_counter("takeover"),
            vm_number=vm.number,
            vm_name=vm.name,
            from_host=primary.name,
            to_host=standby.name,
            cause=_cause_of(report),
            at_s=now_s if report is None else now_s - report.ago_s,
            paused_s=None if report is None else report.lasted_s,
        )
        self._table.put(takeover)
        self._store.write("DELETE FROM takeovers WHERE number <= ?", (takeover.number - KEPT,))
        return takeover

    def later_than(self, number: int, vm: Vm | None) -> list[Takeover]:
        """Return the takeovers with a higher ``number``, of one VM unless it is ``None``."""
        found = self._table.read("WHERE number > ? ORDER BY number", (min(number, 2**63 - 1),))
        return [each for each in found if vm is None or each.vm_number == vm.number]


def _cause_of(report: agent_pb2.PairTakeover | None) -> TakeoverCause:
    if report is None:
        return TakeoverCause.UNKNOWN
    if not report.requested:
        return TakeoverCause.NO_HEARTBEAT
    return TakeoverCause.STORAGE_LESS if report.lacks_storage else TakeoverCause.PLANNED
