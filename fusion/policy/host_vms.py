"""Room that hosts have beside the VMs that belong to them.

Such VMs come and go with their host. So whoever counts hosts, as studies and admission control do,
takes them off the room of that host, like its Dom0.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, fields, replace
from typing import TYPE_CHECKING

import numpy as np

from fusion.spec import Datacenter, HostSpec, VmSpec
from fusion.vms.guest.expected import expected_mhz

if TYPE_CHECKING:
    from fusion.policy.snapshot import OwnVms


@dataclass(frozen=True)
class _RestOfHost(HostSpec):
    """Host whose capacities for VMs are those that its own VMs leave."""

    left_cpu_mhz: float = 0.0
    left_vcpus: float = 0.0
    left_memory_bytes: int = 0
    left_restart_bytes: int = 0
    left_frames_bytes: int = 0
    taken: tuple[float, ...] = ()  # its row of ``OwnVms``

    @property
    def vm_cpu_mhz(self) -> float:
        return self.left_cpu_mhz

    @property
    def most_vcpus(self) -> float:
        return self.left_vcpus

    @property
    def vm_memory_bytes(self) -> int:
        return self.left_memory_bytes

    @property
    def restart_memory_bytes(self) -> int:
        return self.left_restart_bytes

    @property
    def vm_frames_bytes(self) -> int:
        return self.left_frames_bytes


def less_own_vms(hosts: Iterable[HostSpec], vms: Iterable[VmSpec]) -> list[HostSpec]:
    """Return ``hosts`` without the room of those ``vms`` that belong to them."""
    own: dict[str, list[VmSpec]] = {}
    for vm in vms:
        if vm.belongs_to_host:
            own.setdefault(vm.pinned_to, []).append(vm)
    return [_rest_of(host, own[host.name]) if host.name in own else host for host in hosts]


def _rest_of(host: HostSpec, vms: Sequence[VmSpec]) -> HostSpec:
    from fusion.policy.snapshot import most_mhz  # most studies start without that module

    cpu_mhz = sum(max(expected_mhz(vm), vm.cpu.reservation_mhz) for vm in vms)
    memory_bytes = sum(vm.counted_bytes for vm in vms)
    reserved_bytes = sum(vm.reserved_bytes for vm in vms)
    return _RestOfHost(
        **{field.name: getattr(host, field.name) for field in fields(HostSpec)},
        left_cpu_mhz=max(host.vm_cpu_mhz - cpu_mhz, 0.0),
        left_vcpus=max(host.most_vcpus - sum(vm.vcpus for vm in vms), 0.0),
        left_memory_bytes=max(host.vm_memory_bytes - memory_bytes, 0),
        left_restart_bytes=max(host.restart_memory_bytes - memory_bytes, 0),
        left_frames_bytes=max(host.vm_frames_bytes - reserved_bytes, 0),
        taken=(memory_bytes, cpu_mhz, sum(map(most_mhz, vms)), sum(map(expected_mhz, vms))),
    )


def own_vms_of(hosts: Sequence[HostSpec]) -> OwnVms | None:
    """Return what ``less_own_vms`` has taken off ``hosts``; None if nothing."""
    if not any(isinstance(host, _RestOfHost) for host in hosts):
        return None
    from fusion.policy.snapshot import OwnVms

    nothing = (0.0,) * len(OwnVms._fields)
    rows = [host.taken if isinstance(host, _RestOfHost) else nothing for host in hosts]
    return OwnVms(*np.array(rows, dtype=np.float64).T)


def workloads_only(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` with smaller hosts, whose own VMs are off and keep their volumes."""
    own = [vm.spec for vm in datacenter.vms if vm.start and vm.spec.belongs_to_host]
    if not own:
        return datacenter
    vms = (replace(vm, start=False) if vm.spec.belongs_to_host else vm for vm in datacenter.vms)
    stopped = {vm.spec.name for vm in datacenter.vms if vm.spec.belongs_to_host and not vm.start}
    vrm_vms = tuple(vm for vm in datacenter.manager.vms if vm not in stopped)
    smaller = datacenter.with_hosts(less_own_vms(datacenter.hosts, own))
    off = {
        name: replace(pool, controllers=tuple(it for it in pool.controllers if it[1] in stopped))
        for name, pool in datacenter.pools.items()
    }
    smaller = smaller.with_pools(off)  # the others count as part of their hosts
    return replace(smaller, vms=tuple(vms), manager=replace(datacenter.manager, vms=vrm_vms))


def with_own_vms(workloads: Datacenter, whole: Datacenter) -> Datacenter:
    """Undo ``workloads_only(whole)`` in a datacenter that may have other workloads by now."""
    own = {vm.spec.name: vm for vm in whole.vms if vm.spec.belongs_to_host}
    if not own:
        return workloads
    vms = tuple(own.get(vm.spec.name, vm) for vm in workloads.vms)
    workloads = workloads.with_pools(whole.pools)
    return replace(workloads.with_hosts(whole.hosts), vms=vms, manager=whole.manager)
