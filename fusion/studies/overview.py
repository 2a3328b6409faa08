"""Overview of the clusters of an estate: what they have, and what their VMs take of it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from math import isfinite

import numpy as np

from fusion.arrays import Ints
from fusion.policy.availability.restart_plan import ha_restarts
from fusion.policy.placement import PlacementPolicy
from fusion.policy.snapshot import NORMAL
from fusion.spec import ClusterSpec
from fusion.studies.assumed_power import hosts_with_assumed_power
from fusion.studies.capacity.table import Table, Vm, table
from fusion.studies.capacity.units import NOWHERE
from fusion.studies.demands import demand_of
from fusion.studies.estate import NO_HOST, Estate
from fusion.studies.filling import Filling, Share
from fusion.studies.host_failure import after_failure
from fusion.studies.initial import InitialPlacement
from fusion.studies.launched import launched
from fusion.studies.loss_results import Lack
from fusion.studies.standbys import standby_places
from fusion.studies.tolerance import Obstacle


@dataclass(frozen=True, slots=True)
class ClusterOverview:
    """A cluster right after the launch. Its capacities are those of the ``hosts_in_use``.

    ``cpu_load`` is the share of the processors that VMs demand in their busiest half hour, or
    reserve, and ``memory_load`` that of the memory which they have. ``first`` is the resource that
    runs out first, and ``fullest_host`` the host that has least left. ``loss`` is what the others
    need for all VMs if the worst host fails; the cluster ``survives`` unless there is an
    ``obstacle``. ``pools`` has a clause for each of its pools that is in trouble then.
    """

    name: str
    hosts: int
    hosts_in_use: int
    vms: int
    without_host: int
    cores: int
    vcpus: int
    memory_bytes: int
    memory_allocated_bytes: int
    cpu_load: float
    memory_load: float
    first: Share
    fullest_host: Share
    survives: bool
    loss: Share
    assumed_loads: int
    hosts_without_power: int
    hosts_with_assumed_power: int
    pools: tuple[str, ...] = ()
    ha: bool = True
    #: VMs that HA would not restart, by their own setting or by that of the cluster.
    vms_without_ha: int = 0
    obstacle: Obstacle | None = None
    #: Share that VMs take of the memory that the cluster's rule allows them, at the launch and
    #: after the worst failure of a host. None if no memory is left.
    memory_share: float | None = 0.0
    memory_share_after_loss: float | None = 0.0

    @property
    def vcpus_per_core(self) -> float:
        """Number of vCPUs for each physical core."""
        return self.vcpus / self.cores if self.cores else 0.0


def overview(
    estate: Estate,
    until_s: float,
    obstacles: Mapping[str, Obstacle | None],
    policies: Mapping[str, PlacementPolicy] = {},
) -> list[ClusterOverview]:
    """Return the overview of each cluster, the fullest first.

    ``obstacles`` has the clusters that cannot tolerate a host failure. ``policies`` are custom
    policies by cluster, which replace the configured ones.
    """
    launch = _Launch(estate, until_s, policies)
    found = [
        _overview(launch, row, obstacles.get(cluster.name))
        for row, cluster in enumerate(estate.clusters)
    ]
    return sorted(found, key=lambda each: -each.first.share)


class _Launch:
    """Hosts and VMs of the launch, as ``fusion.studies.capacity`` takes them."""

    def __init__(
        self, estate: Estate, until_s: float, policies: Mapping[str, PlacementPolicy]
    ) -> None:
        self._policies = policies
        placement = InitialPlacement(estate, policies)
        self.estate, self._inputs = estate, placement.inputs
        state = launched(estate, placement)
        hosts, self.vm_host = self._inputs.hosts, state.vm_host
        #: All hosts without their VMs.
        self.empty = replace(
            hosts.empty,
            state=self._inputs.states(state),
            tenancy=hosts.nobody if hosts.rules else None,
        )
        self._standbys: Mapping[str, int] = {}
        if estate.has_protected:
            self._standbys = standby_places(estate, placement, state).row_of
        present = np.flatnonzero((estate.vm_starts_s <= 0) & (estate.vm_ends_s > 0))
        demand_mhz = demand_of(estate, present, until_s)
        self._demand_mhz = dict(zip(present.tolist(), demand_mhz, strict=True))
        self._members: list[Ints] = [
            present[estate.vm_cluster[present] == row] for row in range(len(estate.clusters))
        ]

    def members(self, cluster: int) -> Ints:
        """Return the rows of the VMs of a cluster."""
        return self._members[cluster]

    def placed(self, cluster: int) -> tuple[Table, Ints]:
        """Return the VMs of a cluster as units, and the host of each as its place in the table."""
        spec = self.estate.clusters[cluster]
        vms = {row: self._vm(row, spec) for row in self.members(cluster).tolist()}
        known = table(list(vms.values()), self.empty, spec, policy=self._policies.get(spec.name))
        place = {row: place for place, row in enumerate(known.rows.tolist())}
        host = {id(vm): place.get(int(self.vm_host[row]), NOWHERE) for row, vm in vms.items()}
        hosts = [
            place.get(self._standbys.get(each.vms[0].request.vm, NO_HOST), NOWHERE)
            if each.is_standby
            else host[id(each.vms[0])]
            for each in known.members
        ]
        return known, np.array(hosts, dtype=np.int64)

    def _vm(self, row: int, cluster: ClusterSpec) -> Vm:
        spec = self.estate.vm_groups[self.estate.vm_group[row]]
        vm = Vm.of(spec, cluster, row, self._inputs.request_of(row), self._demand_mhz[row])
        lacks_standby = vm.protected and vm.request.vm not in self._standbys
        return replace(vm, protected=False) if lacks_standby else vm


def _overview(launch: _Launch, cluster: int, obstacle: Obstacle | None) -> ClusterOverview:
    estate, members, sizes = launch.estate, launch.members(cluster), launch.estate.host_sizes
    known, host = launch.placed(cluster)
    in_use = launch.empty.in_use[known.rows]
    kind, group = estate.host_kind[known.rows], estate.vm_group[members]
    cores = np.array([each.cores for each in estate.host_kinds], dtype=np.int64)
    memory_bytes = int(sizes.memory_bytes[kind[in_use]].sum())
    allocated_bytes = int(estate.vm_sizes.memory_bytes[group].sum())
    if launch.empty.own_vms is not None:
        own_bytes = int(launch.empty.own_vms.memory_bytes[known.rows[in_use]].sum())
        memory_bytes += own_bytes
        allocated_bytes += own_bytes
    filling = Filling(known, host, launch.empty.names)
    spec = estate.clusters[cluster]
    without_host = int((launch.vm_host[members] == NO_HOST).sum())
    taking_vms = launch.empty.state[known.rows] == NORMAL
    if without_host and obstacle is None:
        # Only running VMs were tried, but the share is that of all.
        loss = filling.after_loss(taking_vms, None)
        obstacle = Obstacle(Lack.HOST, (loss.host,), without_host) if loss.share > 1 else None
    assumed = estate.vm_load_assumed
    lacks_ha = np.array([not ha_restarts(vm, spec) for vm in estate.vm_groups], dtype=np.bool_)
    return ClusterOverview(
        name=estate.clusters[cluster].name,
        hosts=len(known.rows),
        hosts_in_use=int(in_use.sum()),
        vms=len(members),
        without_host=without_host,
        cores=int(cores[kind[in_use]].sum()),
        vcpus=int(estate.vm_sizes.vcpus[group].sum()),
        memory_bytes=memory_bytes,
        memory_allocated_bytes=allocated_bytes,
        cpu_load=filling.of_cluster(in_use, "processors").share,
        memory_load=allocated_bytes / memory_bytes if memory_bytes else 0.0,
        first=filling.of_cluster(in_use),
        fullest_host=filling.of_hosts(in_use),
        **after_failure(obstacle, filling, taking_vms, estate.pools)._asdict(),
        assumed_loads=0 if assumed is None else int(assumed[members].sum()),
        hosts_without_power=int((~sizes.metered[kind]).sum()),
        hosts_with_assumed_power=hosts_with_assumed_power(estate, known.rows),
        ha=spec.ha,
        vms_without_ha=int(lacks_ha[group].sum()),
        memory_share=_finite(filling.of_cluster(in_use, "memory")),
        memory_share_after_loss=_finite(filling.after_loss(taking_vms, None, "memory")),
    )


def _finite(taken: Share) -> float | None:
    return taken.share if isfinite(taken.share) else None
