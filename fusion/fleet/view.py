"""Read-only arrays with the state of a fleet, safe to read anywhere."""

from __future__ import annotations

from typing import NamedTuple

import numpy as np
from numpy.typing import NDArray

from fusion.arrays import Bools, Codes, Floats, Ints, same, sums
from fusion.hosts.vm_table import VmTable
from fusion.vms.states import ON_HOST, VmState

#: States by their codes in ``VmColumns.state``.
STATES: tuple[VmState, ...] = tuple(VmState)
CODE_OF: dict[VmState, int] = {state: code for code, state in enumerate(STATES)}

#: By code of state: true if the VM holds memory and a reservation of its host.
HOLDS: Bools = np.array([state in ON_HOST for state in STATES])

NO_FIGURES: Floats = np.zeros(0)


class HostColumns(NamedTuple):
    """One entry per host, in the order in which the fleet was given them.

    Capacities are those available to VMs. The VMs of host *i* are the rows ``first_vm[i]`` to
    ``first_vm[i + 1]`` of the VM columns.
    """

    names: tuple[str, ...]
    on: Bools
    cpu_capacity_mhz: Floats
    cpu_demand_mhz: Floats
    cpu_used_mhz: Floats
    cpu_used_mhz_s: Floats  # since it was powered on
    short_of_reservations: Bools
    memory_bytes: Ints
    memory_used_bytes: Ints
    memory_expected_bytes: Ints  # part of it: kept for VMs that are migrating to this host
    vms: Ints  # number of VMs that hold memory, so without stopped ones
    first_vm: Ints  # one entry more than the other columns


class VmColumns(NamedTuple):
    """One entry per VM, by host in the fleet's order, then by number.

    Two views share the object ``names`` if no VM was added, removed or reconfigured between them.
    They share ``state`` too if no VM changed its state either.
    """

    names: tuple[str, ...]
    number: Ints
    host_row: Ints
    vcpus: Ints
    memory_bytes: Ints
    counted_bytes: Ints  # part of its memory that it takes of its host
    cpu_shares: Floats
    cpu_limit_mhz: Floats  # infinite if there is none
    cpu_reservation_mhz: Floats
    state: Codes
    cpu_demand_mhz: Floats
    cpu_used_mhz: Floats
    cpu_used_mhz_s: Floats  # since it was started
    cpu_ready_s: Floats  # vCPU-seconds that it waited for a core since it was started

    def __len__(self) -> int:
        return len(self.names)  # the tuple itself has a length of its columns

    def state_of(self, row: int) -> VmState:
        return STATES[int(self.state[row])]


class FleetView(NamedTuple):
    """All hosts and VMs of a fleet at one instant."""

    now_s: float
    hosts: HostColumns
    vms: VmColumns

    def at(self, now_s: float) -> FleetView:
        """Return the view at ``now_s`` if only time has passed: only used time has grown."""
        hosts, vms, lasting_s = self.hosts, self.vms, now_s - self.now_s
        hosts_mhz_s = hosts.cpu_used_mhz_s + hosts.cpu_used_mhz * lasting_s
        vms_mhz_s = vms.cpu_used_mhz_s + vms.cpu_used_mhz * lasting_s
        return FleetView(
            now_s,
            hosts._replace(cpu_used_mhz_s=hosts_mhz_s),
            VmColumns(*vms[:-2], vms_mhz_s, vms.cpu_ready_s),
        )


class ViewLayout:
    """Columns that views share while no VM is added, removed or reconfigured."""

    def __init__(self, vms: VmTable, hosts: int) -> None:
        #: Row indices of the table, in the order of the view.
        self.order: Ints = np.lexsort((vms.number, vms.host_row))
        self.host_row = constant(vms.host_row[self.order])
        self.counted_bytes = constant(vms.counted_bytes[self.order])
        self.first_vm = constant(self.host_row.searchsorted(np.arange(hosts + 1)))
        self._in_order = same(self.order, np.arange(len(vms)))
        #: Last seen column of the table, and the same in the order of the view.
        self._ready_s = self._ordered_ready_s = NO_FIGURES
        #: The first columns of a view, up to its state.
        self._constant = (
            tuple(map(vms.names.__getitem__, self.order.tolist())),
            constant(vms.number[self.order]),
            self.host_row,
            constant(vms.vcpus[self.order]),
            constant(vms.memory_bytes[self.order]),
            self.counted_bytes,
            constant(vms.shares[self.order]),
            constant(vms.limit_mhz[self.order]),
            constant(vms.reservation_mhz[self.order]),
        )

    def vm_columns(self, vms: VmTable, occupancy: Occupancy) -> VmColumns:
        """Return the columns of ``vms``, which must be the table of this layout."""
        demand_mhz, used_mhz, ready_s = vms.demand_mhz, vms.used_mhz, vms.ready_s
        if self._in_order:  # the case of one host whose VMs were started by number
            figures = demand_mhz, used_mhz, vms.used_mhz_s, ready_s
        else:  # arrays that are shared in the table are shared in the view
            order, unlimited = self.order, used_mhz is demand_mhz
            if ready_s is not self._ready_s:
                self._ready_s, self._ordered_ready_s = ready_s, ready_s[order]
            demand_mhz = demand_mhz[order]
            figures = (
                demand_mhz,
                demand_mhz if unlimited else used_mhz[order],
                vms.used_mhz_s[order],
                self._ordered_ready_s,
            )
        return VmColumns(*self._constant, occupancy.state, *figures)


class Occupancy:
    """Columns that views share while, in addition, no VM changes its state and no host its power.

    ``expected_bytes`` ``[H]`` is the memory that hosts keep for VMs that are migrating to them.
    """

    def __init__(self, vms: VmTable, layout: ViewLayout, on: Bools, expected_bytes: Ints) -> None:
        hosts = len(on)
        self.on = constant(on.copy())
        self.state = constant(vms.state[layout.order])
        holds = HOLDS[self.state]
        held_bytes = np.where(holds, layout.counted_bytes, 0)
        used_bytes = sums(layout.host_row, held_bytes, hosts).astype(np.int64)
        self.memory_used_bytes = constant(used_bytes + expected_bytes)
        self.memory_expected_bytes = expected_bytes
        self.vms = constant(np.bincount(layout.host_row[holds], minlength=hosts))


def constant[Scalar: np.generic](column: NDArray[Scalar]) -> NDArray[Scalar]:
    """Return ``column``, made read-only."""
    column.flags.writeable = False
    return column
