"""Choice of VMs and of their destinations by the policies, for a plan in the making."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from fusion.arrays import Bools, Floats, Ints, sums
from fusion.base.seeds import generator
from fusion.policy.balancing.destination import Balance, Pack
from fusion.policy.balancing.draft import Draft, Unit
from fusion.policy.balancing.headroom import DEMAND, MEMORY, RESERVATION, VARIANCE, VCPUS
from fusion.policy.balancing.packaged import Policies
from fusion.policy.balancing.policies import DestinationPolicy, HostLoads, VmLoads


class Choice:
    """Policies applied to a draft. ``limits`` ``[H]`` are the CPU loads above which hosts are
    overloaded.
    """

    def __init__(self, draft: Draft, policies: Policies) -> None:
        self._draft = draft
        self._selection = policies.selection
        self._destination: DestinationPolicy = policies.destination
        if draft.state.packs and isinstance(policies.destination, Balance):
            self._destination = Pack()
        self._random = generator(draft.state.seed, "balancing")
        self._present_mhz = draft.held[DEMAND].copy()
        self.limits = np.ones(len(draft.open))
        self.limits = policies.overload.limits(self._hosts())

    def leaving(self, units: Sequence[Unit]) -> list[Unit]:
        """Return ``units`` in the order in which they should leave their host."""
        ranks = self._selection.ranks(self._vms(units), self._hosts())
        return [units[place] for place in np.argsort(ranks, kind="stable").tolist()]

    def costs(self, units: Sequence[Unit], rows: Ints) -> Floats:
        """Return the cost ``[U, rows]`` of each host for each of ``units``."""
        return self._destination.costs(self._vms(units), self._hosts(), rows)

    def cheapest(self, unit: Unit, takers: Bools) -> int | None:
        """Return the cheapest of ``takers`` for ``unit``, or none if the policy refuses all."""
        rows = np.flatnonzero(takers)
        if not len(rows):
            return None
        costs = self.costs([unit], rows)[0]
        place = int(costs.argmin())
        return int(rows[place]) if costs[place] < np.inf else None

    def _hosts(self) -> HostLoads:
        draft, hosts = self._draft, self._draft.state.hosts
        held = draft.held
        variance = np.maximum(held[VARIANCE], 0.0)
        return HostLoads(
            cluster=draft.state.name,
            names=hosts.names,
            cores=hosts.cores,
            cpu_mhz=draft.capacity[DEMAND],
            memory_bytes=hosts.memory_bytes,
            demand_mhz=held[DEMAND].copy(),
            deviation_mhz=np.sqrt(variance),
            committed_bytes=held[MEMORY].copy(),
            committed_mhz=sums(draft.host, draft.state.vms.most_mhz, len(draft.open)),
            reserved_mhz=held[RESERVATION].copy(),
            vcpus=held[VCPUS].copy(),
            present_mhz=self._present_mhz,
            history=hosts.history,
            limits=self.limits,
        )

    def _vms(self, units: Sequence[Unit]) -> VmLoads:
        """Return the sums of each of ``units``, with the name of its first VM."""
        vms = self._draft.state.vms
        rows = np.array([vm for unit in units for vm in unit], dtype=np.int64)
        starts = np.arange(len(rows))
        if len(rows) > len(units):
            starts = np.cumsum([0, *(len(unit) for unit in units[:-1])])
        first = rows[starts]
        return VmLoads(
            names=tuple(map(vms.names.__getitem__, first.tolist())),
            host=self._draft.host[first],
            vcpus=np.maximum.reduceat(vms.vcpus[rows], starts),
            memory_bytes=np.add.reduceat(vms.memory_bytes[rows], starts),
            demand_mhz=np.add.reduceat(vms.demand_mhz[rows], starts),
            deviation_mhz=np.sqrt(np.add.reduceat(vms.deviation_mhz[rows] ** 2, starts)),
            most_mhz=np.add.reduceat(vms.most_mhz[rows], starts),
            reservation_mhz=np.add.reduceat(vms.reservation_mhz[rows], starts),
            duration_s=np.add.reduceat(vms.duration_s[rows], starts),
            history=np.add.reduceat(vms.history[:, rows], starts, axis=1),
            random=self._random,
        )
