"""Inputs of decisions on migrations: VMs and hosts as the VRM has recorded them."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import dataclass, field, replace

import numpy as np

from fusion.hosts.numa.room import placing_nodes
from fusion.hosts.states import HostState
from fusion.networks.card_functions import functions_needed, functions_of
from fusion.policy.placement import HOST_STATES, HostsSnapshot, Mask, PlacementRequest, most_mhz
from fusion.policy.rules import Tenancy, sentence
from fusion.policy.vcpu_limits import most_vcpus
from fusion.spec import ClusterSpec, HostSpec, VmSpec
from fusion.storage.local_volumes import choose_datastores, local_space, moved_to
from fusion.vms.guest.expected import expected_mhz
from fusion.vms.states import VmState


@dataclass(frozen=True, slots=True)
class VmFacts:
    """VM with its state; ``frozen`` is a clause with the reason if its host froze it, otherwise
    empty. ``rules`` are the places of its rules in the tenancy. Its local volumes go with it in a
    migration ``with_disks``. It ``shares_image`` as a linked clone, or with such clones.
    """

    number: int
    spec: VmSpec
    state: VmState
    frozen: str = ""
    rules: tuple[int, ...] = ()
    with_disks: bool = False
    shares_image: bool = False
    #: Hosts that have its replicated volumes, or a copy of them. It can migrate among these.
    replicas: frozenset[str] = frozenset()
    #: CPU baseline of the cluster that it leaves, if it moves to another one.
    former_baseline: str = ""
    #: CPU generation that its guest saw at power-on, if that is known.
    started_cpu: str = ""

    @property
    def changes_datastores(self) -> bool:
        """Whether it uses other local datastores after a migration."""
        return self.with_disks or bool(self.replicas)

    @property
    def request(self) -> PlacementRequest:
        """Its request for a place."""
        return replace(PlacementRequest.of(self.spec), rules=self.rules)


@dataclass(frozen=True, slots=True)
class HostFacts:
    """Host with its commitments: the capacity for its VMs, including those that migrate to it.

    It is ``withdrawn`` if an operator takes it out of use, on ``standby`` if power management has
    switched it off, and ``spare`` if it is kept free for failovers. ``missed`` are the arrays that
    it does not reach. ``rule`` is a clause about a "must" rule that the VM in question would break
    there.
    """

    spec: HostSpec
    state: HostState = HostState.NORMAL
    withdrawn: bool = False
    standby: bool = False
    missed: tuple[str, ...] = ()
    spare: bool = False
    rule: str = ""
    memory_committed_bytes: int = 0
    cpu_committed_mhz: float = 0.0
    cpu_expected_mhz: float = 0.0
    cpu_reserved_mhz: float = 0.0
    cpu_demand_mhz: float = 0.0
    functions_used: int = 0
    memory_reserved_bytes: int = 0
    vcpus: int = 0
    #: Free bytes of its local datastores; ``None`` for one that admits no volumes.
    local_free: Mapping[str, int | None] = field(default_factory=dict)

    def with_space(self, taken: Mapping[str, int], times: int = 1) -> HostFacts:
        """Return this host with less free local space; ``times=-1`` gives the space back."""
        left = {
            name: None if free is None else free - times * taken.get(name, 0)
            for name, free in self.local_free.items()
        }
        return replace(self, local_free=left)

    def spec_here(self, vm: VmSpec, cluster: ClusterSpec, planned: Sequence[str] = ()) -> VmSpec:
        """Return ``vm`` after a migration with its disks to this host."""
        datastores = choose_datastores(vm, cluster, self.spec.name, self.local_free, planned)
        return moved_to(vm, self.spec.name, datastores)

    def space_for(self, vm: VmSpec, cluster: ClusterSpec) -> Mapping[str, int]:
        """Return the space that a migration of ``vm`` reserves on its local datastores."""
        return local_space(self.spec_here(vm, cluster), cluster, filled=True)

    def with_vm(self, vm: VmSpec, demand_mhz: float, times: int = 1) -> HostFacts:
        """Return this host with the commitments for another VM; ``times=-1`` removes these."""
        return replace(
            self,
            memory_committed_bytes=self.memory_committed_bytes + times * vm.counted_bytes,
            memory_reserved_bytes=self.memory_reserved_bytes + times * vm.reserved_bytes,
            cpu_committed_mhz=self.cpu_committed_mhz + times * most_mhz(vm),
            cpu_expected_mhz=self.cpu_expected_mhz + times * expected_mhz(vm),
            cpu_reserved_mhz=self.cpu_reserved_mhz + times * vm.cpu.reservation_mhz,
            cpu_demand_mhz=self.cpu_demand_mhz + times * demand_mhz,
            functions_used=self.functions_used + times * functions_needed(vm),
            vcpus=self.vcpus + times * vm.vcpus,
        )

    @property
    def functions_free(self) -> int:
        return functions_of(self.spec) - self.functions_used

    @property
    def vcpus_free(self) -> float:
        """Number of vCPUs that its VMs may have in addition."""
        return self.spec.most_vcpus - self.vcpus

    @property
    def memory_free_bytes(self) -> int:
        return self.spec.vm_memory_bytes - self.memory_committed_bytes

    @property
    def cpu_unreserved_mhz(self) -> float:
        return self.spec.vm_cpu_mhz - self.cpu_reserved_mhz


def under_rules(
    vm: VmFacts, hosts: Sequence[HostFacts], tenancy: Tenancy | None
) -> Sequence[HostFacts]:
    """Return ``hosts`` with the "must" rule that ``vm`` would break on each of them.

    ``tenancy`` has a column for each of ``hosts``, and does not count ``vm``.
    """
    if tenancy is None or not vm.rules:
        return hosts
    forbidden = tenancy.forbidden(vm.rules).tolist()
    return [
        replace(host, rule=sentence(tenancy.broken(vm.rules, row)[0])) if forbidden[row] else host
        for row, host in enumerate(hosts)
    ]


def snapshot_of(
    hosts: Sequence[HostFacts], kept_back: Mask, tenancy: Tenancy | None = None
) -> HostsSnapshot:
    """Return the snapshot for placement policies, one row for each of ``hosts``."""
    specs = [host.spec for host in hosts]
    most = most_vcpus(specs)
    clusters = tuple(dict.fromkeys(spec.cluster for spec in specs))
    return HostsSnapshot(
        names=tuple(spec.name for spec in specs),
        clusters=clusters,
        cluster=np.array([clusters.index(spec.cluster) for spec in specs], dtype=np.int64),
        state=np.array([HOST_STATES.index(host.state) for host in hosts], dtype=np.int8),
        cores=np.array([spec.cpus for spec in specs], dtype=np.int64),
        memory_bytes=np.array([spec.vm_memory_bytes for spec in specs], dtype=np.int64),
        memory_committed_bytes=np.array(
            [host.memory_committed_bytes for host in hosts], dtype=np.int64
        ),
        cpu_mhz=np.array([spec.vm_cpu_mhz for spec in specs]),
        cpu_committed_mhz=np.array([host.cpu_committed_mhz for host in hosts]),
        cpu_reserved_mhz=np.array([host.cpu_reserved_mhz for host in hosts]),
        cpu_demand_mhz=np.array([host.cpu_demand_mhz for host in hosts]),
        kept_back=kept_back,
        cpu_expected_mhz=np.array(
            [max(host.cpu_expected_mhz, host.cpu_demand_mhz) for host in hosts]
        ),
        tenancy=tenancy,
        functions_free=np.array([host.functions_free for host in hosts], dtype=np.int64),
        memory_unreserved_bytes=np.array(
            [host.spec.vm_frames_bytes - host.memory_reserved_bytes for host in hosts],
            dtype=np.int64,
        ),
        vcpus_free=None if most is None else most - [host.vcpus for host in hosts],
        nodes=placing_nodes(spec.numa for spec in specs),
    )
