"""The new datacenter after each wave of a move, and the failures that it tolerates by then."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import replace
from functools import cache
from itertools import combinations
from math import comb

from fusion.policy.host_vms import with_own_vms
from fusion.policy.launch import place_launch
from fusion.policy.placement import PlacementPolicy
from fusion.spec import Datacenter
from fusion.studies.capacity.pools import SizedPool, pools_of
from fusion.studies.loss_results import Lack
from fusion.studies.relocation.arrival import Arrival
from fusion.studies.relocation.disks import Stored, with_data
from fusion.studies.relocation.joined import Site
from fusion.studies.relocation.result import Filled
from fusion.studies.tolerance import Obstacle, Tolerance

#: Hosts that are tried to fail at once, and combinations of them.
_MOST_TOLERATED, _MOST_LOSSES = 4, 200


class Stages:
    """Stages of the datacenter ``placed``, whose moved VMs have their hosts but not their data.

    ``wave_of`` and ``stored`` have the waves and the disks of these VMs, by their new names.
    ``whole`` is the datacenter before the move, with the VMs that belong to its hosts. Data may
    fill a share ``storage`` of each pool.
    """

    def __init__(
        self,
        placed: Site,
        whole: Datacenter,
        wave_of: Mapping[str, int],
        stored: Mapping[str, Stored],
        *,
        policies: Mapping[str, PlacementPolicy],
        storage: float,
    ) -> None:
        self._placed, self._whole = placed, whole
        self._wave_of, self._stored = wave_of, stored
        self._policies, self._storage = policies, storage
        self.last = max(wave_of.values(), default=0)
        self._tolerance = cache(self._tolerance_after)
        self._obstacle = cache(self._obstacle_after)
        self._pools = cache(self._pools_after)

    def datacenter(self, wave: int) -> Datacenter:
        """Return the datacenter with the VMs up to a ``wave``, and their data."""
        placed = self._placed.datacenter
        later = {vm for vm, number in self._wave_of.items() if number > wave}
        vms = tuple(vm for vm in placed.vms if vm.spec.name not in later)
        stored = (self._stored[vm] for vm in self._wave_of if vm not in later)
        return with_data(replace(placed, vms=vms), stored)

    def filled(self, arrival: Arrival, wave: int) -> Filled:
        """Return a cluster after a ``wave``. What it tolerates with all VMs, it does with fewer."""
        stage = min(wave, self.last)
        obstacle = self._obstacle(arrival.name, self.last) and self._obstacle(arrival.name, stage)
        return arrival.after(wave, obstacle, self._pools(stage))

    def tolerated_hosts(self, arrival: Arrival) -> int:
        """Return how many hosts may fail at once in the end, as far as that is quickly known."""
        hosts = [it.name for it in self._whole.hosts if it.cluster == arrival.name and it.start]
        tolerance = self._tolerance(self.last)

        def may_fail(count: int) -> bool:
            return (
                comb(len(hosts), count) <= _MOST_LOSSES
                and tolerance.tolerates(arrival.name, count)
                and all(map(arrival.keeps_limits, combinations(hosts, count)))
            )

        if not self.filled(arrival, self.last).survives:
            return 0
        count = 1
        while count < min(_MOST_TOLERATED, len(hosts) - 1) and may_fail(count + 1):
            count += 1
        return count

    def racks(self, arrival: Arrival) -> dict[str, Obstacle | None]:
        """Return why each rack of a cluster must not fail in the end; empty if it has only one."""
        found = self._tolerance(self.last).of_racks(arrival.name)
        for rack in (rack for rack, obstacle in found.items() if obstacle is None):
            hosts = tuple(host.name for host in self._whole.hosts if host.rack == rack)
            if not arrival.keeps_limits(hosts):
                found[rack] = Obstacle(Lack.LIMITS, hosts)
        return found

    @property
    def missing_copies(self) -> str:
        return self._tolerance(self.last).losses.copies.shortage

    def _tolerance_after(self, wave: int) -> Tolerance:
        datacenter = with_own_vms(self.datacenter(wave), self._whole)
        launch = place_launch(datacenter, self._policies)
        demand_mhz = self._placed.demand_mhz
        return Tolerance(datacenter, launch, self._policies, demand_mhz, self._storage)

    def _obstacle_after(self, cluster: str, wave: int) -> Obstacle | None:
        return self._tolerance(wave).of_hosts(cluster)

    def _pools_after(self, wave: int) -> list[SizedPool]:
        return pools_of(self.datacenter(wave), self._storage) if self._whole.pools else []
