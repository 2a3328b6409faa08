"""The one answer of studies to the question whether hosts may fail.

``Losses`` plays a failure through as HA would handle it. The failure is *tolerated* if afterwards
every VM can run, no host is overfilled or short of CPU, and each pool has room for its data. VMs
without HA may need an operator, standbys may be missing, and a pool may stay degraded.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from itertools import combinations

from fusion.arrays import Floats
from fusion.policy.launch import OFF, Launch
from fusion.policy.placement import PlacementPolicy
from fusion.spec import Datacenter
from fusion.studies.capacity.pools import pools_of
from fusion.studies.loss_results import Lack, Loss
from fusion.studies.losses import Losses

_RANK = {lack: rank for rank, lack in enumerate(Lack)}


@dataclass(frozen=True, slots=True)
class Obstacle:
    """Reason why the failure of ``hosts`` is not tolerated: so many ``vms`` have this ``lack``.

    ``part`` is the pool that is in trouble, or the host that is overfilled or short of CPU.
    ``clause`` describes a lack of space.
    """

    lack: Lack
    hosts: tuple[str, ...]
    vms: int = 0
    part: str = ""
    clause: str = ""


class Tolerance:
    """Judges failures of a datacenter right after its ``launch``.

    Data may fill a share ``storage`` of each pool. If failures count ``only_with_ha``, a VM without
    HA is no obstacle even if an operator couldn't start it either.
    """

    def __init__(
        self,
        datacenter: Datacenter,
        launch: Launch,
        policies: Mapping[str, PlacementPolicy],
        demand_mhz: Mapping[str, Floats],
        storage: float = 1.0,
        *,
        only_with_ha: bool = False,
    ) -> None:
        self._only_with_ha = only_with_ha
        self.losses = Losses(datacenter, launch, policies, demand_mhz)
        self._hosts = datacenter.hosts
        self._cluster_of = {vm.spec.name: vm.spec.cluster for vm in datacenter.vms}
        self._rows_on = [row for row, state in enumerate(launch.hosts.state) if state != OFF]
        self._pools = pools_of(datacenter, storage)

    def obstacles(self, loss: Loss) -> list[Obstacle]:
        """Return all reasons why ``loss`` is not tolerated, the gravest first."""
        found = [*self._of_vms(loss), *self._of_hosts(loss), *self._of_pools(loss)]
        return sorted(found, key=_gravity)

    def tolerates(self, cluster: str, count: int) -> bool:
        """Return whether any ``count`` hosts of a cluster may fail at once."""
        failures = combinations(self._rows_of(cluster), count)
        return not any(self._of_failures([rows]) for rows in failures)

    def of_hosts(self, cluster: str, lacks: Collection[Lack] = tuple(Lack)) -> Obstacle | None:
        """Return the gravest of ``lacks`` after the failure of any one host of a cluster, if any.

        Its ``vms`` are added up over all failures that cause the same lack.
        """
        failures = ([row] for row in self._rows_of(cluster))
        found = [each for each in self._of_failures(failures) if each.lack in lacks]
        if not found:
            return None
        worst = min(found, key=_gravity)
        return replace(worst, vms=sum(each.vms for each in found if each.lack is worst.lack))

    def of_racks(self, cluster: str) -> dict[str, Obstacle | None]:
        """Return for each rack of a cluster why it must not fail; empty if there is only one.

        The hosts of other clusters fail with the rack too, and may be members of the same pools.
        """
        racks = dict.fromkeys(self._hosts[row].rack for row in self._rows_of(cluster))
        if len(racks) < 2:
            return {}
        found = {}
        for rack in racks:
            loss = self.losses.of("", (it for it in self._rows_on if self._hosts[it].rack == rack))
            found[rack] = min(self._in_cluster(loss, cluster), key=_gravity, default=None)
        return found

    def _in_cluster(self, loss: Loss, cluster: str) -> Iterator[Obstacle]:
        """Yield the obstacles that concern the VMs, hosts or pools of one cluster."""
        own = replace(
            loss,
            clusters=tuple(each for each in loss.clusters if each.cluster == cluster),
            lacks={vm: it for vm, it in loss.lacks.items() if self._cluster_of[vm] == cluster},
        )
        yield from self._of_vms(own)
        yield from self._of_hosts(own)
        hosts = {self._hosts[row].name for row in self._rows_of(cluster)}
        own_pools = {pool.name for pool in self._pools if not hosts.isdisjoint(pool.spec.hosts)}
        has_blocked_vms = Lack.POOL in own.lacks.values()
        for obstacle in self._of_pools(loss):
            if obstacle.part in own_pools or (has_blocked_vms and obstacle.vms):
                yield obstacle

    def _rows_of(self, cluster: str) -> list[int]:
        return [row for row in self._rows_on if self._hosts[row].cluster == cluster]

    def _of_failures(self, failures: Iterable[Iterable[int]]) -> list[Obstacle]:
        return [each for rows in failures for each in self.obstacles(self.losses.of("", rows))]

    def _of_vms(self, loss: Loss) -> Iterator[Obstacle]:
        excused = self.losses.without_ha(loss.lacks) if self._only_with_ha else {}
        lacks = [lack for vm, lack in loss.lacks.items() if vm not in excused]
        for lack in dict.fromkeys(lacks):
            if lack is not Lack.POOL:  # the pool itself has the better reason
                clause = self.losses.copies.shortage if lack is Lack.COPY else ""
                yield Obstacle(lack, loss.hosts, lacks.count(lack), clause=clause)

    def _of_hosts(self, loss: Loss) -> Iterator[Obstacle]:
        if loss.overfilled:
            yield Obstacle(Lack.MEMORY, loss.hosts, part=loss.overfilled[0])
        if short := next((cluster for cluster in loss.clusters if cluster.lacks_cpu), None):
            yield Obstacle(Lack.CPU, loss.hosts, part=short.busiest)

    def _of_pools(self, loss: Loss) -> Iterator[Obstacle]:
        blocked_vms = {effect.pool: effect.blocked_vms for effect in loss.pools}
        for pool in (pool for pool in self._pools if pool.name in blocked_vms):
            outcome = pool.without([host for host in loss.hosts if host in pool.spec.hosts])
            is_too_full = outcome.room_bytes > 0 and not pool.bears(outcome)
            if blocked_vms[pool.name] or is_too_full:
                clause = (
                    f"{pool.title} blocks VMs" if pool.bears(outcome) else pool.trouble(outcome)
                )
                yield Obstacle(Lack.POOL, loss.hosts, blocked_vms[pool.name], pool.name, clause)


def _gravity(obstacle: Obstacle) -> tuple[int, int]:
    """Return a key by which graver obstacles are smaller."""
    return _RANK[obstacle.lack], -obstacle.vms
