"""Events and alarms about the conditions of pools and local datastores."""

from __future__ import annotations

from collections.abc import Collection, Iterable, Mapping

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Desired, Vm
from cluster.roles.vrm.tasks.events import Severity, active_objects
from cluster.rpc.v1.pools_pb2 import PoolStatus
from fusion.base.names import some_of
from fusion.hosts.states import HostState
from fusion.storage.pool_spec import Condition, PoolKind, PoolSpec
from fusion.storage.replication import REBUILDING, RebuildStep
from fusion.units import format_count

_BEFORE_REGISTRATION = HostState.POWERED_OFF, HostState.BOOTING

#: Kind of the events on each condition.
_KINDS = {
    Condition.HEALTHY: "datastore.healthy",
    Condition.DEGRADED: "datastore.degraded",
    Condition.STALLED: "datastore.stalled",
    Condition.BLOCKED: "datastore.blocked",
    Condition.LOST: "datastore.lost",
}

_ALARMS = {
    Condition.DEGRADED: Severity.WARNING,
    Condition.BLOCKED: Severity.ERROR,
    Condition.LOST: Severity.ERROR,
}

#: Steps of a rebuild that promise its end.
_PROMISING = RebuildStep.WAITING, RebuildStep.RUNNING


class PoolAlarms:
    """Emits each change. Lost volumes hide no later trouble of the others."""

    def __init__(self, core: Core, specs: Mapping[str, PoolSpec]) -> None:
        self._core, self._specs = core, specs
        #: Conditions that were reported last, also by an earlier run of the VRM.
        self._reported = {name: set[Condition]() for name in specs}
        for condition in _ALARMS:
            for name in active_objects(core.store, _KINDS[condition]):
                self._reported[name].add(condition)
        self._rebuilds: dict[str, tuple[str, str]] = {}  # host and step, by datastore
        #: Number of lost volumes at the last reading, by datastore.
        self._lost_volumes: dict[str, int] = {}
        self._launching_s = core.clock.now()  # last instant at which hosts of a launch were late

    def update(self, statuses: Iterable[PoolStatus], affected: Collection[Vm]) -> None:
        for status in statuses:
            name = status.datastore
            if status.condition == Condition.HEALTHY and not self._reported[name]:
                continue
            if not self._awaits_launch(status):
                vms = [vm for vm in affected if any(it.datastore == name for it in vm.spec.volumes)]
                self._report_conditions(status, vms)
                self._report_rebuild(status)

    def is_reported(self, datastore: str) -> bool:
        return bool(self._reported[datastore])

    def _awaits_launch(self, status: PoolStatus) -> bool:
        """Return whether a missing host is only late for the launch, or for a resume."""
        now_s = self._core.clock.now()
        for host in filter(None, map(self._core.inventory.known_host, status.missing)):
            incarnation = max(host.incarnation, host.ended + 1)
            is_coming = host.state in _BEFORE_REGISTRATION and not host.address
            if is_coming and not host.switched_off and host.spec.is_launched(incarnation):
                self._launching_s = now_s
        return now_s <= self._launching_s + self._core.inventory.datacenter.renewal_s

    def _conditions(self, status: PoolStatus, vms: Iterable[Vm]) -> set[Condition]:
        found = {Condition(status.condition), Condition(status.living_condition)}
        is_local = self._specs[status.datastore].kind is PoolKind.LOCAL
        workloads = (vm for vm in vms if not vm.spec.belongs_to_host)
        if is_local and not any(
            it.desired is Desired.RUNNING and not it.has_lost_volume for it in workloads
        ):
            found.discard(Condition.BLOCKED)  # its host may be off by intent
        if status.missing and Condition.DEGRADED in self._reported[status.datastore]:
            found.add(Condition.DEGRADED)  # a stall or a block does not end that
        return found - {Condition.HEALTHY}

    def _report_conditions(self, status: PoolStatus, vms: Collection[Vm]) -> None:
        name, now = status.datastore, self._conditions(status, vms)
        before, self._reported[name] = self._reported[name], now
        if status.lost_volumes > self._lost_volumes.get(name, status.lost_volumes):
            before.discard(Condition.LOST)  # a further loss is news
        self._lost_volumes[name] = status.lost_volumes
        if status.condition == Condition.HEALTHY:
            but = status.reason and f", but {status.reason}"
            self._emit(Severity.INFO, _KINDS[Condition.HEALTHY], name, f"is healthy again{but}")
            return
        for condition in (it for it in Condition if it in before - now):
            if condition in _ALARMS or not now - before:
                self._emit(Severity.INFO, _KINDS[condition], name, _end_of(condition, status))
        for condition in (it for it in Condition if it in now - before):
            severity = _ALARMS.get(condition, Severity.INFO)
            self._emit(severity, _KINDS[condition], name, _beginning_of(condition, status, vms))

    def _report_rebuild(self, status: PoolStatus) -> None:
        name, now = status.datastore, (status.rebuild_host, status.rebuild)
        before, self._rebuilds[name] = self._rebuilds.get(name), now
        was_promised = before is not None and before[1] in _PROMISING
        is_news = was_promised or status.rebuild in (*_PROMISING, RebuildStep.NO_SPACE)
        if now != before and status.rebuild and is_news:
            kind = REBUILDING if status.rebuild == RebuildStep.RUNNING else "datastore.rebuild"
            self._emit(Severity.INFO, kind, name, f"is {status.condition}: {status.reason}")

    def _emit(self, severity: Severity, kind: str, name: str, text: str) -> None:
        self._core.events.emit(severity, kind, f"datastore {name} {text}", about=name)


def _beginning_of(condition: Condition, status: PoolStatus, vms: Iterable[Vm]) -> str:
    if condition is Condition.DEGRADED:
        return f"is degraded: {_lasting_reason(status)}"
    is_loss = condition is Condition.LOST
    names = [vm.name for vm in vms if vm.has_lost_volume == is_loss]
    of_vms = f" (used by {some_of(names)})" if names else ""
    if is_loss:
        return f"has permanently lost {format_count(status.lost_volumes, 'volume')}{of_vms}"
    waiting = format_count(count, "volume") if (count := status.waiting_volumes) else "new volumes"
    return f"is {condition} for {waiting}{of_vms}: {_lasting_reason(status)}"


def _lasting_reason(status: PoolStatus) -> str:
    """Return the reason for an alarm, which keeps its text when a failure prevents the rebuild."""
    if status.rebuild not in _PROMISING:
        return status.reason
    return f"{some_of(status.missing)} {'is' if len(status.missing) == 1 else 'are'} missing"


def _end_of(condition: Condition, status: PoolStatus) -> str:
    if condition is Condition.LOST:
        return "no longer has any lost volumes"
    if status.living_condition == condition:
        return "is not blocking any VM that should be running"
    return f"is no longer {condition}"
