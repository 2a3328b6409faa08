"""Disk loads of guests at an array: they arrive with renewals, and use up its capacity."""

from __future__ import annotations

import math
from collections.abc import Collection

import numpy as np

from cluster.rpc.columns import check_lengths
from cluster.rpc.figures import from_message
from cluster.rpc.v1 import storage_pb2 as pb
from cluster.telemetry.metrics.storage import GuestView
from fusion.errors import InvalidInput
from fusion.spec import ArraySpec
from fusion.storage.conditions import NEARLY_FULL, OVERLOADED
from fusion.storage.load_datastores import load_on
from fusion.storage.load_sharing import NOTHING, ArrayLoad, Wanted, served
from fusion.storage.queue import ServiceQueue
from fusion.storage.volumes import Volumes


class GuestLoads:
    """Divides the capacity of an array among guests, and makes single operations wait for them."""

    def __init__(self, spec: ArraySpec, lease_s: float, queue: ServiceQueue) -> None:
        self.load = ArrayLoad(lease_s)
        self._service_s = spec.service_s
        self._lease_s = lease_s
        self._queue = queue

    def take_from(self, request: pb.RenewRequest) -> tuple[str, Wanted] | None:
        """Remove the disk loads from a renewal, and return them with the process that has them.

        Without them, a renewal usually equals the last one. Raises ``InvalidInput``.
        """
        if not request.HasField("disks"):
            return None
        process, found = request.disks.process, wanted(request.disks)
        request.ClearField("disks")
        return process, found

    def replace(
        self, loads: tuple[str, Wanted] | None, barred: Collection[int], now_s: float
    ) -> float:
        """Replace the loads of a process; return the level for its guests, 0 if they get all.

        Loads of ``barred`` VMs do not count: other hosts have these.
        """
        if loads is not None:
            process, its = loads
            self.load.replace(process, its.without(barred) if barred else its, now_s)
        if self.load or self._queue.background(now_s).rate_hz:
            capacity = self._queue.guest_capacity(now_s, self._service_s)
            if self.load.divide(capacity, now_s):
                until_s = now_s + self._lease_s
                self._queue.set_background(now_s, self.load.served, self._service_s, until_s)
        return 0.0 if math.isinf(self.load.level) else self.load.level

    @property
    def overloaded(self) -> bool:
        """Whether guests get clearly less than they want."""
        return self.load.served < OVERLOADED * self.load.wanted

    def view(self, volumes: Volumes, now_s: float) -> GuestView:
        """Return the loads by datastore; safe in any thread."""
        background = self._queue.background(now_s)
        # Without a background, the leases of all hosts have ended.
        wishes = self.load.columns() if background.rate_hz else NOTHING
        return GuestView(
            wanted=load_on(volumes, wishes),
            served=load_on(volumes, served(wishes, self.load.level)),
            wait_s=background.mean_wait_s,
            channels=background.load,
        )


def nearly_full(volumes: Volumes) -> list[str]:
    """Return the datastores that operators should extend or empty."""
    return [
        each.name
        for each in volumes.datastores
        if each.allocated_bytes > NEARLY_FULL * each.capacity_bytes
    ]


def wanted(message: pb.DiskLoads) -> Wanted:
    """Return the columns of a message. Raises ``InvalidInput`` where a figure is impossible."""
    rows = len(message.vm_number)
    try:
        rates = from_message(message.figures, 3)
    except ValueError:
        raise InvalidInput("disks.figures: these are not three columns of one length") from None
    check_lengths(rows, rates[0])
    reads, writes, weight = rates
    if not (np.isfinite(rates).all() and (rates >= 0).all() and (weight > 0).all()):
        raise InvalidInput("disks.figures: rates are 0 or more, and weights above 0")
    volume = np.zeros(rows, np.int64)
    if message.index:
        check_lengths(rows, message.index)
        volume = np.fromiter(message.index, np.int64, rows)
    return Wanted(np.fromiter(message.vm_number, np.int64, rows), reads, writes, weight, volume)
