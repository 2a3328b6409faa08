"""Disk load of guests at an array: what they want, and the level up to which it serves them."""

from __future__ import annotations

import math
from collections.abc import Collection, Mapping, Sequence
from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints, joined, places, some

#: Least time between two divisions of the capacity. Processes renew at different instants, and a
#: division for each of them would take longer than it is worth.
DIVISION_S = 0.1

#: Bits for the index of a volume beside the number of its VM.
_INDEX_BITS = 16


class Wanted(NamedTuple):
    """Operations per second that guests want of their volumes, as columns ``[N]``.

    ``weight`` decides where the array cannot serve all; ``volume`` is the index within the VM.
    """

    vm_number: Ints
    reads: Floats
    writes: Floats
    weight: Floats
    volume: Ints
    write_bytes_s: Floats  # to the volume itself, and not to a swap file

    def keys(self) -> Ints:
        """Return a number for each row that is equal for the same volume of the same VM."""
        return volume_keys(self.vm_number, self.volume)

    def rows(self, rows: list[int]) -> Wanted:
        return Wanted._make(column[rows] for column in self)

    def without_volumes(self, keys: Ints) -> Wanted:
        kept = np.isin(self.keys(), keys, invert=True)
        return Wanted._make(column[kept] for column in self)

    def without(self, vm_numbers: Collection[int]) -> Wanted:
        kept = np.isin(self.vm_number, list(vm_numbers), invert=True)
        return Wanted._make(column[kept] for column in self)


def volume_keys(vm_number: Ints | Sequence[int], index: Ints | Sequence[int]) -> Ints:
    return np.asarray(vm_number, np.int64) << _INDEX_BITS | np.asarray(index, np.int64)


_NONE: Floats = np.zeros(0)
NOTHING = Wanted(np.zeros(0, np.int64), _NONE, _NONE, _NONE, np.zeros(0, np.int64), _NONE)


def stacked(loads: Sequence[Wanted]) -> Wanted:
    """Return the rows of all ``loads``."""
    return Wanted(*map(joined, zip(*loads, strict=True))) if loads else NOTHING


def together(one: Wanted, other: Wanted) -> Wanted:
    """Return the sum of two loads, with one row for each volume of a VM, at the higher weight."""
    if not len(one.vm_number) or not len(other.vm_number):
        return one if len(one.vm_number) else other
    keys, row = np.unique(np.concatenate([one.keys(), other.keys()]), return_inverse=True)
    number, volume = np.divmod(keys, 1 << _INDEX_BITS)
    reads, writes, weight, bytes_s = (np.zeros(len(number)) for _ in range(4))
    np.add.at(reads, row, np.concatenate([one.reads, other.reads]))
    np.add.at(writes, row, np.concatenate([one.writes, other.writes]))
    np.maximum.at(weight, row, np.concatenate([one.weight, other.weight]))
    np.add.at(bytes_s, row, np.concatenate([one.write_bytes_s, other.write_bytes_s]))
    return Wanted(number, reads, writes, weight, volume, bytes_s)


def fair_level(capacity: float, wanted: Floats, weight: Floats) -> float:
    """Return the level ``λ`` at which ``Σ min(wanted, λ · weight)`` is ``capacity``.

    It is infinite if there is enough for all. Shapes [N].
    """
    if wanted.sum() <= capacity:
        return math.inf
    ratio = wanted / weight  # a guest is served completely at this level
    order = ratio.argsort(kind="stable")
    ratio, wanted, weight = ratio[order], wanted[order], weight[order]
    served = wanted.cumsum() - wanted  # of all that are served completely before this one
    contending = weight.sum() - (weight.cumsum() - weight)
    levels = (capacity - served) / contending
    short = places(levels < ratio)  # none if only rounding keeps all from being served
    return max(float(levels[short[0]] if len(short) else ratio[-1]), 0.0)


def levels_of_hosts(
    row_of: Mapping[str, int], level: float, host_levels: Mapping[str, float] | None
) -> Floats:
    """Return the level for the guests of each host ``[H]``: its own one, or else ``level``."""
    levels = np.full(len(row_of), level, np.float64)
    for host, own in (host_levels or {}).items():
        levels[row_of[host]] = own
    return levels


class _Block(NamedTuple):
    """Last message of a process; it holds as long as the leases that were renewed with it."""

    wanted: Wanted
    total: float
    until_s: float


class ArrayLoad:
    """Load of all guests with volumes on an array, on a pool, or on the disks of one host.

    Each process replaces what its guests wanted before. A guest whose epoch rises is forgotten
    until its new host reports it, so it never counts twice.
    """

    def __init__(self, lease_s: float) -> None:
        self._lease_s = lease_s
        self._blocks: dict[str, _Block] = {}  # by process
        self._divided_s = -math.inf
        self._level = math.inf
        self._served = self._wanted = 0.0

    def __bool__(self) -> bool:
        """Whether any guest has a disk load."""
        return bool(self._blocks)

    @property
    def level(self) -> float:
        """Operations per second that a volume gets at most for each unit of its weight."""
        return self._level

    @property
    def wanted(self) -> float:
        """Operations per second that all guests want, as of the last division."""
        return self._wanted

    @property
    def served(self) -> float:
        """Operations per second that they get, as of the last division."""
        return self._served

    def replace(self, process: str, wanted: Wanted, now_s: float) -> None:
        """Replace what the guests of a process want."""
        if len(wanted.vm_number):
            total = float(wanted.reads.sum() + wanted.writes.sum())
            self._blocks[process] = _Block(wanted, total, now_s + self._lease_s)
        else:
            self._blocks.pop(process, None)

    def forget(self, vm_numbers: Collection[int]) -> None:
        """Drop what VMs want: their volumes belong to another host now, or to none."""
        blocks = list(self._blocks.items())
        found = np.isin(joined([block.wanted.vm_number for _, block in blocks]), list(vm_numbers))
        if not some(found):
            return
        ends = np.cumsum([len(block.wanted.vm_number) for _, block in blocks])
        for place in dict.fromkeys(ends.searchsorted(places(found), "right").tolist()):
            process, block = blocks[place]
            wanted = block.wanted.without(vm_numbers)
            self.replace(process, wanted, block.until_s - self._lease_s)

    def divide(self, capacity: float, now_s: float) -> bool:
        """Divide ``capacity`` among all guests; return whether it was time for that."""
        if now_s < self._divided_s + DIVISION_S:
            return False
        self._divided_s = now_s
        for process, block in list(self._blocks.items()):
            if block.until_s <= now_s:
                del self._blocks[process]
        self._wanted = math.fsum(block.total for block in self._blocks.values())
        if self._wanted <= capacity:
            self._level, self._served = math.inf, self._wanted
        else:
            wanted = self.columns()
            self._level = fair_level(capacity, wanted.reads + wanted.writes, wanted.weight)
            self._served = capacity
        return True

    def columns(self, now_s: float = -math.inf) -> Wanted:
        """Return what all guests want; safe in any thread.

        Loads are left out that have ended by ``now_s``, and that the next division drops.
        """
        known = list(self._blocks.values())
        blocks = [one.wanted for one in known if not self._divided_s < one.until_s <= now_s]
        return stacked(blocks)


def served(wanted: Wanted, level: float) -> Wanted:
    """Return what guests get of ``wanted`` at ``level``, with the same mix of reads and writes."""
    if math.isinf(level):
        return wanted
    total = wanted.reads + wanted.writes
    share = np.minimum(level * wanted.weight / np.maximum(total, 1e-9), 1.0)
    return wanted._replace(
        reads=wanted.reads * share,
        writes=wanted.writes * share,
        write_bytes_s=wanted.write_bytes_s * share,
    )
