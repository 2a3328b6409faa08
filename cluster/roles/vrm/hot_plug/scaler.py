"""Changes of the number of vCPUs of VMs with automatic scaling, as their loads change."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.tasks.broadcast import Broadcast
from cluster.roles.vrm.tasks.events import Severity
from cluster.roles.vrm.vms.configuration import VmConfiguration
from cluster.rpc.enumerations import VM_STATES
from cluster.runtime.quiet import SkipConditions
from fusion.arrays import Ints, places
from fusion.errors import FusionError
from fusion.vms.hot_plug.automatic import Loads, busy_vcpus, decide, fits, vcpus_of
from fusion.vms.states import VmState

#: Time between two checks of the loads, unless heartbeats are rarer.
PERIOD_S = 10.0

#: Kind of its events.
SCALING = "vm.scaling"


class AutoScaler:
    """Reads the loads in heartbeats, and requests changes as an operator would.

    A VM that cannot change now, since it migrates for example, is tried again at the next busy
    time. Loads are not stored: after a restart of the VRM, their times begin again.
    """

    def __init__(self, core: Core, configuration: VmConfiguration, resync: HostResync) -> None:
        self._core = core
        self._configuration = configuration
        self._resync = resync
        self._period_s = max(PERIOD_S, core.interval_s)
        self._changed = Broadcast()
        self._stale = True  # whether VMs were added, or changed
        self._vms: list[Vm] = []
        self._number: Ints = np.zeros(0, dtype=np.int64)
        self._loads = Loads.none(0, 0.0)
        #: By number: the last refusal that was reported; empty if that was by an earlier VRM.
        self._refused = dict.fromkeys(_refused(core), "") if core.generation > 1 else {}
        core.hooks.vms_specified.follow(self._handle_specified)
        core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        if self._vms:
            conditions.cannot_skip(f"VM {self._vms[0].name} auto-scales with its load")

    async def run(self) -> None:
        """Follow the loads until cancelled."""
        await self._resync.wait()
        while True:
            if self._stale:
                self._gather()
            if not self._vms:
                await self._changed.wait()
                continue
            await self._core.clock.sleep(self._period_s)
            self._scale(self._core.clock.now())

    def _handle_specified(self, vms: Sequence[Vm]) -> None:
        if any(vm.spec.auto_scale is not None for vm in vms):
            self._stale = True
            self._changed.notify()

    def _gather(self) -> None:
        """Find the VMs with bounds; those that had them before keep their loads."""
        self._stale = False
        everyone = self._core.inventory.vms.values()
        self._vms = [vm for vm in everyone if vm.spec.auto_scale is not None]
        number = np.array([vm.number for vm in self._vms], dtype=np.int64)
        loads = Loads.none(len(number), self._core.clock.now())
        _, now, before = np.intersect1d(number, self._number, return_indices=True)
        for column, former in zip(loads, self._loads, strict=True):
            column[now] = former[before]
        self._number, self._loads = number, loads

    def _scale(self, now_s: float) -> None:
        self._vms = [vm for vm in self._vms if not vm.deleted and vm.spec.auto_scale is not None]
        if len(self._vms) < len(self._number):
            self._gather()
        specs = [vm.spec for vm in self._vms]
        vcpus, least, most = vcpus_of(specs)
        used = busy_vcpus(specs, self._core.inventory.usage.vms.cpu_demand_mhz[self._number])
        state = self._core.inventory.vm_figures.state[self._number]
        works = state == VM_STATES[VmState.RUNNING]
        works &= not self._core.management.why_down()
        loads, wanted = decide(self._loads, used, vcpus, least=least, most=most, now_s=now_s)
        idle = Loads.none(len(vcpus), now_s)  # times begin again for VMs that do not run
        self._loads = Loads(*(np.where(works, *each) for each in zip(loads, idle, strict=True)))
        for row in places(works & (wanted != vcpus)).tolist():
            self._request(self._vms[row], int(wanted[row]), float(used[row]))
        for row in places(fits(used, vcpus, least)).tolist() if self._refused else ():
            if self._refused.pop(self._vms[row].number, None) is not None:
                text = f"can keep its {vcpus[row]} vCPUs"
                self._emit(self._vms[row], Severity.INFO, text)

    def _request(self, vm: Vm, vcpus: int, used: float) -> None:
        load = f"its guest is using {used:.1f} of {vm.spec.vcpus} vCPUs"
        try:
            self._configuration.scale(vm, vcpus)
        except FusionError as refusal:
            why = str(refusal)
            if self._refused.get(vm.number) != why:
                self._refused[vm.number] = why
                self._emit(
                    vm, Severity.WARNING, f"can't scale to {vcpus} vCPUs, although {load}: {why}"
                )
            return
        self._refused.pop(vm.number, None)
        self._emit(vm, Severity.INFO, f"is scaling to {vcpus} vCPU{'s' * (vcpus > 1)}: {load}")

    def _emit(self, vm: Vm, severity: Severity, text: str) -> None:
        self._core.events.emit_about(vm, severity, SCALING, f"VM {vm.title} {text}")


def _refused(core: Core) -> list[int]:
    """Return the numbers of VMs whose last event on scaling was a refusal."""
    rows = core.store.read(
        "SELECT vm, severity, max(number) FROM events WHERE kind = ? GROUP BY vm", (SCALING,)
    )
    found = (core.inventory.known_vm(vm) for vm, severity, _ in rows if severity != Severity.INFO)
    return [vm.number for vm in found if vm is not None]
