"""Use of the uplinks of the hosts of a process, by transfers and by the requests of its ports."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

import numpy as np

from cluster.roles.agent.networks.parts import NetworkContext
from cluster.rpc import figures
from cluster.rpc.v1 import registry_pb2
from fusion.arrays import Floats, Ints, same
from fusion.networks.port_totals import port_of

#: Uplinks of powered hosts as columns: host, network card, bits sent and received per second by
#: transfers, and the capacity.
TransferLoads = tuple[list[str], list[str], Floats, Floats, Floats]

#: In heartbeat intervals: shortest time over which the rates of requests are measured, and time
#: for which ports keep their uplinks in these measurements, unless an uplink fails.
_SHORTEST, _KEPT = 0.8, 10.0


class UplinkLoads(NamedTuple):
    """Uplinks by host and network card, with columns of bits per second; immutable.

    An uplink without a capacity has failed.
    """

    hosts: Sequence[str] = ()
    nics: Sequence[str] = ()
    columns: Floats = np.zeros((3, 0))  # sent, received, capacity

    def rows(self) -> Iterator[tuple[str, str, list[float]]]:
        """Yield host, network card and columns of each uplink."""
        yield from zip(self.hosts, self.nics, self.columns.T.tolist(), strict=True)


class UplinkUse:
    """Measures the use of uplinks at heartbeats, and reports those whose use has changed."""

    def __init__(self, context: NetworkContext, transfers: Callable[[], TransferLoads]) -> None:
        self._switches = context.switches
        self._clock = context.clock
        self._interval_s = context.interval_s
        self._transfers = transfers
        self._last_transfers: TransferLoads | None = None
        self._by_transfers = UplinkLoads()
        self._requests = np.zeros((2, 0))  # bits per second
        self._measured_s = context.clock.now()
        self._row_of: dict[int, int] = {}  # rows of the uplinks of ports, by key
        self._keys, self._rows = np.zeros(0, np.int64), np.zeros(0, np.int64)  # the same
        self._kept_until_s, self._valid_at = 0.0, -1  # until the switches change after that
        self._known = np.zeros((3, 0))  # to the VRM
        #: As of the last heartbeat.
        self.loads = UplinkLoads()

    def read_transfers(self) -> bool:
        """Read what transfers use now; return whether that has changed since the last time."""
        transfers = self._transfers()
        if transfers is self._last_transfers:
            return False
        self._last_transfers = transfers
        hosts, nics, *columns = transfers
        before, now = self._by_transfers, UplinkLoads(hosts, nics, np.array(columns))
        if (before.hosts, before.nics) != (hosts, nics):
            self._requests = np.zeros((2, len(hosts)))
            self._known = np.full((3, len(hosts)), np.nan)
            self._kept_until_s, self._valid_at = 0.0, -1
        elif not same(before.columns[2], now.columns[2]):
            self._kept_until_s, self._valid_at = 0.0, -1
        self._by_transfers = now
        return True

    def changed_rows(
        self, keys: Ints, passed: Floats, *, transfers_changed: bool
    ) -> registry_pb2.UplinkRows | None:
        """Return the uplinks whose use the VRM does not know; ``None`` if there are none.

        ``passed`` has the bytes that ports with ``keys`` have sent and received in requests since
        the last measurement ``[2, N]``. A measurement sets them to 0.
        """
        if self._measure_requests(keys, passed) or transfers_changed:
            columns = self._by_transfers.columns.copy()
            columns[:2] += self._requests
            self.loads = self._by_transfers._replace(columns=columns)
        if self._known is self.loads.columns:  # usual where nothing changes
            return None
        hosts, nics, columns = self.loads
        changed = (columns != self._known).any(axis=0).nonzero()[0]
        if not len(changed):
            return None
        return registry_pb2.UplinkRows(
            host=[hosts[row] for row in changed.tolist()],
            nic=[nics[row] for row in changed.tolist()],
            loads=figures.to_message(*columns.take(changed, axis=1)),
        )

    def note_answer(self) -> None:
        """Note that the VRM has received the last ``changed_rows``."""
        self._known = self.loads.columns

    def report_all(self) -> None:
        """Report all uplinks again: the VRM may have lost them."""
        self._known = np.full_like(self.loads.columns, np.nan)

    def _measure_requests(self, keys: Ints, passed: Floats) -> bool:
        """Measure what requests have used since the last measurement, unless it was too soon."""
        now_s = self._clock.now()
        elapsed_s = now_s - self._measured_s
        if elapsed_s < _SHORTEST * self._interval_s:
            return False
        self._measured_s = now_s
        if not passed[0].any() and not self._requests.any():
            return False
        rows, uplinks = self._uplinks_of(keys), len(self._by_transfers.hosts)
        bits = 8.0 / elapsed_s * passed
        # The last one stands for ports without an uplink.
        self._requests = np.array([np.bincount(rows, each, uplinks + 1)[:-1] for each in bits])
        passed[:] = 0.0
        return True

    def _uplinks_of(self, keys: Ints) -> Ints:
        """Return the rows of the uplinks that ports use."""
        now_s, version = self._clock.now(), self._switches.version
        if now_s >= self._kept_until_s and version != self._valid_at:
            self._kept_until_s, self._valid_at = now_s + _KEPT * self._interval_s, version
            self._row_of.clear()
        elif same(self._keys, keys):
            return self._rows
        names = zip(self._by_transfers.hosts, self._by_transfers.nics, strict=True)
        uplinks = {name: row for row, name in enumerate(names)}
        for key in keys.tolist():
            if key not in self._row_of:
                vm, vnic = port_of(key)
                ports = self._switches.ports(vm)
                host = next((port.host for port in ports if port.vnic == vnic), "")
                name = host, self._switches.uplink(vm, vnic)
                self._row_of[key] = uplinks.get(name, len(uplinks))
        self._keys = keys
        self._rows = np.array([self._row_of[key] for key in keys.tolist()], np.int64)
        return self._rows
