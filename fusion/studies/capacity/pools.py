"""Pools in answers about capacity: the data that they can have, and the failures that they bear.

The worst failures are tried on the model of a run, with a volume that the failed hosts hold.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Mapping, Sequence
from dataclasses import dataclass, replace
from math import ceil, inf
from typing import NamedTuple

from fusion.base.names import format_names
from fusion.policy.planned_copies import PlannedCopies
from fusion.policy.swap_room import swap_needs, volumes_at_launch, with_swap_files
from fusion.spec import Datacenter
from fusion.storage.copies import in_distinct_domains
from fusion.storage.datastores import DatastoreUse
from fusion.storage.pool_spec import (
    MONITORS,
    REBUILD_LIMIT,
    Absence,
    Departure,
    Disks,
    PoolKind,
    PoolSpec,
    PoolState,
    SavedCopies,
    default_monitors,
)
from fusion.storage.replication import Pool
from fusion.studies.capacity.bisection import first
from fusion.units import distinct_sizes

#: Beginning of the name of a pool among the resources that can limit an answer.
POOL = "pool "

#: Hosts up to which a pool is enlarged on trial.
_MOST_HOSTS = 10_000

_VOLUME = "volume"


class PoolAfterLoss(NamedTuple):
    """State of a pool without the hosts ``lost``: the data that its disks hold after all possible
    rebuilds, 0 if it blocks volumes, and whether it stays ``degraded``.
    """

    lost: tuple[str, ...]
    room_bytes: int
    degraded: bool


@dataclass(frozen=True, slots=True)
class SizedPool:
    """Pool with its data, which may have a share ``limit`` of the disks, and its hosts that are
    ``off``, of which an export may have some ``rebuilt`` on the others. ``spec`` may have other
    hosts than the ``present`` one of the file.
    """

    name: str
    spec: PoolSpec
    present: PoolSpec
    used_bytes: int
    limit: float = REBUILD_LIMIT
    off: tuple[str, ...] = ()
    rebuilt: tuple[str, ...] = ()

    @property
    def title(self) -> str:
        return POOL + self.name

    # --- with other hosts

    def on(self, domain_of: Mapping[str, str]) -> SizedPool:
        """Return the pool on other hosts with the same disks, which are all on.

        Monitors stay where they can. The racks count only where copies are kept in racks.
        """
        old, hosts = self.present, tuple(domain_of)
        racks = tuple(domain_of.values()) if old.racks else ()
        spec = replace(old, hosts=hosts, racks=racks, state=PoolState())
        count = MONITORS if old.monitors == default_monitors(old.domain_of) else len(old.monitors)
        kept = [host for host in old.monitors if host in domain_of]
        apart = in_distinct_domains([*kept, *hosts], spec.domain_of, count)
        monitors = tuple(dict.fromkeys([*kept, *apart, *hosts]))[:count]
        return replace(self, spec=replace(spec, monitors=monitors), off=())

    def only(self, hosts: Iterable[str]) -> SizedPool:
        """Return the pool on those of ``hosts`` that it has."""
        domain_of = self.spec.domain_of
        return self.on({host: domain_of[host] for host in hosts if host in domain_of})

    def joined_by(self, hosts: Iterable[str]) -> SizedPool:
        """Return the pool with further ``hosts``, each in the rack that has fewest by then."""
        domain_of, sizes = self.spec.domain_of, Counter(dict.fromkeys(self.present.racks, 0))
        sizes.update(self.spec.racks)
        for host in hosts:
            domain_of[host] = rack = min(sizes, key=sizes.__getitem__, default="")
            sizes[rack] += 1
        return replace(self.on(domain_of), off=self.off)

    def further_hosts(self, losses: int) -> int | None:
        """Return how many more hosts make it ``suffice``; None if no number does."""
        spec = self.spec
        by_space = ceil(self.used_bytes * spec.copies / (spec.disk_bytes * self.limit))
        most = by_space + (losses + len(self.off) + 2) * (spec.least_domains + MONITORS)
        return first(
            lambda more: self.joined_by(f"new {n}" for n in range(more)).suffices(losses),
            0,
            min(most, _MOST_HOSTS),
        )

    # --- failures

    def without(self, lost: Sequence[str]) -> PoolAfterLoss:
        """Return its state after the failure of the hosts ``lost``."""
        spec, out = self.spec, [host for host in self.off if host in self.rebuilt]
        holders = spec.hosts
        if len(set(spec.domain_of.values())) < self._least_domains:
            return PoolAfterLoss(tuple(lost), 0, True)
        if not spec.striped:
            hosts = [host for host in (*lost, *self.off, *spec.hosts) if host not in out]
            holders = in_distinct_domains(hosts, spec.domain_of, spec.least_domains)
        absences = tuple(Absence(host, Departure.ANNOUNCED, out=True) for host in out)
        # Without data, no rebuild stops for space, so the members tell what room there is for it.
        pool = Pool(spec, 0, PoolState(0.0, absences, (SavedCopies((_VOLUME,), "", holders),)))
        pool.leave([*lost, *self.off], Departure.ANNOUNCED)
        if not pool.condition.served:
            return PoolAfterLoss(tuple(lost), 0, True)
        pool.advance(inf)
        return PoolAfterLoss(tuple(lost), spec.room_bytes(pool.members), bool(pool.missing))

    def worst(self, losses: int = 0, among: Collection[str] | None = None) -> PoolAfterLoss:
        """Return its state after the worst failure of so many hosts, if wanted ``among`` some."""
        spec, domain_of = self.spec, self.spec.domain_of
        sizes = Counter(domain_of.values())
        hosts = [it for it in spec.hosts if it not in self.off and (among is None or it in among)]
        hosts.sort(key=lambda host: (sizes[domain_of[host]], domain_of[host]))
        hit = {domain_of[host] for host in self.off if host not in self.rebuilt}
        intact = (host for host in hosts if domain_of[host] not in hit)
        orders = (
            hosts,  # small racks limit the space
            [host for host in hosts if sizes[domain_of[host]] > losses],  # rebuilt in their rack
            [host for host in hosts if host in spec.monitors],
            in_distinct_domains(intact, domain_of, losses),  # most copies
        )
        tried = dict.fromkeys(tuple(dict.fromkeys([*each, *hosts]))[:losses] for each in orders)
        found = [self.without(lost) for lost in tried]
        least = min(found, key=lambda each: each.room_bytes)
        return least._replace(degraded=any(each.degraded for each in found))

    def free_bytes(self, outcome: PoolAfterLoss) -> int:
        """Return the space for further data; below 0 if there is too much."""
        return int(outcome.room_bytes * self.limit) - self.used_bytes

    def filling(self, outcome: PoolAfterLoss) -> float:
        """Return the share of the disks that its data needs; infinite if it blocks volumes."""
        return self.used_bytes / outcome.room_bytes if outcome.room_bytes else inf

    def bears(self, outcome: PoolAfterLoss) -> bool:
        """Return whether the pool serves all volumes after ``outcome``, and its data fits."""
        return outcome.room_bytes > 0 and self.free_bytes(outcome) >= 0

    def suffices(self, losses: int) -> bool:
        """Return whether the pool tolerates the loss of so many hosts.

        If the pool of the file can rebuild after one loss, this one must be able to as well.
        """
        if self.used_bytes > self.spec.capacity_bytes or not self.bears(self.worst(losses)):
            return False
        degraded = losses > 0 and self.worst(1).degraded
        return not degraded or replace(self, spec=self.present).worst(1).degraded

    def trouble(self, outcome: PoolAfterLoss) -> str:
        """Return a clause on what the pool lacks after ``outcome``; empty if it becomes healthy."""
        domain = "rack" if self.present.racks else "host"
        if len(set(self.spec.domain_of.values())) < self._least_domains:
            votes = "" if self._least_domains == self.spec.copies else " and votes"
            return (
                f"{self.title} doesn't have the {self._least_domains} {domain}s needed for its "
                f"copies{votes}"
            )
        off = f", with {format_names(self.off, 3)} already missing" if self.off else ""
        if not outcome.room_bytes:
            return f"{self.title} blocks VMs because it has too few copies or no quorum{off}"
        if not self.bears(outcome):
            used, most = distinct_sizes(self.used_bytes, int(outcome.room_bytes * self.limit))
            lack = "doesn't have room to rebuild" if outcome.lost else "is too full"
            share = f"{100 * self.limit:g} % of its disk space"
            return f"{self.title} {lack}: it has {used} of data, but {share} holds only {most}{off}"
        if outcome.degraded:
            return f"{self.title} stays degraded, with no spare {domain} to rebuild on{off}"
        return ""

    @property
    def _least_domains(self) -> int:
        """A vSAN that shrinks to two hosts gets no witness by that."""
        if len(self.spec.hosts) < len(self.present.hosts):
            return self.present.least_domains
        return max(self.spec.least_domains, self.present.least_domains)


def sized_pools(
    specs: Mapping[str, PoolSpec],
    uses: Iterable[DatastoreUse],
    off: Collection[str],
    storage: float = 1.0,
) -> list[SizedPool]:
    """Return the pools among ``specs``, which a planner may limit to a share ``storage``."""
    used, limit = {each.name: each.allocated_bytes for each in uses}, min(storage, REBUILD_LIMIT)
    return [
        _at_launch(SizedPool(name, spec, spec, used[name], limit), off)
        for name, spec in specs.items()
        if spec.kind is not PoolKind.LOCAL
    ]


def _at_launch(pool: SizedPool, off: Collection[str]) -> SizedPool:
    """Return the pool with its hosts that are ``off``, and with the saved state of an export."""
    spec, absences = pool.spec, pool.spec.state.absences
    if removed := {each.host for each in absences if each.removed}:
        spec = pool.only(host for host in spec.hosts if host not in removed).spec
    empty = {each.host for each in absences if each.disks is not Disks.INTACT}
    return replace(
        pool,
        spec=spec,
        present=spec,
        off=tuple(host for host in spec.hosts if host in off or host in empty),
        rebuilt=tuple(each.host for each in absences if each.out),
    )


def pools_of(datacenter: Datacenter, storage: float = 1.0) -> list[SizedPool]:
    """Return the pools of a datacenter at its launch."""
    specs = datacenter.pools
    if all(spec.kind is PoolKind.LOCAL for spec in specs.values()):
        return []
    up = {host.name for host in datacenter.hosts if host.start and not host.maintenance}
    off = {host for spec in specs.values() for host in spec.hosts} - up
    return sized_pools(specs, datastores(datacenter), off, storage)


def datastores(datacenter: Datacenter) -> tuple[DatastoreUse, ...]:
    """Return the use of all datastores by volumes, swap files and copies, the fullest first."""
    needs = swap_needs(((1, vm.spec) for vm in datacenter.vms if vm.at_launch), datacenter.clusters)
    without_copies = with_swap_files(volumes_at_launch(datacenter), needs)
    uses = PlannedCopies(datacenter).added_to(without_copies)
    return tuple(sorted(uses, key=lambda use: -max(use.overcommit, use.allocated)))
