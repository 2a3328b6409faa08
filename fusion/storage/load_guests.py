"""Disk loads of the guests of many hosts, as columns."""

from __future__ import annotations

import math
from collections.abc import Iterable
from typing import NamedTuple

import numpy as np

from fusion.arrays import Bools, Floats, Ints, grown
from fusion.settings.disk_devices import RELATIVE_WORK
from fusion.settings.disk_loads import DiskLoad, VolumeQos, most_operations_s
from fusion.spec import VmSpec, VolumeSpec
from fusion.storage.entry_limits import Written

FIRST_ROOM = 16

#: Slot of a volume without a disk load.
NO_DISK = -1

#: Counters of each disk: reads, bytes read, writes and bytes written.
COUNTERS = 4


class _Settings(NamedTuple):
    attachment: int
    load: DiskLoad
    qos: VolumeQos


class GuestDisks:
    """Disk loads of volumes, each in a slot, with what arrays serve of them.

    All rates are operations per second, except for bytes. The *pace* of a boot is the share of its
    operations that the limits of its volume and its array leave to it.
    """

    array: Ints  # index into ``arrays``; -1 in a free slot
    row: Ints  # of the VM
    index: Ints  # of the volume in its VM
    scaled: Bools
    works: Floats  # without limits
    most: Floats  # of that, within the limits
    left: Floats  # of that, beside the entries of clients
    works_reads: Floats  # share of reads
    works_bytes: Floats  # of each operation
    boots: Floats  # within the limits
    boots_unlimited: Floats
    boots_reads: Floats
    boots_bytes: Floats
    weight: Floats
    wanted: Floats  # since the last answer of the array
    served: Floats
    served_bytes_s: Floats
    pace: Floats
    dom0_work: Floats  # of Dom0 for each byte, relative to a split driver
    begun_s: Floats  # start of a boot until the first answer of the array, then infinite
    counted_s: Floats  # last answer of the array
    counted: Floats  # ``[slots, COUNTERS]``, until then
    rates: Floats  # ``[slots, COUNTERS]``, from then on

    _FLOATS = (
        *("works", "works_reads", "works_bytes", "boots", "boots_reads", "boots_bytes"),
        *("weight", "wanted", "served", "served_bytes_s", "pace", "dom0_work", "begun_s"),
        *("boots_unlimited", "most", "left", "counted_s", "counted", "rates"),
    )

    def __init__(self) -> None:
        self.arrays: list[str] = []
        self._levels: dict[int, Floats] = {}  # ``[H]``, of each array that has answered
        self._free: list[int] = []
        self._used = 0
        self.array = np.full(FIRST_ROOM, -1)
        self._slots: dict[int, dict[int, int]] = {}  # by row and index
        self._settings: dict[int, _Settings] = {}  # by slot
        self.row, self.index = np.zeros(FIRST_ROOM, np.int64), np.zeros(FIRST_ROOM, np.int64)
        self.scaled = np.zeros(FIRST_ROOM, dtype=np.bool_)
        for name in self._FLOATS:
            setattr(self, name, np.zeros(FIRST_ROOM))
        self.counted = np.zeros((FIRST_ROOM, COUNTERS))
        self.rates = np.zeros((FIRST_ROOM, COUNTERS))

    def __len__(self) -> int:
        return self._used - len(self._free)

    def configure(self, row: int, spec: VmSpec) -> int:
        """Give the VM of ``row`` the loads of ``spec``; volumes that it had keep their counters.

        Returns the slot of its first volume, ``NO_DISK`` if that has no load.
        """
        loads = spec.disk_loads()
        if not loads:  # the usual case
            self.remove(row)
            return NO_DISK
        before = self._slots.pop(row, {})
        slots = self._slots[row] = {}
        for index, volume, load in loads:
            had = before.get(index)
            same = had is not None and self._settings[had].attachment == volume.attachment
            slot = slots[index] = before.pop(index) if same else self._add(row, index)
            self._set(slot, volume, load)
            self.dom0_work[slot] = RELATIVE_WORK[spec.disk_device]
        for slot in before.values():
            self._free_slot(slot)
        return slots.get(spec.volumes[0].index, NO_DISK)

    def remove(self, row: int) -> None:
        """Remove all loads of the VM of ``row``."""
        for slot in self._slots.pop(row, {}).values():
            self._free_slot(slot)

    def move(self, from_row: int, to_row: int) -> None:
        """Note that a VM has another row."""
        if from_row in self._slots:
            slots = self._slots[to_row] = self._slots.pop(from_row)
            self.row[list(slots.values())] = to_row

    def yield_to_entries(self, array: int, entries: Iterable[tuple[int, int, Written]]) -> None:
        """Leave the loads on ``array`` what entries of clients leave of their limits.

        ``entries`` are per second, each after the row of its VM and the index of its volume.
        """
        here = self.array == array
        self.left[here] = self.most[here]
        for row, index, written in entries:
            slot = self._slots.get(row, {}).get(index)
            if slot is not None:
                _, load, qos = self._settings[slot]
                self.left[slot] = most_operations_s(load.works, qos.less(*written))

    def _add(self, row: int, index: int) -> int:
        slot = self._take_slot()
        self.row[slot], self.index[slot], self.pace[slot] = row, index, 1.0
        self.counted[slot] = self.rates[slot] = 0.0
        return slot

    def _set(self, slot: int, volume: VolumeSpec, load: DiskLoad) -> None:
        if volume.array not in self.arrays:
            self.arrays.append(volume.array)
        self._settings[slot] = _Settings(volume.attachment, load, volume.qos)
        self.array[slot], self.scaled[slot] = self.arrays.index(volume.array), load.scaled
        for phase, rate in (("works", load.works), ("boots", load.boots)):
            getattr(self, f"{phase}_reads")[slot] = rate.read_share
            wanted = rate.operations_s
            getattr(self, f"{phase}_bytes")[slot] = rate.bytes_s / wanted if wanted else 0.0
        self.works[slot] = load.works.operations_s
        self.most[slot] = self.left[slot] = most_operations_s(load.works, volume.qos)
        self.boots[slot] = most_operations_s(load.boots, volume.qos)
        self.boots_unlimited[slot] = load.boots.operations_s
        self.weight[slot] = volume.qos.weight

    def _free_slot(self, slot: int) -> None:
        self.array[slot] = -1
        self.wanted[slot] = self.served[slot] = self.served_bytes_s[slot] = 0.0
        del self._settings[slot]
        self._free.append(slot)

    def begin_boot(self, slot: int, host_row: int, now_s: float, lasting_s: float) -> float:
        """Return the duration of a boot that takes ``lasting_s`` if its disk never waits.

        It is an estimate from the last answer of the array; ``serve`` corrects it.
        """
        if slot == NO_DISK or not self.boots[slot]:
            return lasting_s
        levels = self._levels.get(int(self.array[slot]))
        level = math.inf if levels is None else float(levels[host_row] * self.weight[slot])
        self.begun_s[slot] = now_s
        self.pace[slot] = min(level, float(self.boots[slot])) / self.boots_unlimited[slot]
        return lasting_s / float(self.pace[slot])

    def unhurried_s(self, slot: int, remaining_s: float) -> float:
        """Return the rest of a boot as if its disk never waited: the opposite of ``begin_boot``."""
        return remaining_s if slot == NO_DISK else remaining_s * float(self.pace[slot])

    def count(self, array: int, now_s: float) -> None:
        """Count what an array has served until now."""
        here = self.array == array
        self.counted[here] += self.rates[here] * (now_s - self.counted_s[here])[:, None]
        self.counted_s[here] = now_s

    def serve(
        self,
        array: int,
        slots: Ints,
        wanted: Floats,
        booting: Bools,
        levels: Floats,
        *,
        host_row: Ints,
    ) -> None:
        """Set what an array serves of the loads in ``slots`` ``[N]``; all others there want none.

        ``levels`` ``[H]`` are the most that it serves on each host for each unit of weight, and
        ``host_row`` ``[N]`` has the hosts of the loads.
        """
        self._levels[array] = levels
        here = self.array == array
        self.wanted[here] = self.served[here] = self.served_bytes_s[here] = 0.0
        self.rates[here] = 0.0
        served = np.minimum(wanted, levels[host_row] * self.weight[slots])
        self.wanted[slots], self.served[slots] = wanted, served
        size = np.where(booting, self.boots_bytes[slots], self.works_bytes[slots])
        self.served_bytes_s[slots] = served * size
        reads = np.where(booting, self.boots_reads[slots], self.works_reads[slots])
        both = np.column_stack((served, served * size))
        read, written = both * reads[:, None], both * (1 - reads)[:, None]
        self.rates[slots] = np.column_stack((read, written))

    def serve_nothing(self, slots: Ints) -> None:
        self.served[slots] = self.served_bytes_s[slots] = 0.0
        self.rates[slots] = 0.0

    def hurry(self, slots: Ints, now_s: float) -> tuple[Floats, Floats]:
        """Set the paces of boots ``[N]`` as they are served now.

        Returns the change of each, as a factor, and the instant from which it applies: the first
        answer counts from the beginning of the boot.
        """
        before, since_s = self.pace[slots], np.minimum(self.begun_s[slots], now_s)
        self.pace[slots] = self.served[slots] / self.boots_unlimited[slots]
        self.begun_s[slots] = math.inf
        return self.pace[slots] / before, since_s

    def _take_slot(self) -> int:
        if self._free:
            return self._free.pop()
        if self._used == len(self.array):
            rows = 2 * self._used
            self.array, self.scaled = grown(self.array, rows), grown(self.scaled, rows)
            self.row, self.index = grown(self.row, rows), grown(self.index, rows)
            self.array[self._used :] = -1
            for name in self._FLOATS:
                setattr(self, name, grown(getattr(self, name), rows))
        self._used += 1
        return self._used - 1
