"""VMs that the hosts of a cluster could have in addition, placed as the VRM would place them."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace
from functools import cache, partial

import numpy as np

from fusion.arrays import Bools, Floats, Ints, filled, some
from fusion.policy.costs import balance_cost, memory_share
from fusion.policy.launch import Launch
from fusion.policy.no_host import why_none
from fusion.policy.placement import PlacementPolicy
from fusion.policy.snapshot import HostsSnapshot, PlacementRequest, possible
from fusion.spec import ClusterSpec, Placement
from fusion.studies.capacity.bisection import last
from fusion.studies.capacity.limits import NO_LIMITS, HostLimits
from fusion.studies.capacity.restarts import Restarts
from fusion.studies.capacity.survival import fullest_first, replaced
from fusion.studies.capacity.table import Table, Vm, table
from fusion.studies.capacity.units import NOWHERE, Units


@dataclass(frozen=True, slots=True)
class More:
    """Number of VMs that fit in addition, and the reason why no further one does.

    ``known`` has the units of all VMs, and ``host`` ``[N]`` their hosts. The last ones are new,
    in the order of their starts, with ``parts`` units for each VM.
    """

    count: int
    why: str
    known: Table
    host: Ints
    parts: int = 1

    def after_a_failure(self, most: int) -> int:
        """Return how many of them, up to ``most``, leave room for the VMs of any one lost host."""
        before = len(self.host) - self.count * self.parts

        @cache
        def with_more(count: int) -> tuple[Ints, Floats]:
            host = self.host[: before + count * self.parts]
            return host, self.known.room - self.known.units.held(host)

        def survives(lost: int, count: int) -> bool:
            return replaced(self.known.units, *with_more(count), lost) is not None

        count = min(most, self._most_together())
        for lost in fullest_first(self.host):
            if not survives(lost, count):
                count = last(partial(survives, lost), count - 1)
        return self._most_restarted(count)

    def _most_restarted(self, most: int) -> int:
        """Return with how many of them, up to ``most``, HA restarts the VMs of any one host."""

        @cache
        def restarts(count: int) -> Restarts:
            present = np.arange(len(self.host) - (self.count - count) * self.parts)
            return Restarts(self.known.only(present), self.host[present])

        def succeed(lost: int, count: int) -> bool:
            return restarts(count).succeed_without([lost])

        # With fewer VMs, HA may choose worse, so the answer has to pass for all hosts again.
        hosts = fullest_first(self.host)
        while most:
            fatal = next((lost for lost in hosts if not succeed(lost, most)), None)
            if fatal is None:
                break
            most = last(partial(succeed, fatal), most - 1)
        return most

    def _most_together(self) -> int:
        """Return for how many the other hosts have enough together, whichever fails."""
        if self.parts > 1 or not self.count:
            return self.count
        units = self.known.units
        room = self.known.room[units.masks.any(axis=0)]
        need = units.needs[-1]
        held = units.needs[: -self.count][self.host[: -self.count] != NOWHERE].sum(axis=0)
        left = room.sum(axis=0) - room.max(axis=0) - held
        wanted = need > 0
        return max(int((left[wanted] / need[wanted]).min(initial=self.count)), 0)


class Additions:
    """VMs that a cluster could have beside those of the launch, for ``examples`` of their sizes."""

    def __init__(
        self,
        cluster: ClusterSpec,
        vms: Sequence[Vm],
        examples: Sequence[Vm],
        launch: Launch,
        policy: PlacementPolicy,
        *,
        limits: HostLimits = NO_LIMITS,
    ) -> None:
        self._cluster, self._vms, self._launch, self._policy = cluster, vms, launch, policy
        self._limits = limits
        self._table = table([*vms, *examples], launch.empty, cluster, limits, policy)
        self._host = places_of(self._table, launch.row_of, launch.standbys.row_of)
        self._unit = [
            next(place for place, member in enumerate(self._table.members) if member.vms[0] is each)
            for each in examples
        ]
        self._host[self._unit] = NOWHERE  # they have the names of VMs that run
        self._left = self._table.room - self._table.units.held(self._host)
        self._examples = examples

    def like(self, example: Vm) -> More:
        """Return the VMs like one of the examples that the hosts can have in addition."""
        number = next(place for place, each in enumerate(self._examples) if each is example)
        unit = self._unit[number]
        if example.protected:
            return self._protected(example, unit)
        hosts, rows = self._launch.hosts, self._table.rows
        count = _places_left(self._table.units, unit, self._left)
        filled_up = hosts.working_copy()
        for row, times in zip(rows.tolist(), count.tolist(), strict=True):
            filled_up.commit(row, example.request, times)
        added = _in_order(example.request, rows, count, hosts, self._cluster.placement)
        placed = np.flatnonzero(self._host != NOWHERE)
        return More(
            count=len(added),
            why=self._why(example.request, filled_up, self._short(unit, count)),
            known=self._table.only(np.concatenate([placed, filled(len(added), unit)])),
            host=np.concatenate([self._host[placed], added]),
        )

    def by_host(self, more: More) -> Counter[str]:
        """Return the number of new units on each host."""
        rows = self._table.rows[more.host[len(more.host) - more.count * more.parts :]]
        return Counter(self._launch.hosts.names[row] for row in rows.tolist())

    def _short(self, unit: int, count: Ints) -> Bools:
        """Return the resources ``[H, Q]`` that are short for a further unit like ``unit``, given
        the number ``[H]`` that hosts have in addition.
        """
        need = self._table.units.needs[unit]
        lacking: Bools = (self._left - count[:, None] * need < need) & (need > 0)
        return lacking

    def _why(
        self, request: PlacementRequest, hosts: HostsSnapshot, short: Bools | None = None
    ) -> str:
        """Return the reason why no host can take a VM, given what is ``short`` on each."""
        roomy = possible(request, hosts)
        if not some(roomy):
            return why_none(request, hosts)
        names = set[str]()
        if short is not None:
            columns = np.flatnonzero(short[roomy[self._table.rows]].any(axis=0)).tolist()
            names = {self._table.resources[column] for column in columns}
        return self._limits.why_full(names, int(roomy.sum()))

    def _protected(self, example: Vm, unit: int) -> More:
        """Return protected VMs that fit with their standbys."""
        hosts, standbys = self._launch.hosts.working_copy(), self._launch.standbys.copy()
        place_of = {row: place for place, row in enumerate(self._table.rows.tolist())}
        limited = {"processors", *self._limits.resources}  # the policy observes the others
        own = np.array([name in limited for name in self._table.resources])
        left, need = self._left.copy(), np.where(own, self._table.units.needs[unit], 0.0)
        row_of, copies = dict(self._launch.row_of), list[Vm]()
        while True:
            allowed = np.zeros(len(hosts.names), dtype=np.bool_)
            allowed[self._table.rows] = (left >= need)[:, own].all(axis=1)
            if example.request.allowed is not None:
                allowed &= example.request.allowed
            name = f"{example.request.vm} {len(copies) + 1}"
            request = replace(example.request, vm=name, allowed=allowed)
            decision = self._policy.place(request, hosts)
            if decision.host is None:
                why = self._why(example.request, hosts)
                break
            row = hosts.names.index(decision.host)
            hosts.commit(row, request)
            if not standbys.add(request, row, hosts, self._policy):
                why = f"no standby: {standbys.why_none[name]}"
                break
            row_of[name] = row
            left[[place_of[row], place_of[standbys.row_of[name]]]] -= need
            copies.append(replace(example, request=replace(example.request, vm=name)))
        known = table(
            [*self._vms, *copies], self._launch.empty, self._cluster, self._limits, self._policy
        )
        number = {copy.request.vm: place + 1 for place, copy in enumerate(copies)}
        order = np.argsort(
            [number.get(each.vms[0].request.vm, 0) for each in known.members], kind="stable"
        )
        host = places_of(known, row_of, standbys.row_of)[order]
        return More(len(copies), why, known.only(order), host, parts=2)


def _places_left(units: Units, unit: int, left: Floats) -> Ints:
    """Return how many more units like ``unit`` each host can have."""
    need = units.needs[unit]
    wanted, mask = need > 0, units.at_launch.masks[units.mask_of[unit]]
    count = np.floor(np.maximum(left[:, wanted], 0.0) / need[wanted]).min(axis=1)
    places: Ints = np.where(mask, count, 0).astype(np.int64)
    return places


def _in_order(
    request: PlacementRequest, rows: Ints, count: Ints, hosts: HostsSnapshot, placement: Placement
) -> Ints:
    """Return the hosts of equal VMs, as places in ``rows``, in the order in which the VRM fills
    them, given the number that each can take.
    """
    host = np.repeat(np.arange(len(rows)), count)
    before = np.arange(len(host)) - np.repeat(np.cumsum(count) - count, count)
    row = rows[host]
    if placement is Placement.PACK:
        before = np.zeros_like(before)
    memory = memory_share(
        hosts.memory_bytes[row],
        hosts.memory_committed_bytes[row] + before * request.memory_bytes,
        request.memory_bytes,
    )
    committed_mhz = hosts.cpu_committed_mhz[row] + before * request.cpu_mhz
    cost = balance_cost(
        memory, hosts.cpu_mhz[row], committed_mhz, hosts.cpu_demand_mhz[row], request.cpu_mhz
    )
    return host[np.argsort(-cost if placement is Placement.PACK else cost, kind="stable")]


def places_of(known: Table, of_vms: Mapping[str, int], of_standbys: Mapping[str, int]) -> Ints:
    """Return the host of each unit as its place in the table, given the rows of VMs' hosts."""
    place_of = {row: place for place, row in enumerate(known.rows.tolist())}
    rows = [
        (of_standbys if each.is_standby else of_vms).get(each.vms[0].request.vm)
        for each in known.members
    ]
    found = [NOWHERE if row is None else place_of[row] for row in rows]
    return np.array(found, dtype=np.int64)
