"""Automatic scaling: the VRM adds and removes vCPUs of running VMs that have ``auto_scale``.

Each VM has two *load timers*: for how long it has been busy, and for how long it has had a vCPU to
spare. When the first runs out, the VM gets one more vCPU; when the second does, it gives back all
that it can spare, within its bounds. Either way both timers restart. ``decide`` applies these
rules, and its module has the thresholds. This module feeds it and carries out the result.
"""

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
from fusion.arrays import Bools, Ints, places
from fusion.errors import FusionError
from fusion.vms.hot_plug.automatic import LoadTimers, busy_vcpus, decide, is_right_size, vcpus_of
from fusion.vms.states import VmState

#: Time between two checks of the loads, unless heartbeats are rarer.
PERIOD_S = 10.0

#: Kind of the events about scaling.
SCALING = "vm.scaling"


class AutoScaler:
    """Reads the loads in heartbeats, and requests changes as an operator would.

    A change that is refused, during a migration for example, is tried again when the timer next
    runs out. The timers are not stored, so they restart with the VRM.
    """

    def __init__(self, core: Core, configuration: VmConfiguration, resync: HostResync) -> None:
        self._core = core
        self._configuration = configuration
        self._resync = resync
        self._period_s = max(PERIOD_S, core.interval_s)
        self._specs_changed = Broadcast()
        self._is_list_stale = True
        #: The VMs with ``auto_scale``. Their numbers and their timers are in the same order.
        self._vms: list[Vm] = []
        self._numbers: Ints = np.zeros(0, dtype=np.int64)
        self._timers = LoadTimers.started(0, 0.0)
        has_vrm_restarted = core.generation > 1
        #: The last refusal that was reported, by VM number; empty if an earlier VRM reported it.
        self._refusals = dict.fromkeys(_refused_vms(core), "") if has_vrm_restarted else {}
        core.hooks.vms_specified.follow(self._note_changed_specs)
        core.hooks.add_skip_conditions.follow(self._add_skip_conditions)

    def _note_changed_specs(self, vms: Sequence[Vm]) -> None:
        if any(vm.spec.auto_scale is not None for vm in vms):
            self._is_list_stale = True
            self._specs_changed.notify()

    def _add_skip_conditions(self, conditions: SkipConditions) -> None:
        """Keep a simulation from skipping quiet time, since any load check may change a VM."""
        if self._vms:
            conditions.cannot_skip(f"VM {self._vms[0].name} auto-scales with its load")

    async def run(self) -> None:
        """Check the loads once per period, until cancelled."""
        await self._resync.wait()  # a restarted VRM knows no loads until the hosts have registered
        while True:
            if self._is_list_stale:
                self._list_vms()
            if not self._vms:
                await self._specs_changed.wait()
                continue
            await self._core.clock.sleep(self._period_s)
            self._drop_unscaled_vms()
            self._scale(self._core.clock.now())

    def _list_vms(self) -> None:
        """Find the VMs with ``auto_scale``. Those that were already listed keep their timers."""
        self._is_list_stale = False
        all_vms = self._core.inventory.vms.values()
        self._vms = [vm for vm in all_vms if vm.spec.auto_scale is not None]
        numbers = np.array([vm.number for vm in self._vms], dtype=np.int64)
        timers = LoadTimers.started(len(numbers), self._core.clock.now())
        _, new_rows, old_rows = np.intersect1d(numbers, self._numbers, return_indices=True)
        for new_column, old_column in zip(timers, self._timers, strict=True):
            new_column[new_rows] = old_column[old_rows]
        self._numbers, self._timers = numbers, timers

    def _drop_unscaled_vms(self) -> None:
        if any(vm.deleted or vm.spec.auto_scale is None for vm in self._vms):
            self._list_vms()

    def _scale(self, now_s: float) -> None:
        """Advance the timers, and request a change for each VM that needs one."""
        specs = [vm.spec for vm in self._vms]
        vcpus, least, most = vcpus_of(specs)
        used = busy_vcpus(specs, self._core.inventory.usage.vms.cpu_demand_mhz[self._numbers])
        can_scale = self._can_scale()
        timers, wanted = decide(self._timers, used, vcpus, least=least, most=most, now_s=now_s)
        # The timers of a VM stay at zero while it can't scale.
        columns = zip(timers, LoadTimers.started(len(vcpus), now_s), strict=True)
        self._timers = LoadTimers(*(np.where(can_scale, kept, zero) for kept, zero in columns))
        for row in places(can_scale & (wanted != vcpus)).tolist():
            self._request(self._vms[row], int(wanted[row]), float(used[row]))
        if self._refusals:
            for row in places(is_right_size(used, vcpus, least)).tolist():
                self._withdraw_refusal(self._vms[row], int(vcpus[row]))

    def _can_scale(self) -> Bools:
        """Return which VMs are running; none while management is down, since scaling is its job."""
        states = self._core.inventory.vm_figures.state[self._numbers]
        can_scale: Bools = states == VM_STATES[VmState.RUNNING]
        can_scale &= not self._core.management.why_down()
        return can_scale

    def _request(self, vm: Vm, vcpus: int, used: float) -> None:
        """Request ``vcpus`` for ``vm`` and emit the outcome, but not the same refusal twice."""
        load = f"its guest is using {used:.1f} of {vm.spec.vcpus} vCPUs"
        try:
            self._configuration.scale(vm, vcpus)
        except FusionError as refusal:
            why = str(refusal)
            if self._refusals.get(vm.number) != why:
                self._refusals[vm.number] = why
                self._emit(
                    vm, Severity.WARNING, f"can't scale to {vcpus} vCPUs, although {load}: {why}"
                )
            return
        self._refusals.pop(vm.number, None)
        self._emit(vm, Severity.INFO, f"is scaling to {vcpus} vCPU{'s' * (vcpus > 1)}: {load}")

    def _withdraw_refusal(self, vm: Vm, vcpus: int) -> None:
        """Emit that a VM no longer needs the change that was refused, if there was one."""
        if self._refusals.pop(vm.number, None) is not None:
            self._emit(vm, Severity.INFO, f"can keep its {vcpus} vCPUs")

    def _emit(self, vm: Vm, severity: Severity, text: str) -> None:
        self._core.events.emit_about(vm, severity, SCALING, f"VM {vm.title} {text}")


def _refused_vms(core: Core) -> list[int]:
    """Return the numbers of VMs whose last event on scaling was a refusal."""
    rows = core.store.read(
        "SELECT vm, severity, max(number) FROM events WHERE kind = ? GROUP BY vm", (SCALING,)
    )
    found = (core.inventory.known_vm(vm) for vm, severity, _ in rows if severity != Severity.INFO)
    return [vm.number for vm in found if vm is not None]
