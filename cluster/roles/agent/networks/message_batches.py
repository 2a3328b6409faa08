"""Waiting times of messages that travel together again and again."""

from __future__ import annotations

from typing import NamedTuple

from fusion.arrays import Bools, Floats, Ints, some
from fusion.networks.port_totals import keys_of
from fusion.networks.shaping.bulk import BulkTraffic
from fusion.networks.shaping.waiting import Waits

#: Batches that are kept.
_MOST = 4096


class Batch(NamedTuple):
    """Rows of the ports of messages ``[M]`` in ``BulkTraffic``, and their times of waiting. It is
    ``limited`` if any of the ports has a limit.
    """

    row: Ints
    wait_s: Floats
    limited: bool


class MessageBatches:
    """Batches by their ports, until anything changes."""

    def __init__(self, traffic: BulkTraffic) -> None:
        self._traffic = traffic
        self._waits: Waits | None = None
        self._batches: dict[tuple[bool, bytes, bytes, bytes], Batch] = {}

    def find(self, vm: Ints, vnic: Ints, *, sent: bool, local: Bools | None) -> Batch:
        """Return the batch of messages that ports send or receive; ``local`` ones use no uplink."""
        waits = self._traffic.waits
        if waits is not self._waits or len(self._batches) > _MOST:
            self._waits = waits
            self._batches.clear()
        key = sent, vm.tobytes(), vnic.tobytes(), b"" if local is None else local.tobytes()
        batch = self._batches.get(key)
        if batch is None:
            row = self._traffic.rows(keys_of(vm, vnic).tolist())
            wait_s = (waits.sent_s if sent else waits.received_s)[row]
            if local is not None:
                wait_s[local] = 0.0
            wait_s += waits.dom0_s[row]
            wait_s.flags.writeable = False
            buckets = self._traffic.sent if sent else self._traffic.received
            batch = self._batches[key] = Batch(row, wait_s, some(buckets.limited(row)))
        return batch
