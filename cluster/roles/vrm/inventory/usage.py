"""Resource usage of hosts and VMs, decoded from reports only when it is read."""

from __future__ import annotations

from collections.abc import Callable, Collection, Sequence
from dataclasses import dataclass
from functools import partial
from typing import TYPE_CHECKING

import numpy as np

from cluster.rpc.figures import from_message
from cluster.rpc.v1 import registry_pb2
from fusion.arrays import Bools, Ints, grown

if TYPE_CHECKING:
    from fusion.fleet.view import FleetView

Which = Ints | Bools | slice

#: Number of unread entries above which they are decoded in any case.
MOST_UNREAD = 2_000


@dataclass(frozen=True, slots=True, eq=False)
class Reporters:
    """The hosts and the VMs of a report: their rows and numbers, in its order."""

    rows: Sequence[int]
    numbers: Ints


class HostUsage:
    """One row per host, in the order of the inventory."""

    def __init__(self, count: int) -> None:
        self.cpu_demand_mhz = np.zeros(count)
        self.cpu_used_mhz = np.zeros(count)
        self.memory_used_bytes = np.zeros(count, dtype=np.int64)


class VmUsage:
    """One row per VM number, growing as numbers are given out."""

    def __init__(self) -> None:
        self.cpu_demand_mhz = np.zeros(64)
        self.cpu_used_mhz = np.zeros(64)
        self.cpu_ready_s = np.zeros(64)


#: Entries to decode, in their order: reports by their hosts, and functions that write.
_Unread = dict[object, tuple[Reporters, registry_pb2.ReportRequest] | Callable[[], None]]


class Usage:
    """Columns that change with every heartbeat.

    Most reports are superseded before their figures are read. So they are kept undecoded, and
    reading a column decodes them in their order: those of hosts, which every placement reads, and
    those of VMs, which are rarely read. Of reports that have figures alone (``apply_report``) only
    the last of each host is kept.
    """

    def __init__(self, hosts: int) -> None:
        self._hosts = HostUsage(hosts)
        self._vms = VmUsage()
        self._of_hosts: _Unread = {}
        self._of_vms: _Unread = {}

    @property
    def hosts(self) -> HostUsage:
        self._read(self._of_hosts)
        return self._hosts

    @property
    def vms(self) -> VmUsage:
        self._read(self._of_vms)
        return self._vms

    def apply_report(self, reporters: Reporters, report: registry_pb2.ReportRequest) -> None:
        """Store the figures of ``report``, which has exactly these hosts and VMs."""
        of_hosts, of_vms = self._of_hosts, self._of_vms
        of_hosts.pop(reporters, None)  # the latest is decoded last
        of_vms.pop(reporters, None)
        of_hosts[reporters] = of_vms[reporters] = reporters, report

    def take_hosts(
        self, rows: Sequence[int], which: Which, report: registry_pb2.ReportRequest
    ) -> None:
        """Store the figures of some hosts of ``report``."""
        self._later(self._of_hosts, partial(self._write_hosts, rows, which, report))

    def take_vms(self, numbers: Ints, which: Which, message: registry_pb2.VmRows) -> None:
        """Store the figures of some VMs of ``message``."""
        mask = which if isinstance(which, slice) else which.copy()  # the caller changes it later
        self._later(self._of_vms, partial(self._write_vms, numbers, mask, message))

    def take_view(self, view: FleetView, rows: Sequence[int | None], host_row: Ints) -> None:
        """Store the CPU figures of the hosts in ``view`` that have ``rows``, and of their VMs.

        ``host_row`` has the host of each VM by number, so that standbys are left out.
        """
        hosts, vms = view.hosts, view.vms

        def write_hosts() -> None:
            for place, row in enumerate(rows):
                if row is not None:
                    self._hosts.cpu_demand_mhz[row] = hosts.cpu_demand_mhz[place]
                    self._hosts.cpu_used_mhz[row] = hosts.cpu_used_mhz[place]

        def write_vms() -> None:
            on = np.array(rows, np.float64)[vms.host_row]  # None is no number, and equals no row
            held = host_row.take(vms.number, mode="clip") == on
            self._vms.cpu_demand_mhz[vms.number[held]] = vms.cpu_demand_mhz[held]
            self._vms.cpu_used_mhz[vms.number[held]] = vms.cpu_used_mhz[held]
            self._vms.cpu_ready_s[vms.number[held]] = vms.cpu_ready_s[held]

        for unread, write in ((self._of_hosts, write_hosts), (self._of_vms, write_vms)):
            unread.pop(hosts.names, None)
            unread[hosts.names] = write

    def forget_host(self, row: int) -> None:
        """Clear the figures of a host that no longer reports."""
        self._later(self._of_hosts, partial(self._forget_host, row))

    def idle_vm(self, number: int) -> None:
        """Clear the figures of a VM that does not run."""
        self._later(self._of_vms, partial(self._idle_vm, number))

    def remove_vm(self, number: int) -> None:
        self.idle_vm(number)
        self._later(self._of_vms, partial(self._begin_ready, number))

    def reach_hosts(self, count: int) -> None:
        """Grow until there are rows for ``count`` hosts."""
        hosts = self._hosts
        hosts.cpu_demand_mhz = grown(hosts.cpu_demand_mhz, count)
        hosts.cpu_used_mhz = grown(hosts.cpu_used_mhz, count)
        hosts.memory_used_bytes = grown(hosts.memory_used_bytes, count)

    def reach_vm(self, number: int) -> None:
        """Grow until there is a row for ``number``."""
        vms = self._vms
        rows = len(vms.cpu_demand_mhz)
        if number < rows:
            return
        rows = max(number + 1, 2 * rows)
        vms.cpu_demand_mhz = grown(vms.cpu_demand_mhz, rows)
        vms.cpu_used_mhz = grown(vms.cpu_used_mhz, rows)
        vms.cpu_ready_s = grown(vms.cpu_ready_s, rows)

    # Undecoded entries

    def _later(self, unread: _Unread, write: Callable[[], None]) -> None:
        unread[write] = write
        if len(unread) > MOST_UNREAD:
            self._read(unread)

    def _read(self, unread: _Unread) -> None:
        for entry in unread.values():
            if not isinstance(entry, tuple):
                entry()
                continue
            reporters, report = entry
            if unread is self._of_hosts:
                self._write_hosts(reporters.rows, slice(None), report)
            else:
                self._write_vms(reporters.numbers, slice(None), report.vms)
        unread.clear()

    def _write_hosts(
        self, rows: Sequence[int], which: Which, report: registry_pb2.ReportRequest
    ) -> None:
        hosts = self._hosts
        demand_mhz, used_mhz = from_message(report.figures, 2)
        hosts.cpu_demand_mhz[rows], hosts.cpu_used_mhz[rows] = demand_mhz[which], used_mhz[which]
        hosts.memory_used_bytes[rows] = integers(report.memory_used_bytes)[which]

    def _write_vms(self, numbers: Ints, which: Which, message: registry_pb2.VmRows) -> None:
        vms = self._vms
        demand_mhz, used_mhz, ready_s = from_message(message.figures, 3)
        vms.cpu_demand_mhz[numbers], vms.cpu_used_mhz[numbers] = demand_mhz[which], used_mhz[which]
        vms.cpu_ready_s[numbers] = ready_s[which]

    def _forget_host(self, row: int) -> None:
        hosts = self._hosts
        hosts.cpu_demand_mhz[row] = hosts.cpu_used_mhz[row] = 0.0
        hosts.memory_used_bytes[row] = 0

    def _idle_vm(self, number: int) -> None:
        self._vms.cpu_demand_mhz[number] = self._vms.cpu_used_mhz[number] = 0.0

    def _begin_ready(self, number: int) -> None:
        self._vms.cpu_ready_s[number] = 0.0


def integers(column: Collection[int]) -> Ints:
    # np.array reads every entry of a message's column twice, and takes ten times as long.
    return np.fromiter(column, np.int64, len(column))
