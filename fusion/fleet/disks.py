"""Disk loads in the model of a fleet: what guests want of each array, and what they get."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints, places
from fusion.fleet.domains import Domains
from fusion.hosts.compute.processors import Guest
from fusion.storage.entry_limits import Written
from fusion.storage.load_sharing import Wanted, levels_of_hosts, volume_keys


class _Wishes(NamedTuple):
    """Volumes that want something of an array: rows of VMs, slots, and operations per second."""

    rows: Ints
    slots: Ints
    booting: Bools
    rate: Floats


class DiskUse(NamedTuple):
    """Loads of volumes as of the last answers of their arrays ``[N]``, operations per second."""

    host_row: Ints
    vm_number: Ints
    wanted: Floats
    served: Floats
    served_bytes_s: Floats
    dom0_bytes_s: Floats  # the same, by the work of Dom0: see ``fusion.settings.disk_devices``
    volume: Ints  # its index
    array: Ints  # its place in ``FleetDisks.arrays``


class DiskTotals(NamedTuple):
    """Reads and writes of volumes with a load, since their VMs started on their hosts ``[N]``."""

    host_row: Ints
    vm_number: Ints
    reads: Floats
    read_bytes: Floats
    writes: Floats
    written_bytes: Floats
    volume: Ints  # its index


class DiskCounts(NamedTuple):
    """Counters of the same volumes at the last answers of arrays ``[N]``, and their growth."""

    host_row: Ints
    vm_number: Ints
    at_s: Floats
    counted: Floats  # [N, COUNTERS]
    rates: Floats  # [N, COUNTERS], per second
    volume: Ints

    def totals(self, now_s: float) -> DiskTotals:
        since_s = np.maximum(now_s - self.at_s, 0.0)
        reads, read, writes, written = (self.counted + self.rates * since_s[:, None]).T
        return DiskTotals(self.host_row, self.vm_number, reads, read, writes, written, self.volume)


class FleetDisks:
    """Disk loads of the guests of a fleet.

    Arrays divide their capacity at renewals, so all figures change only then. A boot lasts until
    the work on its first volume is done: it gets longer whenever its array serves less.
    """

    def __init__(self, domains: Domains) -> None:
        self._domains = domains

    @property
    def arrays(self) -> Sequence[str]:
        """Arrays on which there are or were disk loads."""
        return self._domains.disks.arrays

    @property
    def follow_processors(self) -> bool:
        """Whether any load rises and falls with that of its VM's processors."""
        disks = self._domains.disks
        return bool((disks.scaled & (disks.array >= 0)).any())

    def wanted(self, array: str) -> Wanted:
        """Return what guests want of ``array`` now, without those that want nothing."""
        wishes = self._wishes(array)
        vms, disks = self._domains.vms, self._domains.disks
        reads = wishes.rate * np.where(
            wishes.booting, disks.boots_reads[wishes.slots], disks.works_reads[wishes.slots]
        )
        weight, volume = disks.weight[wishes.slots], disks.index[wishes.slots]
        writes = wishes.rate - reads
        size_bytes = np.where(
            wishes.booting, disks.boots_bytes[wishes.slots], disks.works_bytes[wishes.slots]
        )
        return Wanted(vms.number[wishes.rows], reads, writes, weight, volume, writes * size_bytes)

    def yield_to_entries(
        self, array: str, entries: Iterable[tuple[str, int, int, Written]]
    ) -> None:
        """Leave the loads on ``array`` what entries of clients leave of their limits.

        ``entries`` are per second, each after its host, VM number and index of the volume.
        """
        domains = self._domains
        rows = (
            (row, index, written)
            for host, vm, index, written in entries
            if (row := domains.rows[domains.row_of[host]].get(vm)) is not None
        )
        domains.disks.yield_to_entries(domains.disks.arrays.index(array), rows)

    def _wishes(self, array: str) -> _Wishes:
        domains, vms, disks = self._domains, self._domains.vms, self._domains.disks
        domains.processors.settle(domains.now_s)
        slots = places(disks.array == disks.arrays.index(array))
        rows = disks.row[slots]
        guest = vms.guest[rows]
        booting = guest == Guest.BOOTING
        busy = vms.used_mhz[rows] / (vms.vcpus[rows] * vms.vcpu_mhz[rows])
        works = disks.works[slots] * np.where(disks.scaled[slots], busy, 1.0)
        works = np.minimum(works, disks.left[slots])
        rate = np.where(booting, disks.boots[slots], np.where(guest == Guest.WORKING, works, 0.0))
        some = rate > 0.0
        return _Wishes(rows[some], slots[some], booting[some], rate[some])

    def serve(
        self,
        array: str,
        level: float,
        now_s: float,
        unserved: Ints | None = None,
        host_levels: Mapping[str, float] | None = None,
    ) -> bool:
        """Apply the answer of ``array``: the operations per second that a volume gets at most for
        each unit of its weight. The volumes with the keys ``unserved`` get nothing. On local disks,
        ``host_levels`` replace ``level``.

        Returns whether the end of a boot moved.
        """
        domains, vms, disks = self._domains, self._domains.vms, self._domains.disks
        rows, slots, booting, rate = self._wishes(array)
        disks.count(disks.arrays.index(array), now_s)
        levels = levels_of_hosts(domains.row_of, level, host_levels)
        disks.serve(
            disks.arrays.index(array), slots, rate, booting, levels, host_row=vms.host_row[rows]
        )
        if unserved is not None:
            waits = np.isin(volume_keys(vms.number[rows], disks.index[slots]), unserved)
            disks.serve_nothing(slots[waits])
            booting &= ~waits
        booting &= slots == vms.disk[rows]
        rows = rows[booting]
        faster, since_s = disks.hurry(slots[booting], now_s)
        if not np.count_nonzero(faster != 1.0):
            return False
        ends_s = since_s + (vms.timer_s[rows] - since_s) / faster
        vms.timer_s[rows] = np.maximum(ends_s, now_s)
        domains.note_timers()
        return True

    def delay_boots(self, vm_numbers: Sequence[int], by_s: float, now_s: float) -> bool:
        """Move the ends of the boots of some VMs beyond the next answer of their array, which is
        due in ``by_s``. Returns whether any of them boots.
        """
        vms = self._domains.vms
        rows = places((vms.guest == Guest.BOOTING) & np.isin(vms.number, vm_numbers))
        if len(rows):
            vms.timer_s[rows] = np.maximum(vms.timer_s[rows], now_s + by_s / 4) + by_s
            self._domains.note_timers()
        return bool(len(rows))

    def use(self) -> DiskUse:
        """Return what volumes with a load wanted and got at the last answers."""
        vms, disks = self._domains.vms, self._domains.disks
        slots = places(disks.array >= 0)
        rows = disks.row[slots]
        return DiskUse(
            vms.host_row[rows],
            vms.number[rows],
            disks.wanted[slots],
            disks.served[slots],
            disks.served_bytes_s[slots],
            disks.served_bytes_s[slots] * disks.dom0_work[slots],
            disks.index[slots],
            disks.array[slots],
        )

    def counts(self) -> DiskCounts:
        """Return the counters of volumes with a load, as a copy that never changes."""
        vms, disks = self._domains.vms, self._domains.disks
        slots = places(disks.array >= 0)
        rows = disks.row[slots]
        return DiskCounts(
            vms.host_row[rows],
            vms.number[rows],
            disks.counted_s[slots],
            disks.counted[slots],
            disks.rates[slots],
            disks.index[slots],
        )
