"""Free memory and reservations on hosts, less what is kept for VMs that are migrating to them."""

from __future__ import annotations

from collections.abc import Sequence

import numpy as np

from fusion.arrays import Ints
from fusion.base.reasons import LackOfRoom
from fusion.errors import Refused
from fusion.fleet.view import HOLDS, constant
from fusion.hosts.compute.processors import Processors
from fusion.hosts.compute.sharing import EXACTNESS_MHZ
from fusion.hosts.vm_table import VmTable
from fusion.settings.guest_memory import PAGE_BYTES
from fusion.spec import HostSpec, VmSpec
from fusion.units import format_mhz, format_size
from fusion.vms.states import vm_id


class Room:
    """Memory and reservations of H hosts, used by the VMs of a table and by expected VMs.

    An expected VM has its memory and reservation kept for it; it uses no processor. ``others`` are
    the rows of a host's VMs in the table, without the VM in question.
    """

    def __init__(self, hosts: Sequence[HostSpec], vms: VmTable, processors: Processors) -> None:
        self._names = tuple(host.name for host in hosts)
        self._vms = vms
        self._processors = processors
        #: Memory that VMs may have together ``[H]``.
        self.memory_bytes = constant(
            np.array([max(host.vm_memory_bytes, 0) for host in hosts], np.int64)
        )
        # Only the VRM can tell a failover from another start.
        self._most_bytes = [max(host.restart_memory_bytes, 0) for host in hosts]
        self._frames_bytes = [max(host.vm_frames_bytes, 0) for host in hosts]
        #: Memory kept for expected VMs ``[H]``; a new array whenever it changes.
        self.expected_bytes: Ints = constant(np.zeros(len(hosts), np.int64))
        self._expected: list[dict[int, VmSpec]] = [{} for _ in hosts]
        self._expected_pages: Ints = np.zeros((2, len(hosts)), np.int64)

    def expected_pages(self, host_rows: Ints) -> Ints:
        """Return the pages of the expected VMs of hosts: those with content, and the reserved ones
        ``[2, H]``.
        """
        pages: Ints = self._expected_pages[:, host_rows]
        return pages

    def expects(self, host_row: int, number: int) -> bool:
        return number in self._expected[host_row]

    def keep(self, host_row: int, number: int, spec: VmSpec) -> None:
        """Keep room for an admitted VM."""
        self._expected[host_row][number] = spec
        self._add_up(host_row)

    def drop(self, host_row: int, number: int) -> bool:
        """Release the room kept for a VM; return whether there was any."""
        if self._expected[host_row].pop(number, None) is None:
            return False
        self._add_up(host_row)
        return True

    def drop_all(self, host_row: int) -> None:
        """Release all room kept on a host."""
        self._expected[host_row].clear()
        self._add_up(host_row)

    def admit_memory(self, host_row: int, number: int, memory_bytes: int, others: Ints) -> None:
        """Raise ``Refused`` if the host has too little free memory for a VM."""
        others = self._holding(others)
        used = sum(self._vms.counted_bytes[others].tolist())
        used += sum(spec.counted_bytes for spec in self._on_their_way(host_row, number))
        free = self._most_bytes[host_row] - used
        if memory_bytes > free:
            raise Refused(
                LackOfRoom(
                    f"host {self._names[host_row]} has {format_size(free)} of memory free, but VM "
                    f"{vm_id(number)} needs {format_size(memory_bytes)}; choose another host or "
                    "stop VMs on this one"
                )
            )

    def admit_reserved_memory(self, host_row: int, number: int, spec: VmSpec, others: Ints) -> None:
        """Raise ``Refused`` if the host has too few frames for what its VMs reserve."""
        if not spec.reserved_bytes:
            return
        reserved = int(self._vms.reserved_bytes[self._holding(others)].sum())
        reserved += sum(each.reserved_bytes for each in self._on_their_way(host_row, number))
        free = self._frames_bytes[host_row] - reserved
        if spec.reserved_bytes > free:
            raise Refused(
                LackOfRoom(
                    f"host {self._names[host_row]} has {format_size(max(free, 0))} of memory left "
                    f"to reserve, but VM {vm_id(number)} reserves "
                    f"{format_size(spec.reserved_bytes)}; reserve less or choose another host",
                )
            )

    def admit_reservation(
        self, host_row: int, number: int, reservation_mhz: float, others: Ints
    ) -> None:
        """Raise ``Refused`` if the host cannot reserve ``reservation_mhz`` for a VM."""
        if not reservation_mhz:
            return
        others = self._holding(others)
        reserved = float(self._vms.reservation_mhz[others].sum())
        reserved += sum(spec.cpu.reservation_mhz for spec in self._on_their_way(host_row, number))
        free = max(self._processors.reservable_mhz(host_row) - reserved, 0.0)
        if reservation_mhz > free + EXACTNESS_MHZ:
            raise Refused(
                LackOfRoom(
                    f"host {self._names[host_row]} has {format_mhz(free)} left to reserve, but VM "
                    f"{vm_id(number)} reserves {format_mhz(reservation_mhz)}; reserve less or "
                    "choose another host"
                )
            )

    def _holding(self, rows: Ints) -> Ints:
        """Return the ``rows`` whose VMs hold resources of their hosts."""
        return rows[HOLDS[self._vms.state[rows]]]

    def _on_their_way(self, host_row: int, but: int) -> list[VmSpec]:
        return [spec for number, spec in self._expected[host_row].items() if number != but]

    def _add_up(self, host_row: int) -> None:
        expected_bytes = self.expected_bytes.copy()
        on_their_way = self._expected[host_row].values()
        expected_bytes[host_row] = sum(spec.counted_bytes for spec in on_their_way)
        self.expected_bytes = constant(expected_bytes)
        self._expected_pages[:, host_row] = (
            sum(
                round(spec.memory_bytes // PAGE_BYTES * (1.0 - spec.memory.zero_share))
                for spec in on_their_way
            ),
            sum(spec.reserved_bytes // PAGE_BYTES for spec in on_their_way),
        )
