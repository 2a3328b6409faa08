"""Cluster of a run by the rules of CloudSim, with its measures so far."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from fusion.arrays import Floats, Ints, sums
from fusion.base.repeatable import dot
from fusion.studies.decisions.cloudsim.sharing import MOVING, Tenants, share
from fusion.studies.decisions.consolidation import Move, Present, Vms, plan
from fusion.studies.decisions.curves import POINTS
from fusion.studies.decisions.overload import SAMPLES, Overload
from fusion.studies.decisions.targets import Hosts
from fusion.studies.estate import NO_HOST

#: Time between two plans.
STEP_S = 300.0

#: Instant of the launch, from which steps are counted.
LAUNCH_S = 0.1


class Cluster:
    """Hosts ``[H]`` and VMs ``[V]`` since the last instant at which anything changed.

    Totals are over the time until then. ``lacking_s`` is the time in which a host that was on gave
    its VMs less than they demanded.
    """

    def __init__(self, hosts: Hosts, vms: Vms, first: Ints, overload: Overload | None) -> None:
        count, number = len(hosts.kind), len(first)
        self._hosts, self._vms, self._overload = hosts, vms, overload
        self._curve = hosts.kind * POINTS
        self.host = first
        self.homeless = np.flatnonzero(first == NO_HOST)
        #: VMs on hosts, in the order in which they arrived there.
        self._line = np.flatnonzero(first != NO_HOST)
        self._moves = np.zeros((0, 2), dtype=np.int64)  # VMs that migrate, and their destinations
        self._arranged: tuple[Tenants, Floats] | None = None  # None after a change
        self._history = np.zeros((0, number))
        self._now_s = 0.0
        self.load = np.zeros(count)
        self.wanted_mhz, self.used_mhz = np.zeros(count), np.zeros(count)
        self._watts = np.zeros(count)
        self._demand_mhz, self._granted_mhz = np.zeros(number), np.zeros(number)
        self.migrations = 0
        self.joules, self.on_s, self.lacking_s = np.zeros(count), np.zeros(count), np.zeros(count)
        self.used_mhz_s = 0.0
        self.demand_mhz_s, self.granted_mhz_s = np.zeros(number), np.zeros(number)
        self.degraded_mhz_s = np.zeros(number)

    @property
    def offered_mhz_s(self) -> float:
        """Capacity of the hosts while they were on."""
        return float(dot(self.on_s, self._hosts.capacity_mhz))

    @property
    def ready_s(self) -> float:
        """Time for which vCPUs waited for a core."""
        unmet_mhz_s = self.demand_mhz_s - self.granted_mhz_s
        return float((unmet_mhz_s / self._vms.full_mhz * self._vms.vcpus).sum())

    def begin_step(self, at_s: float, loads: Floats) -> Sequence[Move]:
        """Advance to a step with the ``loads`` ``[V]``, plan, and return the migrations."""
        self._advance(at_s, loads)
        idle = self._line[loads[self._line] == 0]
        self.host[idle] = NO_HOST
        self._line = self._line[loads[self._line] > 0]
        self._arranged = None
        self._history = np.concatenate([loads[None], self._history[: SAMPLES - 1]])
        if self._overload is not None:
            present = Present(
                line=self._line,
                host=self.host,
                demand_mhz=self._demand_mhz,
                granted_mhz=self._granted_mhz,
                history=self._history[: self._overload.samples],
            )
            moves = plan(self._hosts, self._vms, self._overload, present)
            self._moves = np.array(moves, dtype=np.int64).reshape(-1, 2)
            self.migrations += len(moves)
            self._share()  # with the migrations
            return moves
        return ()

    def end_moves(self, at_s: float, loads: Floats, ended: Sequence[Move]) -> None:
        """Advance to the instant at which these migrations have ended."""
        self._advance(at_s, loads)
        arrived: dict[int, int] = {}
        for vm, host in ended:
            arrived.pop(vm, None)
            arrived[vm] = host
        rows = np.fromiter(arrived, np.int64, len(arrived))
        self.host[rows] = list(arrived.values())
        left = np.ones(len(self.host), dtype=np.bool_)
        left[rows] = False
        self._line = np.concatenate([self._line[left[self._line]], rows])
        self._moves = self._moves[left[self._moves[:, 0]]]
        self._arranged = None
        self._share()

    def _advance(self, to_s: float, loads: Floats) -> None:
        """Let time pass until ``to_s``, when VMs have the ``loads``."""
        lasting_s = to_s - self._now_s
        on = self.load > 0
        self.on_s += on * lasting_s
        self.lacking_s += (on & (self.used_mhz < self.wanted_mhz)) * lasting_s
        self.used_mhz_s += float(self.used_mhz.sum()) * lasting_s
        self.demand_mhz_s += self._demand_mhz * lasting_s
        self.granted_mhz_s += self._granted_mhz * lasting_s
        moving = self._moves[:, 0]
        unmet_mhz = self._demand_mhz[moving] - self._granted_mhz[moving]
        lost_mhz = np.maximum(unmet_mhz, 0.0)
        self.degraded_mhz_s[moving] += lost_mhz * lasting_s
        self._demand_mhz = loads * self._vms.full_mhz
        self._demand_mhz *= self.host != NO_HOST
        before = self._watts
        self._share()
        self.joules += (before + (self._watts - before) / 2) * lasting_s * on
        self._now_s = to_s

    def _share(self) -> None:
        """Share out the processors for the present demand."""
        hosts = self._hosts
        if self._arranged is None:
            tenants = self._tenants()
            most_mhz = self._vms.vcpus[tenants.vm] * hosts.core_mhz[tenants.host]
            self._arranged = tenants, most_mhz
        tenants, most_mhz = self._arranged
        host, demand_mhz = tenants.host, self._demand_mhz[tenants.vm]
        granted_mhz, self.used_mhz = share(tenants, demand_mhz, most_mhz, hosts.capacity_mhz)
        self.wanted_mhz = sums(host, demand_mhz, len(hosts.kind))
        self._granted_mhz = np.zeros(len(self.host))
        self._granted_mhz[self._line] = granted_mhz[: len(self._line)]
        self.load = np.minimum(self.used_mhz / hosts.capacity_mhz, 1.0)
        self._watts = hosts.curves.watts(self.load, self._curve)

    def _tenants(self) -> Tenants:
        """Return the VMs on their hosts, and after them migrating ones at their destinations."""
        line, (migrating, to) = self._line, self._moves.T
        vm = np.concatenate([line, migrating])
        given = np.ones(len(self.host))
        given[migrating] = 1 - MOVING
        spent, given = np.ones(len(vm)), given[vm]
        spent[len(line) :] = given[len(line) :] = MOVING
        return Tenants(
            vm=vm,
            host=np.concatenate([self.host[line], to]),
            spent=spent,
            given=given,
            counted=given / spent,
            some_migrate=len(to) > 0,
        )
