"""The VMs in which the VRM runs, and which of them is active."""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.vms.deployment import KIND as DEPLOYMENT
from cluster.runtime.quiet import SkipConditions
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import Refused
from fusion.policy.availability.failover_times import timeout_s
from fusion.policy.availability.management import ActiveVm, next_active, up_again_s, why_down
from fusion.spec import Datacenter
from fusion.vms.boot_needs import all_needed

#: Durable counters: the place of the active VM, and the instant of its loss, or 0.
_PLACE, _LOST_MS = "manager", "manager_lost_ms"


class ManagerVms:
    """Follows the VMs of ``vrm.vms``. ``why_down`` is empty while the active one works."""

    def __init__(self, core: Core, datacenter: Datacenter, resync: HostResync) -> None:
        self._core = core
        self._manager = datacenter.manager
        self._resync = resync
        self.names = self._manager.vms
        self.takeover_s = self._manager.takeover_s
        started = (vm for vm in datacenter.vms if vm.start and vm.spec.name in self.names)
        #: Group in the file of each VM of the VRM that the launch starts.
        self._groups = {vm.spec.name: vm.group for vm in started}
        first = min(map(self.names.index, self._groups), default=0)
        stored = core.store.counter
        self._active = ActiveVm(stored(_PLACE, first), stored(_LOST_MS) / 1e3 or None)
        self.why_down = why_down(self._manager, self._active, ())

    def present(self) -> list[Vm]:
        return [*filter(None, map(self._core.inventory.vm_named, self.names))]

    def active_name(self) -> str:
        return self.names[self._active.place] if self.names else ""

    def any_works(self) -> bool:
        return any(map(self._works, self.names))

    def is_none_working(self) -> bool:
        """Return whether the VRM is down until one of its VMs works, so that no takeover helps."""
        return bool(self.why_down) and not self.any_works()

    def boot_needs(self) -> Collection[str]:
        """Return the names of all VMs that the VRM's VMs need in order to boot."""
        by_name = self._core.inventory.catalog.by_name
        present = (each.name for each in self.present())
        return all_needed(present, lambda name: by_name[name].spec.boot_needs, by_name)

    def update(self) -> None:
        """Notice the loss of the active VM, its return, and the end of a takeover."""
        if not self.names or not self._resync.over or self._is_starting():
            return
        working = [*map(self._works, self.names)]
        active = next_active(self._manager, self._active, working, self._core.clock.now())
        if active != self._active:
            self._store(active)
        self.why_down = why_down(self._manager, active, working)

    def check_deletable(self, vm: Vm) -> None:
        if vm.name in self.names:
            why = f"VM {vm.title} cannot be deleted: the VRM runs in it (vrm.vms)"
            raise Refused(blocked_by(ObstacleKind.SETTING, why))

    def add_skip_conditions(self, conditions: SkipConditions) -> None:
        """End a skip before the end of a takeover, which has no timer."""
        if self._active.lost_s is not None and self.any_works():
            ends_s = self._active.lost_s + self._manager.takeover_s
            conditions.expect("the standby VRM is taking over", ends_s - self._core.clock.now())

    def expected_outage(self, returns_s: Mapping[str, float]) -> tuple[float, float] | None:
        """Return the beginning and the end of the outage that has begun, or is about to.

        ``returns_s`` has the expected returns of the VMs that are down, or whose hosts are overdue.
        """
        active = self._active
        if active.lost_s is None:
            vm = self._core.inventory.vm_named(self.active_name())
            if vm is None or vm.name not in returns_s:
                return None
            active = active._replace(lost_s=self._missed_s(vm))
        works_from_s = [
            returns_s.get(name, -math.inf if self._works(name) else math.inf) for name in self.names
        ]
        assert active.lost_s is not None
        return active.lost_s, up_again_s(self._manager, active, works_from_s)

    def _missed_s(self, vm: Vm) -> float:
        """Return when the VRM will find the host of ``vm`` silent."""
        inventory, now_s = self._core.inventory, self._core.clock.now()
        site = inventory.datacenter
        if vm.host is None or not vm.works:
            return now_s
        silence_s = timeout_s(
            site.detector, interval_s=self._core.interval_s, misses=site.heartbeat_misses
        )
        return max(inventory.last_report_s(vm.host) + silence_s, now_s)

    def _works(self, name: str) -> bool:
        vm = self._core.inventory.vm_named(name)
        return vm is not None and vm.serves

    def _is_starting(self) -> bool:
        """Return whether the launch or a resume has yet to start the active VM: no outage."""
        core, name = self._core, self.active_name()
        vm = core.inventory.vm_named(name)
        if vm is not None and vm.has_booted:
            return core.resume.is_resuming(vm)
        if (group := self._groups.get(name)) is None:  # an exported state has it stopped
            return False
        deploying = (task.entity for task in core.tasks.under_way() if task.kind == DEPLOYMENT)
        return group in deploying or not core.inventory.tables.is_deployed(group)

    def _store(self, active: ActiveVm) -> None:
        store, lost_ms = self._core.store, math.ceil((active.lost_s or 0.0) * 1e3)
        with store.transaction():
            store.set_counter(_PLACE, active.place)
            store.set_counter(_LOST_MS, lost_ms)
        self._active = active
