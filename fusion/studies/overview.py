"""Overview of the clusters of an estate: what they have, and what their VMs take of it."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace

import numpy as np

from fusion.arrays import Ints
from fusion.policy.availability.lost_votes import QUORUM
from fusion.policy.availability.quorum import spare_votes
from fusion.policy.availability.restart_plan import ha_restarts
from fusion.policy.launch import OFF
from fusion.policy.placement import PlacementPolicy
from fusion.policy.snapshot import NORMAL
from fusion.spec import ClusterSpec
from fusion.studies.assumed_power import hosts_with_assumed_power
from fusion.studies.capacity.table import Table, Vm, table
from fusion.studies.capacity.units import NOWHERE
from fusion.studies.demands import demand_of
from fusion.studies.estate import NO_HOST, Estate
from fusion.studies.filling import Filling, Share, fatal_host
from fusion.studies.initial import InitialPlacement
from fusion.studies.launched import launched
from fusion.studies.management import MANAGEMENT, tolerated_losses, vrm_hosts
from fusion.studies.pool_failures import AfterFailure, with_pools
from fusion.studies.standbys import standby_places


@dataclass(frozen=True, slots=True)
class ClusterOverview:
    """A cluster right after the launch. Its capacities are those of the ``hosts_in_use``.

    ``cpu_load`` is the share of the processors that VMs demand in their busiest half hour, or
    reserve, and ``memory_load`` that of the memory which they have. ``first`` is the resource that
    runs out first, and ``fullest_host`` the host that has least left. ``loss`` is what the others
    need for all VMs if the worst host fails; these fit there only if the cluster ``survives``.
    ``pools`` has a clause for each of its pools that does not become healthy again then.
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

    @property
    def vcpus_per_core(self) -> float:
        """Number of vCPUs for each physical core."""
        return self.vcpus / self.cores if self.cores else 0.0


def overview(
    estate: Estate, until_s: float, policies: Mapping[str, PlacementPolicy] = {}
) -> list[ClusterOverview]:
    """Return the overview of each cluster, the fullest first.

    ``policies`` are custom policies by cluster, which replace the configured ones.
    """
    launch = _Launch(estate, until_s, policies)
    found = [_overview(launch, cluster) for cluster in range(len(estate.clusters))]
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
        needed = estate.needed_vms
        rows = {name: row for row, name in enumerate(estate.vm_names if needed else ())}
        row_of = {vm: int(self.vm_host[rows[vm]]) for vm in needed if vm in rows}
        running = {vm: row for vm, row in row_of.items() if row != NO_HOST}
        self.vrm_hosts = vrm_hosts(needed, running, self._standbys, estate.own_vrm_rows)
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


def _overview(launch: _Launch, cluster: int) -> ClusterOverview:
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
    fatal = fatal_host(known, host)
    loss = filling.after_loss(launch.empty.state[known.rows] == NORMAL, fatal)
    on = launch.empty.state[known.rows] != OFF
    spec = estate.clusters[cluster]
    lacks_votes = on.sum() > 1 and spare_votes(spec.quorum, len(on), int(on.sum())) < 1
    lacks_manager = len(members) > 0 and tolerated_losses(launch.vrm_hosts, known.rows) < 1
    if lacks_votes:
        loss = replace(loss, resource=QUORUM)
    elif lacks_manager:
        names = [launch.empty.names[row] for row in launch.vrm_hosts or ()]
        loss = replace(loss, resource=MANAGEMENT, host=next(iter(names), loss.host))
    # Other hosts may be too full already.
    survives = fatal is None and loss.share <= 1 and not (lacks_votes or lacks_manager)
    own = {launch.empty.names[row] for row in known.rows.tolist()}
    assumed = estate.vm_load_assumed
    lacks_ha = np.array([not ha_restarts(vm, spec) for vm in estate.vm_groups], dtype=np.bool_)
    return ClusterOverview(
        name=estate.clusters[cluster].name,
        hosts=len(known.rows),
        hosts_in_use=int(in_use.sum()),
        vms=len(members),
        without_host=int((launch.vm_host[members] == NO_HOST).sum()),
        cores=int(cores[kind[in_use]].sum()),
        vcpus=int(estate.vm_sizes.vcpus[group].sum()),
        memory_bytes=memory_bytes,
        memory_allocated_bytes=allocated_bytes,
        cpu_load=filling.of_cluster(in_use, "processors").share,
        memory_load=allocated_bytes / memory_bytes if memory_bytes else 0.0,
        first=filling.of_cluster(in_use),
        fullest_host=filling.of_hosts(in_use),
        **with_pools(AfterFailure(loss, survives), estate.pools, own)._asdict(),
        assumed_loads=0 if assumed is None else int(assumed[members].sum()),
        hosts_without_power=int((~sizes.metered[kind]).sum()),
        hosts_with_assumed_power=hosts_with_assumed_power(estate, known.rows),
        ha=spec.ha,
        vms_without_ha=int(lacks_ha[group].sum()),
    )
