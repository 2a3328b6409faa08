"""Totals and rates of ports, from the counters that hosts report."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from typing import NamedTuple

import numpy as np

from fusion.arrays import Floats, Ints
from fusion.networks.port_totals import (
    BEATS_OF_MANY,
    COLUMNS,
    MANY_PORTS,
    PortTotals,
    keys_of,
    ports_of,
)

#: Columns after the totals: instant of the last report; instant and totals from which on the next
#: rates are measured; the last rates; the highest ones of bytes sent and received.
_LAST_S, _BASE_S, _BASE = COLUMNS, COLUMNS + 1, slice(COLUMNS + 2, 2 * COLUMNS + 2)
_RATES, _PEAKS = slice(_BASE.stop, 3 * COLUMNS + 2), slice(3 * COLUMNS + 2, 3 * COLUMNS + 4)
_STEADY = _PEAKS.stop  # whether the rates remain

#: In heartbeat intervals: shortest time over which a rate is measured, and its validity.
_SHORTEST, _VALID = 0.8, 2.5


class Report(NamedTuple):
    """Counters of some ports ``[COLUMNS, M]`` at an instant."""

    now_s: float
    keys: Ints
    totals: Floats
    steady: Sequence[bool]  # empty: none


class PortUse(NamedTuple):
    """Ports that have had traffic, by VM and network card. Columns have one value per port."""

    vm: Ints
    vnic: Ints
    totals: Floats  # [COLUMNS, N]
    rates: Floats  # the same per second
    peaks: Floats  # [2, N]: highest rates of bytes sent and received


class PortRates:
    """Last counters of all ports, and their rates.

    Reports can arrive late, from a host that a VM has left. So the highest counters are the last.
    """

    def __init__(self, interval_s: float) -> None:
        """``interval_s`` is the time between two heartbeats."""
        self._interval_s = interval_s
        self._ports = PortTotals(others=_STEADY + 1 - COLUMNS)
        self._kept = 0  # number of ports after those of deleted VMs were removed

    @property
    def beats(self) -> float:
        """Heartbeat intervals between two reports of a port."""
        return BEATS_OF_MANY if len(self._ports.keys) > MANY_PORTS else 1.0

    def add(self, reports: Sequence[Report], vms: Collection[int]) -> None:
        """Add ``reports`` to the totals; ``vms`` has the numbers of all VMs that exist."""
        if not reports:
            return
        keys = np.concatenate([one.keys for one in reports])
        self._ports.raise_to(keys, np.hstack([one.totals for one in reports]))
        instants = [np.full(len(one.keys), one.now_s) for one in reports]
        rows = self._ports.rows(keys)
        np.maximum.at(self._ports.values[_LAST_S], rows, np.concatenate(instants))
        steady = [one.steady or np.zeros(len(one.keys)) for one in reports]
        self._ports.values[_STEADY, rows] = np.concatenate(steady)  # the last one of each port
        self._measure(self._ports.rows(np.unique(keys)))
        if len(self._ports.keys) > 2 * self._kept + MANY_PORTS:
            there = np.array([*vms], np.int64)
            self._ports.keep(np.isin(ports_of(self._ports.keys)[0], there))
            self._kept = len(self._ports.keys)

    def of_vm(self, vm: int) -> list[tuple[int, list[float]]]:
        """Return the totals of each port of a VM that has had traffic, by its network card."""
        ends = keys_of(vm + np.arange(2), np.zeros(2, np.int64))
        first, end = np.searchsorted(self._ports.keys, ends)
        vnics = ports_of(self._ports.keys[first:end])[1].tolist()
        return list(zip(vnics, self._ports.values[:COLUMNS, first:end].T.tolist(), strict=True))

    def use(self, now_s: float, heard_s: Floats, host_row: Ints) -> PortUse:
        """Return the use of all ports. Rates are 0 where no report confirms them any more.

        ``heard_s`` are the instants of the last heartbeats of hosts, and ``host_row`` has the row
        of the host of each VM; the last one stands for none.
        """
        values, (vm, vnic) = self._ports.values, ports_of(self._ports.keys)
        first_s = now_s - (_VALID - 1.0 + self.beats) * self._interval_s
        # Of steady ports, the last heartbeat of the host counts.
        of_host_s = heard_s[host_row.take(vm, mode="clip")]
        valid = (values[_LAST_S] >= first_s) | (values[_STEADY] * (of_host_s >= first_s) > 0)
        return PortUse(
            vm,
            vnic,
            totals=values[:COLUMNS].copy(),
            rates=values[_RATES] * valid,
            peaks=values[_PEAKS].copy(),
        )

    def _measure(self, rows: Ints) -> None:
        """Measure the rates of ports that have reported again, unless it was too soon."""
        values = self._ports.values
        elapsed_s = values[_LAST_S, rows] - values[_BASE_S, rows]
        ripe = elapsed_s >= _SHORTEST * self._interval_s
        rows, elapsed_s = rows[ripe], elapsed_s[ripe]
        # The traffic before a first report has no known duration: the VRM may be new.
        known = values[_BASE_S, rows] > 0.0
        rates = (values[:COLUMNS, rows] - values[_BASE, rows]) / elapsed_s * known
        values[_RATES, rows] = rates
        peaks, present = values[_PEAKS, rows], rates[:2]
        values[_PEAKS, rows] = np.maximum(peaks, present)
        values[_BASE_S, rows] = values[_LAST_S, rows]
        values[_BASE, rows] = values[:COLUMNS, rows]
