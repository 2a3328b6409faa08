"""NUMA nodes in the model of a fleet: where VMs run, where their memory is, and what that costs."""

from __future__ import annotations

import math
from collections.abc import Sequence
from itertools import compress
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints, places, some, sums
from fusion.fleet.domains import Domains
from fusion.fleet.hosted_vms import HostedVms
from fusion.hosts.compute.processors import Guest
from fusion.hosts.numa import placement
from fusion.hosts.numa.balance import next_move
from fusion.hosts.numa.limits import Wanted, node_limits
from fusion.hosts.numa.placement import Node
from fusion.hosts.numa.stalls import Spread, remote_share, stalls
from fusion.hosts.vm_table import VmTable
from fusion.settings.scheduler import thread_speed
from fusion.spec import HostSpec

#: Time between two decisions of a host on its nodes.
STEP_S = 10.0

#: Time after a change of loads in which hosts still move VMs between their nodes.
SETTLES_S = 6 * STEP_S

#: Changes of a guest's waiting time below this are left out, since each would share out processors
#: again.
LEAST_CHANGE = 0.002


class NumaUse(NamedTuple):
    """VMs on the nodes of the hosts of a fleet that have several, at one instant; it does not
    change.

    Columns of hosts ``[H]`` are in the order of ``host_row``, their rows in the fleet. Those of VMs
    ``[N]`` refer to them by ``host``. Hosts have up to J nodes.
    """

    host_row: Ints
    nodes: Ints
    node_mhz: Floats  # capacity of one node for VMs
    node_bytes: Ints  # memory that VMs may have on one node
    vm_number: Ints
    host: Ints
    spread: Spread  # [N, J]
    demand_mhz: Floats
    memory_bytes: Ints
    aware: Floats  # 1: the guest sees its nodes
    remote: Floats  # share of its accesses to memory that go to other nodes
    stalls: Floats  # time that it waits for memory, relative to that of its work

    def demand_at(self) -> Floats:
        """Return the demand for processors on each node ``[H, J]``."""
        return self._at(self.spread.vcpus * self.demand_mhz[:, None])

    def memory_at(self) -> Floats:
        """Return the memory of VMs on each node ``[H, J]``, in bytes."""
        return self._at(self.spread.memory * self.memory_bytes[:, None])

    def _at(self, parts: Floats) -> Floats:
        most = parts.shape[1]
        at = self.host[:, None] * most + np.arange(most)
        return sums(at.ravel(), parts.ravel(), len(self.nodes) * most).reshape(-1, most)


class FleetNuma:
    """Keeps the VMs of hosts with several NUMA nodes near their memory.

    Without such hosts it does nothing. VMs get nodes when they boot or arrive. Every ``STEP_S``
    each host may move the vCPUs of one VM, and waiting times follow the load.
    """

    def __init__(self, domains: Domains, hosts: Sequence[HostSpec]) -> None:
        self._domains = domains
        there = [row for row, host in enumerate(hosts) if host.numa.nodes > 1]
        self._specs = [hosts[row] for row in there]
        self._place: Ints = np.full(len(hosts), -1, dtype=np.int64)
        self._place[there] = np.arange(len(there))
        nodes = np.array([host.numa.nodes for host in self._specs], dtype=np.int64)
        self._cores = np.array([host.cores_per_node for host in self._specs], dtype=np.int64)
        self._core_mhz = np.array([host.core_mhz for host in self._specs], dtype=np.float64)
        #: Capacity of a core with all of its threads.
        self._core_work_mhz = self._core_mhz * [
            host.threads_per_core * thread_speed(host.threads_per_core) for host in self._specs
        ]
        self._placed = np.array([host.numa.placement for host in self._specs], dtype=np.bool_)
        whole: Ints = np.zeros(0, dtype=np.int64)
        real, parts = np.zeros(0), np.zeros((0, int(nodes.max(initial=1))))
        self._use = NumaUse(
            host_row=np.array(there, dtype=np.int64),
            nodes=nodes,
            node_mhz=np.zeros(len(there)),
            node_bytes=np.array(
                [max(host.vm_memory_bytes, 0) // host.numa.nodes for host in self._specs], np.int64
            ),
            vm_number=whole,
            host=whole,
            spread=Spread(parts, parts),
            demand_mhz=real,
            memory_bytes=whole,
            aware=real,
            remote=real,
            stalls=real,
        )
        self._last_s = domains.now_s
        self._revision = -1  # of the domains
        self._there = HostedVms(domains, self._place)
        self._cpus: dict[int, list[int]] = {}  # physical CPUs of bound VMs, by key
        domains.processors.by_node = bool(there)

    def __bool__(self) -> bool:
        """Whether any host has several nodes."""
        return len(self._use.nodes) > 0

    def next_change(self) -> float:
        """Return the instant of the next decision, infinite without VMs."""
        return self._last_s + STEP_S if len(self._there) else math.inf

    def use(self) -> NumaUse | None:
        """Return the VMs on nodes now; None without hosts that have several."""
        return self._use if self else None

    def stalls_of(self, vms: VmTable) -> Floats:
        """Return the column ``stalls`` for the demand of ``vms``, if they stay on their nodes."""
        rows, found = self._there.rows, vms.stalls.copy()
        if len(rows):
            _, use = self._shared(self._use._replace(demand_mhz=vms.demand_mhz[rows]), vms)
            found[rows] = use.stalls
        return found

    def may_move(self, vms: VmTable) -> Ints:
        """Return the rows of the hosts that may move VMs between nodes at the demand of ``vms``."""
        use = self._use._replace(demand_mhz=vms.demand_mhz[self._there.rows])
        return use.host_row[self._unbalanced(use, *_nodes_and_homes(use))]

    def rebind(self, host: str, number: int) -> None:
        """Move the vCPUs of a VM to the nodes to which it is bound now; its memory stays."""
        key = self._domains.row_of[host] << 32 | number
        found, use = places(self._there.keys == key).tolist(), self._use
        if not found:
            return
        vcpus, memory = use.spread.vcpus.copy(), use.spread.memory[found[0]]
        nodes = self._bind(key, int(use.host[found[0]]))
        if not nodes and np.count_nonzero(vcpus[found[0]]) > np.count_nonzero(memory):
            nodes = tuple(places(memory > 0).tolist())  # it was bound to more than it needs
        if nodes:
            vcpus[found] = _evenly(nodes, vcpus.shape[1])
            self._use = use._replace(spread=use.spread._replace(vcpus=vcpus))
        self._last_s = self._domains.now_s - STEP_S  # decide again at once

    def _bind(self, key: int, place: int) -> tuple[int, ...]:
        """Note the CPUs of a VM on the host in ``place``, and return the nodes to which it is
        bound.
        """
        numa, host = self._domains.specs[key >> 32, key & 0xFFFFFFFF].numa, self._specs[place]
        cpus = [cpu for cpu in numa.cpus if cpu < host.cpus]
        if cpus:
            self._cpus[key] = cpus
        else:
            self._cpus.pop(key, None)
        return placement.bound_nodes(numa, host.cpus_per_node, host.numa.nodes)

    def advance(self) -> None:
        """Bring nodes and waiting times up to date, if it is time or VMs have changed."""
        domains = self._domains
        due = domains.now_s >= self.next_change()
        changed = self._revision != domains.revision and self._follow()
        self._revision = domains.revision
        if not due and not changed:
            return
        domains.processors.settle(domains.now_s)
        vms, rows = domains.vms, self._there.rows
        capacity_mhz = domains.processors.capacity_mhz[self._use.host_row] / self._use.nodes
        self._use = self._use._replace(node_mhz=capacity_mhz, demand_mhz=vms.demand_mhz[rows])
        if due:
            self._last_s = domains.now_s
            self._balance()
        self._apply()

    # VMs that come and go

    def _follow(self) -> bool:
        """Update the rows of VMs, and give nodes to new ones and to those of another size; return
        whether there were any changes.
        """
        turnover = self._there.update()
        if turnover is None:
            return False
        if turnover.first:
            self._last_s = self._domains.now_s
        vms, rows, use = self._domains.vms, self._there.rows, self._use
        vcpus = np.zeros((len(rows), use.spread.vcpus.shape[1]))
        memory, aware, waits = vcpus.copy(), np.zeros(len(rows)), np.zeros(len(rows))
        if not turnover.first:
            kept = ~turnover.new
            old = turnover.former[kept]
            vcpus[kept], memory[kept] = use.spread.vcpus[old], use.spread.memory[old]
            aware[kept], waits[kept] = use.aware[old], use.stalls[old]
        use = use._replace(
            vm_number=vms.number[rows],
            host=self._place[vms.host_row[rows]],
            spread=Spread(vcpus, memory),
            demand_mhz=self._expected_mhz(),
            memory_bytes=self._there.sizes[2],
            aware=aware,
            stalls=waits,
        )
        self._place_vms(use, places(turnover.new))
        self._fit_vms(use, places(turnover.resized))
        self._use = use
        return True

    def _expected_mhz(self) -> Floats:
        """Return the demand of VMs; that of a guest that boots is not known yet, so it is its
        most.
        """
        vms, rows = self._domains.vms, self._there.rows
        vms.begin_figures()
        most = vms.vcpus[rows] * vms.vcpu_mhz[rows]
        return np.where(vms.guest[rows] == Guest.BOOTING, most, vms.demand_mhz[rows])

    def _fit_vms(self, use: NumaUse, resized: Ints) -> None:
        """Give running VMs more nodes where their new size does not fit on those that they have.

        The vCPUs of bound VMs stay.
        """
        held_bytes = use.memory_at() if len(resized) else np.zeros((0, 0))
        for row in resized.tolist():
            place = int(use.host[row])
            host, shares = self._specs[place], use.spread.vcpus[row]
            too_many = self._there.sizes[0, row] > host.cpus_per_node * np.count_nonzero(shares)
            if too_many and not self._bind(int(self._there.keys[row]), place):
                use.spread.vcpus[row, : host.numa.nodes] = 1.0 / host.numa.nodes
            size_bytes, memory = int(use.memory_bytes[row]), use.spread.memory[row]
            held_bytes[place] -= memory * size_bytes
            free_bytes = use.node_bytes[place] - held_bytes[place, : host.numa.nodes]
            homes = places(memory > 0).tolist()
            memory[: host.numa.nodes] = placement.divided(size_bytes, homes, free_bytes)
            held_bytes[place] += memory * size_bytes

    def _place_vms(self, use: NumaUse, new: Ints) -> None:
        """Give nodes to new VMs, one after the other, and the largest first."""
        if not len(new):
            return
        demand_mhz, held_bytes = use.demand_at(), use.memory_at()
        largest_first = np.lexsort((use.vm_number[new], -use.memory_bytes[new]))
        for row in new[largest_first].tolist():
            place = int(use.host[row])
            host, count = self._specs[place], int(use.nodes[place])
            key = int(self._there.keys[row])
            spec = self._domains.specs[key >> 32, key & 0xFFFFFFFF]
            free_bytes = use.node_bytes[place] - held_bytes[place, :count]
            everywhere = tuple(range(count))
            chosen = self._bind(key, place)
            if not chosen and host.numa.placement:
                loads = demand_mhz[place, :count] / max(host.vm_cpu_mhz, 1.0)
                nodes = list(map(Node, loads.tolist(), free_bytes.tolist()))
                guest = placement.Guest(spec.vcpus, spec.counted_bytes, spec.numa)
                cpus, aware = host.cpus_per_node, host.numa.guest
                chosen = placement.choose(guest, nodes, cpus, aware=aware)
            use.spread.vcpus[row] = _evenly(chosen or everywhere, use.spread.vcpus.shape[1])
            # Without placement, only the vCPUs of a bound VM are on its nodes.
            homes = chosen if host.numa.placement else everywhere
            shares = placement.divided(spec.counted_bytes, homes, free_bytes)
            use.spread.memory[row, :count] = shares
            shown = host.numa.guest or spec.numa.virtual_nodes > 1
            use.aware[row] = float(shown and host.numa.placement and len(chosen) > 1)
            demand_mhz[place] += use.spread.vcpus[row] * use.demand_mhz[row]
            held_bytes[place, :count] += shares * spec.counted_bytes

    # Regular decisions

    def _balance(self) -> None:
        """Let hosts whose nodes are loaded unevenly move the vCPUs of a VM."""
        use = self._use
        at, home = _nodes_and_homes(use)
        unbalanced = places(self._unbalanced(use, at, home))
        if not len(unbalanced):
            return
        load_mhz, vcpus = use.demand_at(), None
        for place in unbalanced.tolist():
            host = self._specs[place]
            rows = np.arange(*use.host.searchsorted((place, place + 1)))
            host_row = int(use.host_row[place])
            specs = (self._domains.specs[host_row, n].numa for n in use.vm_number[rows].tolist())
            movable = np.array([not each.nodes and not each.cpus for each in specs], np.bool_)
            node_mhz = np.full(host.numa.nodes, use.node_mhz[place])
            move = next_move(
                use.demand_mhz[rows],
                at=at[rows],
                home=home[rows],
                movable=movable,
                node_mhz=node_mhz,
                load_mhz=load_mhz[place, : host.numa.nodes],
            )
            if move is not None:
                vcpus = use.spread.vcpus.copy() if vcpus is None else vcpus
                vcpus[rows[move.place]] = _evenly((move.node,), vcpus.shape[1])
        if vcpus is not None:
            self._use = use._replace(spread=use.spread._replace(vcpus=vcpus))

    def _unbalanced(self, use: NumaUse, at: Ints, home: Ints) -> Bools:
        """Return the hosts that place VMs, and have an overloaded node or a VM away from home."""
        short = use.demand_at().max(axis=1, initial=0.0) > use.node_mhz
        is_away = (at != home) & (at >= 0) & (home >= 0)
        away = sums(use.host, is_away.astype(np.float64), len(short)) > 0
        unbalanced: Bools = (short | away) & self._placed
        return unbalanced

    def _cpu_limits(self, wanted: Wanted) -> Floats:
        """Return the most that VMs get on the physical CPUs to which they are bound."""
        use, limits = self._use, np.full(len(self._there), np.inf)
        here = np.isin(np.array(list(self._cpus)), self._there.keys).tolist()
        self._cpus = dict(compress(self._cpus.items(), here))
        rows = self._there.keys.searchsorted(np.array(list(self._cpus), dtype=np.int64))
        if not len(rows):
            return limits
        shares = np.zeros((len(rows), max(host.cores for host in self._specs)))
        for place, cpus in enumerate(self._cpus.values()):
            threads = self._specs[int(use.host[rows[place]])].threads_per_core
            np.add.at(shares[place], [cpu // threads for cpu in cpus], 1.0 / len(cpus))
            # A thread of a core is no faster than the core.
            limits[rows[place]] = len(cpus) * self._core_mhz[use.host[rows[place]]]
        of_cores = node_limits(use.host[rows], self._core_work_mhz, shares, wanted.of(rows))
        limits[rows] = np.minimum(limits[rows], of_cores)
        return limits

    def _apply(self) -> None:
        """Update limits and waiting times, and share out processors again where they changed."""
        vms, rows = self._domains.vms, self._there.rows
        limits, self._use = self._shared(self._use, vms)
        waits = self._use.stalls
        moved = (np.abs(vms.stalls[rows] - waits) > LEAST_CHANGE) | (vms.node_mhz[rows] != limits)
        if some(moved):
            vms.stalls[rows[moved]] = waits[moved]
            vms.node_mhz[rows] = limits
            self._domains.processors.disturb(vms.host_row[rows[moved]])

    def _shared(self, use: NumaUse, vms: VmTable) -> tuple[Floats, NumaUse]:
        """Return the most that VMs get on their nodes, and ``use`` with their waiting times."""
        rows = self._there.rows
        wanted = Wanted(
            np.minimum(use.demand_mhz, vms.limit_mhz[rows]),
            vms.reservation_mhz[rows],
            vms.shares[rows],
        )
        limits = node_limits(
            use.host, np.where(self._placed, use.node_mhz, np.inf), use.spread.vcpus, wanted
        )
        if self._cpus:
            limits = np.minimum(limits, self._cpu_limits(wanted))
        remote = remote_share(use.spread, use.aware)
        used_mhz = np.minimum(vms.used_mhz[rows], np.maximum(limits, wanted.reservation_mhz))
        waits = stalls(
            use.host,
            use.nodes,
            self._cores,
            busy=used_mhz / vms.vcpu_mhz[rows],
            intensity=vms.intensity[rows],
            memory=use.spread.memory,
            remote=remote,
            before=use.stalls,
        )
        return limits, use._replace(remote=remote, stalls=waits)


def _nodes_and_homes(use: NumaUse) -> tuple[Ints, Ints]:
    """Return the node with all vCPUs of each VM, and that with most of its memory; -1 for none."""
    vcpus, memory = use.spread
    at = np.where(vcpus.max(axis=1, initial=0.0) == 1.0, vcpus.argmax(axis=1), -1)
    home = np.where(memory.max(axis=1, initial=0.0) > 0.5, memory.argmax(axis=1), -1)
    return at, home


def _evenly(nodes: Sequence[int], most: int) -> Floats:
    """Return the shares of vCPUs that are on ``nodes``."""
    shares = np.zeros(most)
    shares[list(nodes)] = 1.0 / len(nodes)
    return shares
