"""The switch "management is down", with its event."""

from __future__ import annotations

import math
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.interfaces.management import Management
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from cluster.roles.vrm.management.manager_vms import ManagerVms
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.events import Severity, active_objects
from cluster.rpc.errors import MANAGEMENT_DOWN
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait

#: Kind of the event and the alarm.
KIND = "vrm.management-down"


@dataclass(slots=True)
class ManagementFaults:
    """Faults that take management down. The world adds ``sources``, and notifies of changes."""

    sources: list[Callable[[], Sequence[str]]] = field(default_factory=list)
    changed: Broadcast = field(default_factory=Broadcast)

    def reasons(self) -> list[str]:
        """Return a clause on each active fault."""
        return [reason for source in self.sources for reason in source()]


class ManagementSwitch(Management):
    """Is on during a fault of management, and while the active VM of the VRM does not work."""

    def __init__(
        self, core: Core, vms: ManagerVms, faults: ManagementFaults, *, needed_for_ha: bool
    ) -> None:
        self._core = core
        self.vms = vms
        self.faults = faults
        self._needed_for_ha = needed_for_ha
        #: Whether the last event, also of an earlier run of the VRM, has management down.
        self._announced = bool(active_objects(core.store, KIND))
        #: Wakes the callers of ``wait_until_up``.
        self._returned = Broadcast()

    def why_down(self) -> str:
        return next(iter(self.faults.reasons()), self.vms.why_down)

    def update(self) -> str:
        """Emit the event if management has gone down or returned; return ``why_down``."""
        self.vms.update()
        why = self.why_down()
        if why and not self._announced:
            self._announced = True
            restarts = "HA is on hold" if self._needed_for_ha else "HA keeps working"
            text = f"{MANAGEMENT_DOWN}: {why}; changes are refused, and {restarts}"
            self._core.events.emit(Severity.ERROR, KIND, text)
        elif self._announced and not why:
            self._announced = False
            self._core.events.emit(Severity.INFO, KIND, "management is up again")
            self._returned.notify()
            self._core.hooks.management_returned()
        return why

    def active_vm(self) -> str:
        return self.vms.active_name()

    def runs_vrm(self, vm: Vm) -> bool:
        return vm.name in self.vms.names

    def restores_vrm(self, vm: Vm) -> bool:
        return self.runs_vrm(vm) and self.vms.is_none_working()

    def is_needed_by_vrm(self, vm: Vm) -> bool:
        return self.vms.is_none_working() and vm.name in self.vms.boot_needs()

    def blocks_restart(self, vm: Vm) -> bool:
        return self._needed_for_ha and bool(self.update()) and not vm.started_by_hand

    def restart_wait(self, returns_s: Mapping[str, float]) -> Wait | None:
        if not self._needed_for_ha:
            return None
        outage = self.vms.expected_outage(returns_s)
        from_s, due_s = outage or (FIRST_SEEN, math.inf)
        wait = Wait("", WaitCause.MANAGEMENT, "", from_s, due_s=due_s)
        if self.faults.reasons():
            return replace(wait, due_s=math.inf, detail=self.why_down())
        if outage is None or due_s < self._core.clock.now():
            return None
        if due_s == from_s + self.vms.takeover_s:
            return wait
        return replace(wait, detail=f"the VRM's VM {self.vms.active_name()} is out of service")

    async def wait_until_up(self) -> None:
        while self.update():
            await self._returned.wait()

    async def run(self) -> None:
        """Follow faults, and the VMs at each heartbeat, until cancelled."""
        while True:
            self.update()
            with suppress(TimeoutError):
                async with self._core.clock.timeout(
                    self._core.interval_s if self.vms.names else None
                ):
                    await self.faults.changed.wait()
