"""Invariant for arrays: disk loads belong to VMs, and none counts twice."""

from __future__ import annotations

import numpy as np

from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from fusion.vms.states import vm_id


class DiskLoads(Invariant):
    """An array has at most one load of each volume of a VM, and none of a VM that no host holds.

    Hosts report a VM that has ended with their next renewal, and a lost host reports nothing: its
    loads end with its leases. An array that hangs ends no load before it wakes.
    """

    name = "each disk load belongs to one VM"

    def __init__(self) -> None:
        self._ended_s: dict[tuple[str, int], float] = {}  # since when, by array and VM

    def check(self, scene: Scene, report: Report) -> None:
        if not scene.regular:
            return
        held = {*scene.instances.number.tolist()}
        for array, role in scene.world.arrays.items():
            process = scene.world.array_process(array)
            if role.facts is None or process is None:
                continue
            if process.party.frozen:
                self._judge(array, set(), scene, report)
                continue
            loads = role.facts.disk_loads(scene.roles_s)
            keys = loads.keys()
            order = np.argsort(keys, kind="stable")
            keys, numbers = keys[order], loads.vm_number[order]
            for vm in numbers[1:][keys[1:] == keys[:-1]].tolist():
                report(vm_id(vm), text=f"array {array} counts the disk load of {vm_id(vm)} twice")
            ended = {(array, vm) for vm in numbers.tolist() if vm not in held}
            self._judge(array, ended, scene, report)

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)

    def _judge(self, array: str, ended: set[tuple[str, int]], scene: Scene, report: Report) -> None:
        limit_s = scene.datacenter.lease_s + scene.datacenter.renewal_s
        for key in [key for key in self._ended_s if key[0] == array and key not in ended]:
            del self._ended_s[key]
        for key in sorted(ended):
            if scene.now_s - self._ended_s.setdefault(key, scene.now_s) > limit_s:
                vm = vm_id(key[1])
                report(vm, text=f"array {array} still has a disk load of {vm}, which has ended")
