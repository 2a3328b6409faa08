"""Shares that the VMs of a cluster take of its resources, also after the loss of a host.

The input is a ``Table`` (``known``), which describes one cluster in arrays:

- A *unit* is placed as a whole: a VM, several VMs that a rule keeps on one host, or the standby of
  a fault-tolerant VM. There are N units.
- A host is given by its *index* among the H hosts of the cluster. ``known.rows`` maps that index to
  the row of the host in the whole datacenter.
- A *column* is one limit of a host. A resource can have several columns: "processors" has one for
  reservations, and one for the CPU demand in each period. Anti-affinity is a column too, in which
  each host has 1 and each VM of the rule needs 1.
- ``known.room`` is the capacity of each host in each column, before any unit is placed. It leaves
  out what the host's *own VMs* take. These belong to the host, and never move.

The argument ``host`` ``[N]`` is a placement: the index of the host of each unit, or ``NOWHERE``.
The argument ``hosts`` ``[H]`` is a mask that selects hosts.
"""

from __future__ import annotations

from dataclasses import dataclass

import numpy as np

from fusion.arrays import Bools, Floats, Ints
from fusion.policy.amounts import AMOUNTS
from fusion.studies.capacity.survival import fullest_first, replaced
from fusion.studies.capacity.table import Table
from fusion.studies.capacity.units import NOWHERE, Units, scales

#: Resources of which a share is reported. The columns of rules and standbys are left out: one VM
#: fills an anti-affinity column, however empty its host is.
_FILLING = frozenset(amount.resource for amount in AMOUNTS)

#: Number of hosts with most free room that are tried first for the units of a lost host.
_ROOMIEST = 24

#: Capacity that counts as none. A difference of sums can be a little above 0 where nothing is left.
_NO_CAPACITY = 1e-3


@dataclass(frozen=True, slots=True)
class Share:
    """Largest ``share`` that VMs take of any ``resource``, and the ``host`` that it is about."""

    resource: str = ""
    share: float = 0.0
    host: str = ""


class Filling:
    """Shares of its capacity that the VMs of a cluster take; each method returns the largest one.

    Own VMs count both as capacity and as load, so a share is one of the whole host. ``names`` are
    those of all hosts of the datacenter, by row.
    """

    def __init__(self, known: Table, host: Ints, names: tuple[str, ...]) -> None:
        columns = [index for index, name in enumerate(known.resources) if name in _FILLING]
        self._resources = [known.resources[column] for column in columns]
        #: Needs of all units together, by column.
        self._total_need = known.units.needs[:, columns].sum(axis=0)
        # The next three arrays have a row for each host, and an entry in it for each column.
        self._own_need = _need_of_own_vms(known, self._resources)
        self._used = known.units.held(host)[:, columns] + self._own_need
        self._capacity = known.room[:, columns] + self._own_need
        #: Names of the hosts of the cluster, by index.
        self.names = [names[row] for row in known.rows.tolist()]

    def of_cluster(self, hosts: Bools, resource: str = "") -> Share:
        """Return the share of all ``hosts`` together, if wanted of one ``resource`` alone."""
        need = self._only(resource, self._total_need + self._own_need[hosts].sum(axis=0))
        capacity = self._capacity[hosts].sum(axis=0)
        return self._largest(need[np.newaxis], capacity[np.newaxis], names=[""])

    def of_hosts(self, hosts: Bools) -> Share:
        """Return the share of the fullest of ``hosts``."""
        names = [name for name, chosen in zip(self.names, hosts.tolist(), strict=True) if chosen]
        return self._largest(self._used[hosts], self._capacity[hosts], names)

    def after_loss(self, hosts: Bools, lost: int | None, resource: str = "") -> Share:
        """Return the share that all VMs take of ``hosts`` without the host of index ``lost``.

        If ``lost`` is None, the loss that gives the largest share is taken. ``resource`` is as in
        ``of_cluster``.
        """
        candidates = np.flatnonzero(hosts) if lost is None else np.array([lost])
        capacity = self._capacity[hosts].sum(axis=0) - self._capacity[candidates]
        # Own VMs are lost with their host, so they need no room on the others.
        need = self._total_need + self._own_need[hosts].sum(axis=0) - self._own_need[candidates]
        names = [self.names[index] for index in candidates.tolist()]
        return self._largest(self._only(resource, need), capacity, names)

    def _only(self, resource: str, need: Floats) -> Floats:
        """Return ``need`` with zeros in the columns of other resources; all of it without one."""
        is_wanted = [not resource or name == resource for name in self._resources]
        return np.where(is_wanted, need, 0.0)

    def _largest(self, need: Floats, capacity: Floats, names: list[str]) -> Share:
        """Return the largest ratio of ``need`` to ``capacity``, which have a row for each name."""
        if not need.any():
            return Share()
        infinite = np.full(need.shape, np.inf)
        shares = np.divide(need, capacity, out=infinite, where=capacity > _NO_CAPACITY)
        shares = np.where(need > 0, shares, 0.0)
        row, column = divmod(int(shares.argmax()), shares.shape[1])
        return Share(
            resource=self._resources[column], share=float(shares[row, column]), host=names[row]
        )


def _need_of_own_vms(known: Table, resources: list[str]) -> Floats:
    """Return what the own VMs of each host take in the columns that have these ``resources``."""
    need = np.zeros((len(known.rows), len(resources)))
    own_vms = known.hosts.own_vms
    if own_vms is not None:
        need[:, resources.index("memory")] = own_vms.memory_bytes[known.rows]
        is_cpu_column = [name == "processors" for name in resources]
        need[:, is_cpu_column] = own_vms.cpu_mhz[known.rows, np.newaxis]
    return need


def host_without_room(known: Table, host: Ints) -> int | None:
    """Return the index of a host whose units no packing fits into the free room of the others."""
    units = known.units
    free = known.room - units.held(host)
    # Columns have different measures, so each is taken relative to the capacity of an average host.
    relative_free = free * scales(known.room)
    scarcest_free = relative_free.min(axis=1)
    roomiest = np.argsort(-scarcest_free, kind="stable")[:_ROOMIEST]
    for lost in fullest_first(host):
        if _fit_on_few(units, host, free, lost=lost, targets=roomiest):
            continue
        if replaced(units, host, left=free, lost=lost) is None:
            return lost
    return None


def _fit_on_few(units: Units, host: Ints, free: Floats, *, lost: int, targets: Ints) -> bool:
    """Return whether a quick search finds room on ``targets`` for the units of the host ``lost``.

    The search runs in a smaller cluster that has only ``targets`` and, as its last host, the lost
    one. It is skipped if that cluster would be no smaller.
    """
    few = np.append(targets[targets != lost], lost)
    if len(few) >= len(free):
        return False
    lost_among_few = len(few) - 1
    # The other units need no host here, since ``free`` accounts for them.
    host_among_few = np.where(host == lost, lost_among_few, NOWHERE)
    found = replaced(units.on(few), host_among_few, left=free[few], lost=lost_among_few)
    if found is None:
        return False
    # The search leaves out a standby that no target may take, although another host could.
    placed_units, _ = found
    return len(placed_units) == int(np.count_nonzero(host == lost))
