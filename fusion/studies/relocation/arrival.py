"""Cluster in which VMs arrive, wave after wave."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Mapping, Sequence
from itertools import count

import numpy as np

from fusion.arrays import Bools, Ints
from fusion.policy.availability.quorum import spare_votes
from fusion.policy.launch import OFF, Launch
from fusion.policy.placement import PlacementPolicy
from fusion.spec import ClusterSpec, HostSpec
from fusion.studies.capacity.limits import NO_LIMITS, HostLimits
from fusion.studies.capacity.pools import SizedPool
from fusion.studies.capacity.survival import replaced
from fusion.studies.capacity.table import Vm, table
from fusion.studies.capacity.units import NOWHERE
from fusion.studies.filling import Filling, host_without_room
from fusion.studies.host_failure import after_failure
from fusion.studies.loss_results import Lack
from fusion.studies.management import tolerated_losses
from fusion.studies.more_vms import places_of
from fusion.studies.relocation.places import find_places, further_hosts, too_large
from fusion.studies.relocation.reasons import Reasons
from fusion.studies.relocation.result import Filled
from fusion.studies.tolerance import Obstacle

#: Wave of VMs that are there already.
THERE = -1

#: Limit of clusters that keep room for failovers.
ADMISSION = "admission control"


class Arrival:
    """VMs of a cluster: those that are there by ``launch``, and others that arrive in the wave that
    ``wave_of`` has by their names. HA needs one of the hosts ``managers``. The VMs ``local`` have
    local volumes.
    """

    def __init__(
        self,
        cluster: ClusterSpec,
        vms: Sequence[Vm],
        launch: Launch,
        wave_of: Mapping[str, int],
        *,
        limits: HostLimits,
        policy: PlacementPolicy | None,
        managers: frozenset[int] | None = None,
        local: frozenset[str] = frozenset(),
    ) -> None:
        hosts = launch.empty
        self.name, self._hosts = cluster.name, hosts
        self._known = table(vms, hosts, cluster, limits, policy)
        self._whole = self._known if limits == NO_LIMITS else table(vms, hosts, cluster)
        self._cluster, self._on = cluster, hosts.state[self._known.rows] != OFF
        self._managers, self._local = managers, local
        members = self._known.members
        self._wave: Ints = np.array(
            [max(wave_of.get(vm.request.vm, THERE) for vm in each.vms) for each in members],
            dtype=np.int64,
        )
        self._before = places_of(self._known, launch.row_of, launch.standbys.row_of)
        self._host, self._survives = find_places(self._known, self._before, self._wave)
        self._too_large = too_large(self._known.units, self._known.room, self._host)
        self._refuser = ""  # admission control or a pool, of some VMs
        #: Reasons of VMs that do not fit.
        self.why_none: dict[str, str] = {}
        if (self._host == NOWHERE).any():
            self.why_none = Reasons(self._known, self._host, hosts, limits).by_vm()

    @property
    def in_use(self) -> Bools:
        """Mask of its hosts that take VMs."""
        mask: Bools = self._hosts.in_use[self._known.rows]
        return mask

    @property
    def limit(self) -> str:
        """Resource of which VMs need the largest share, or else what refuses some of them."""
        return self._refuser or self._known.scarcest()

    @property
    def too_large(self) -> int:
        """Number of VMs that no host could have, even if it were empty."""
        members = [self._known.members[unit] for unit in np.flatnonzero(self._too_large).tolist()]
        return sum(len(each.vms) for each in members if not each.is_standby)

    def row_of(self) -> dict[str, int]:
        """Return the rows of the hosts of all VMs that have one."""
        return {
            vm.request.vm: int(self._known.rows[place])
            for member, place in zip(self._known.members, self._host.tolist(), strict=True)
            if place != NOWHERE and not member.is_standby
            for vm in member.vms
        }

    def leave_out(self, vms: Mapping[str, str], refuser: str = ADMISSION) -> None:
        """Take ``vms`` off their hosts, for reasons that concern the whole cluster."""
        for unit, member in enumerate(self._known.members):
            if any(vm.request.vm in vms for vm in member.vms):
                self._host[unit] = NOWHERE
        self.why_none |= vms
        if vms and self._refuser != ADMISSION:
            self._refuser = refuser

    def after(self, wave: int, obstacle: Obstacle | None, pools: Sequence[SizedPool]) -> Filled:
        """Return the cluster after a ``wave``, given its ``obstacle`` and the ``pools`` by then."""
        there = self._there(wave)
        filling = Filling(self._whole.only(there), self._host[there], self._hosts.names)
        members = [self._whole.members[unit] for unit in there.tolist()]
        obstacle = obstacle or self._beyond_limits(there)
        return Filled(
            cluster=self.name,
            vms=sum(len(each.vms) for each in members if not each.is_standby),
            cpu_load=filling.of_cluster(self.in_use, "processors").share,
            memory_load=filling.of_cluster(self.in_use, "memory").share,
            has_local_volumes=any(vm.request.vm in self._local for it in members for vm in it.vms),
            **after_failure(obstacle, filling, self.in_use, pools)._asdict(),
        )

    def keeps_limits(self, lost: Collection[str]) -> bool:
        """Return whether the VMs of the ``lost`` hosts fit elsewhere within the limits."""
        if self._known is self._whole:
            return True
        names, units = self._hosts.names, self._known.units
        gone = [place for place, row in enumerate(self._known.rows.tolist()) if names[row] in lost]
        left = self._known.room - units.held(self._host)
        return replaced(units, self._host, left, gone) is not None

    def _beyond_limits(self, there: Ints) -> Obstacle | None:
        """Return a host failure after which the units ``there`` exceed the planner's limits."""
        if self._known is self._whole:
            return None
        lost = host_without_room(self._known.only(there), self._host[there])
        if lost is None:
            return None
        return Obstacle(Lack.LIMITS, (self._hosts.names[self._known.rows[lost]],))

    def further_hosts(self, specs: Sequence[HostSpec], *, spare: bool) -> tuple[str, int | None]:
        """Return a usual host of the cluster, and how many more like it make all VMs fit, with a
        ``spare`` also if any one fails.
        """
        rows = self._known.rows[self.in_use].tolist()
        if not rows:
            return "", None
        kinds = [
            (specs[row].cores, specs[row].core_mhz, specs[row].memory_bytes >> 30) for row in rows
        ]
        usual = rows[kinds.index(Counter(kinds).most_common(1)[0][0])]
        like = int(np.flatnonzero(self._known.rows == usual)[0])
        if self._refuser == ADMISSION or (spare and not self._keeps_manager(1)):
            return specs[usual].name, None
        voters = next(more for more in count() if not spare or self._keeps_quorum(1, more))
        if self._survives or (not spare and (self._too_large | (self._host != NOWHERE)).all()):
            return specs[usual].name, voters
        more = further_hosts(self._known.units, self._known.room, self._before, like, spare=spare)
        return specs[usual].name, None if more is None else max(more, voters)

    def _keeps_quorum(self, losses: int, added: int = 0) -> bool:
        hosts, on = len(self._on) + added, int(self._on.sum()) + added
        return (
            self._cluster.quorum is None or spare_votes(self._cluster.quorum, hosts, on) >= losses
        )

    def _keeps_manager(self, losses: int) -> bool:
        return tolerated_losses(self._managers, self._known.rows) >= losses

    def _there(self, wave: int) -> Ints:
        return np.flatnonzero((self._wave <= wave) & (self._host != NOWHERE))
