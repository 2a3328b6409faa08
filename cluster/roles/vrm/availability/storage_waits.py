"""Waits of the VMs on hosts that live, and do not reach an array."""

from __future__ import annotations

from dataclasses import dataclass
from functools import cache

from cluster.roles.vrm.availability.failure_detection import FailureDetection
from cluster.roles.vrm.availability.pending_losses import (
    has_overdue_timer,
    overdue_before_s,
    why_not_restarted,
)
from cluster.roles.vrm.availability.restart_plans import plan_of
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.hosts.states import HostState
from fusion.policy.availability.storage_faults import restart_delay_s
from fusion.policy.availability.storage_heartbeats import HeartbeatReading

#: Intervals between renewals after which one is missing.
_LATE_RENEWALS = 1.5


@dataclass(eq=False)
class StorageWaits:
    """Declares these waits from the first missing renewal on, long before a lease ends."""

    core: Core
    detection: FailureDetection

    def __post_init__(self) -> None:
        self._reading: HeartbeatReading | None = None
        #: Arrays on which the renewals of a host were late in ``_reading``, each with the last one.
        self._late: dict[Host, dict[str, float]] = {}
        #: Last return of each host. Until then, it was the host that was missing.
        self._ready_s: dict[Host, float] = {}
        self._with_witness = self.core.inventory.datacenter.pools_with_witness
        self.core.hooks.host_ready.follow(self._note_ready)

    def _note_ready(self, host: Host) -> None:
        self._ready_s[host] = self.core.clock.now()
        self._late.pop(host, None)

    def declare_waits(self, waits: list[Wait]) -> None:
        self._read_late_renewals()
        inventory = self.core.inventory
        is_reached = cache(self._is_reached)
        for host in dict.fromkeys((*self._late, *self.detection.storage.doubtful)):
            reports = inventory.last_report_s(host) >= overdue_before_s(self.core)
            if not reports and not (host.state is HostState.ISOLATED and host.missed):
                continue
            for vm in inventory.vms_on(host):
                missed = self._missed(host, vm.spec.arrays)
                if missed and not vm.being_fenced:
                    has_other_host = is_reached(host.spec.cluster, vm.spec.arrays)
                    waits.append(self._wait_of(vm, host, missed, has_other_host=has_other_host))

    def _read_late_renewals(self) -> None:
        reading = self.detection.reading
        if reading is None or reading is self._reading:
            return
        self._reading = reading
        self._late = {}
        read_s = self.detection.read_s
        late_s = _LATE_RENEWALS * self.detection.renewal_s
        is_late = reading.renewed & (reading.age_s > late_s)
        for place, row in zip(*is_late.nonzero(), strict=True):
            host = self.core.inventory.hosts[row]
            since_s = max(read_s - float(reading.age_s[place, row]), self._ready_s.get(host, 0.0))
            has_lived_on = self.core.inventory.last_report_s(host) > since_s + late_s
            if has_lived_on or host.missed:
                self._late.setdefault(host, {})[reading.arrays[place]] = since_s

    def _is_reached(self, cluster: str, arrays: tuple[str, ...]) -> bool:
        """Return whether any host of ``cluster`` that takes VMs reaches all ``arrays``."""
        hosts = self.core.inventory.hosts_of(cluster)
        return any(it.state is HostState.NORMAL and not self._missed(it, arrays) for it in hosts)

    def _missed(self, host: Host, arrays: tuple[str, ...]) -> list[str]:
        late = self._late.get(host, ())
        return [array for array in arrays if array in host.missed or array in late]

    def _wait_of(self, vm: Vm, host: Host, missed: list[str], *, has_other_host: bool) -> Wait:
        """Return what ``vm`` waits for while its ``host`` misses these arrays of the VM."""
        array = missed[0]
        inventory = self.core.inventory
        cluster = inventory.cluster(host.spec.cluster)
        unanswered = self.detection.heartbeats.unanswered
        from_s = self._late.get(host, {}).get(array, unanswered.get(array, FIRST_SEEN))
        from_s = min(from_s, self.detection.storage.reported_since_s(host, array))
        delay_s = restart_delay_s(vm.spec, cluster, missed, self._with_witness)
        has_no_winner = vm.is_blocked and array in self._with_witness
        may_be_silent = self.detection.heartbeats.may_be_silent(array)
        runs_elsewhere = has_other_host and not (may_be_silent or has_no_winner)
        if delay_s is not None and runs_elsewhere and not why_not_restarted(inventory, vm):
            timer = self._timer_of(vm, host, missed, min(from_s, self.core.clock.now()), delay_s)
            if not has_overdue_timer(timer, self.core):
                return timer
            # Nothing has taken the VM from its host, as when its standby cannot take over yet.
            from_s = timer.due_s
        known = self.core.waits.find(vm.name, WaitCause.NO_STORAGE, array)
        return Wait(vm.name, WaitCause.NO_STORAGE, array, known.from_s if known else from_s)

    def _timer_of(
        self, vm: Vm, host: Host, missed: list[str], from_s: float, delay_s: float
    ) -> Wait:
        """Return the wait until ``vm`` may be taken from its ``host``, which misses storage."""
        lease_s = self.core.inventory.datacenter.lease_s
        if delay_s < lease_s:
            return Wait(vm.name, WaitCause.FENCING, host.name, from_s, due_s=from_s + lease_s)
        due_s = from_s + delay_s
        wait = Wait(vm.name, WaitCause.STORAGE_DELAY, host.name, from_s, due_s=due_s)
        has_other_leases = len(missed) < len(vm.spec.arrays)
        fencing = plan_of(self.core, vm).preparation
        return wait.followed_by(*fencing) if has_other_leases else wait
