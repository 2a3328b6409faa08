"""The conditions of ``migration_checks.check_destination`` for all hosts at once."""

from __future__ import annotations

from collections.abc import Hashable, Sequence

import numpy as np

from fusion.arrays import places
from fusion.networks.card_functions import functions_needed
from fusion.policy.migration_checks import has_disk_space, is_compatible
from fusion.policy.migration_facts import HostFacts, VmFacts
from fusion.policy.placement import ROUNDING_MHZ, Mask
from fusion.spec import ClusterSpec, HostSpec, VmSpec


class SuitableHosts:
    """Destinations among ``hosts`` for the VMs of ``source``, with a column for each amount."""

    def __init__(self, source: HostSpec, hosts: Sequence[HostFacts], cluster: ClusterSpec) -> None:
        self._source = source
        self._hosts = hosts
        self._cluster = cluster
        self._compatible: dict[Hashable, Mask] = {}
        self._cpus = np.array([host.spec.cpus for host in hosts])
        self._memory_bytes = np.maximum([host.memory_free_bytes for host in hosts], 0)
        self._unreserved_bytes = np.array(
            [host.spec.vm_frames_bytes - host.memory_reserved_bytes for host in hosts]
        )
        self._vcpus = np.maximum([host.vcpus_free + 1e-6 for host in hosts], 0.0)
        self._functions = np.maximum([host.functions_free for host in hosts], 0)
        self._unreserved_mhz = np.maximum([host.cpu_unreserved_mhz for host in hosts], 0.0)

    def of(self, vm: VmFacts, with_space: Sequence[HostFacts] = ()) -> Mask:
        """Return the hosts ``[H]`` that pass every check for ``vm``.

        ``with_space`` are the same hosts, if their free local space has changed since.
        """
        passing = self._compatible_with(vm) & self._with_room_for(vm.spec)
        if vm.changes_datastores:
            hosts = with_space or self._hosts
            for row in places(passing).tolist():
                passing[row] = has_disk_space(vm, hosts[row], self._cluster)
        return passing

    def preferred(self, vm: VmFacts, passing: Mask) -> list[Mask]:
        """Return ``passing`` after those of them that need no disks sent, if there are any."""
        if not (vm.with_disks and vm.replicas):
            return [passing]
        with_copy = passing & np.array([host.spec.name in vm.replicas for host in self._hosts])
        return [with_copy, passing] if with_copy.any() else [passing]

    def _compatible_with(self, vm: VmFacts) -> Mask:
        spec = vm.spec
        kind = spec.cluster, spec.arrays, spec.networks, spec.gpu, spec.gpu_shared, vm.started_cpu
        if kind not in self._compatible:
            found = [is_compatible(vm, self._source, host, self._cluster) for host in self._hosts]
            self._compatible[kind] = np.array(found, dtype=np.bool_)
        return self._compatible[kind]

    def _with_room_for(self, vm: VmSpec) -> Mask:
        has_room: Mask = (
            (self._cpus >= vm.vcpus)
            & (self._memory_bytes >= vm.counted_bytes)
            & (self._unreserved_bytes >= vm.reserved_bytes)
            & (self._vcpus >= vm.vcpus)
            & (self._functions >= functions_needed(vm))
            & (self._unreserved_mhz >= vm.cpu.reservation_mhz - ROUNDING_MHZ)
        )
        return has_room
