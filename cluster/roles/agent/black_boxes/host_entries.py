"""Entries about hosts and their VMs, which are made only for hosts that have changed."""

from __future__ import annotations

import math
import zlib
from collections import deque
from collections.abc import Iterable, Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.agent.host.view_diff import changed_vms
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.telemetry.black_boxes.journal import FILE_S, NEVER, Journal, delayed
from fusion.fleet.view import FleetView

#: Share of the hosts whose entries may be out of a window before all are compressed again.
_OUTDATED = 0.125


def changed_hosts(before: FleetView, after: FleetView) -> Iterable[int]:
    """Return the rows of hosts in which more than loads may differ."""
    old, new = before.hosts, after.hosts
    if len(new.names) == 1:
        return (0,)
    changed = (
        (old.on != new.on)
        | (old.cpu_capacity_mhz != new.cpu_capacity_mhz)
        | (old.memory_bytes != new.memory_bytes)
        | (old.memory_used_bytes != new.memory_used_bytes)
    )
    moved = new.first_vm - old.first_vm
    changed |= moved[1:] != moved[:-1]
    if after.vms.names:
        changed[after.vms.host_row[changed_vms(before, after)]] = True
    return np.flatnonzero(changed).tolist()


def describe(
    entry: Journal.Host, view: FleetView, row: int, copies: VmCopies, arrays: Sequence[str]
) -> None:
    """Enter the host in ``row`` of ``view``, and its VMs."""
    hosts, vms = view.hosts, view.vms
    name = entry.name = hosts.names[row]
    entry.row = row
    entry.cpu_capacity_mhz = hosts.cpu_capacity_mhz.item(row)
    entry.memory_bytes = max(0, hosts.memory_bytes.item(row))
    entry.memory_used_bytes = hosts.memory_used_bytes.item(row)
    own = slice(hosts.first_vm.item(row), hosts.first_vm.item(row + 1))
    numbers = vms.number[own].tolist()
    if not numbers:
        return
    found = [copies.get(name, number) for number in numbers]
    entry.vm_number.extend(numbers)
    entry.vm_name.extend(vms.names[own])
    entry.vm_state = bytes(vms.state[own].tolist())
    entry.vm_epoch.extend([copy.epoch if copy else 0 for copy in found])
    if arrays:
        entry.lease_until_s.extend(
            [copy.until_s.get(one, NEVER) if copy else NEVER for copy in found for one in arrays]
        )


class Encoded(NamedTuple):
    """Entries as two parts of a journal; ``base`` is a checksum of ``older``, and is never 0."""

    older: bytes
    base: int
    recent: bytes


class HostEntries:
    """Encoded entries within a window, after the last earlier one of each host.

    The earlier ones are compressed, and stay the same for as long as possible.
    """

    def __init__(self, hosts: int) -> None:
        self._slack = int(_OUTDATED * hosts)
        self._recent: deque[tuple[float, int, bytes]] = deque()
        self._older: dict[int, bytes] = {}  # by row
        self._older_changed = False
        self._encoded = Encoded(b"", 1, b"")
        self._valid_until_s = -math.inf  # for windows that begin no later

    def add(self, entries: Iterable[tuple[float, int, bytes]], from_s: float) -> None:
        """Add entries with instant and row; the window begins at ``from_s`` by now."""
        self._recent.extend(entries)
        self._move_on(from_s)

    def age(self, by_s: float) -> None:
        """Move all entries into the past."""
        self._recent = deque(
            (at_s - by_s, row, delayed(it, -by_s)) for at_s, row, it in self._recent
        )
        self._older = {row: delayed(entry, -by_s) for row, entry in self._older.items()}
        self._older_changed, self._valid_until_s = bool(self._older), -math.inf

    def encoded(self, from_s: float) -> Encoded:
        """Return the entries of a journal that begins at ``from_s``."""
        if from_s > self._valid_until_s:
            self._move_on(from_s)
            older, base, _ = self._encoded
            if self._older_changed:
                compressed = zlib.compress(b"".join(self._older.values()), 1)
                older = Journal(older_hosts=compressed).SerializeToString()
                base, self._older_changed = zlib.crc32(older) or 1, False
            self._encoded = Encoded(older, base, b"".join(entry for _, _, entry in self._recent))
            self._valid_until_s = self._outdated_s()
        return self._encoded

    def _move_on(self, from_s: float) -> None:
        self._valid_until_s = -math.inf
        if from_s > self._outdated_s():
            self._older_changed = True
            while self._recent and self._recent[0][0] < from_s:
                _, row, self._older[row] = self._recent.popleft()

    def _outdated_s(self) -> float:
        """Return the beginning of a window from which on too many entries are before it."""
        recent = self._recent
        if not recent:
            return math.inf
        return recent[self._slack][0] if len(recent) > self._slack else recent[-1][0] + FILE_S
