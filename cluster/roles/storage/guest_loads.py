"""Disk loads of guests at an array: they arrive with renewals, and use up its capacity."""

from __future__ import annotations

import math
from collections.abc import Collection, Sequence

import numpy as np

from cluster.rpc.columns import check_lengths
from cluster.rpc.figures import FIGURE_BYTES, from_message
from cluster.rpc.v1 import storage_pb2 as pb
from cluster.telemetry.metrics.storage import GuestView
from fusion.arrays import Floats
from fusion.errors import InvalidInput
from fusion.spec import ArraySpec
from fusion.storage.conditions import NEARLY_FULL, OVERLOADED
from fusion.storage.disk_queues import NO_HOST, DiskQueues
from fusion.storage.load_datastores import load_on
from fusion.storage.load_sharing import NOTHING, ArrayLoad, Wanted, served, stacked
from fusion.storage.volumes import Volumes
from fusion.units import MAX_SIZE_BYTES


class GuestLoads:
    """Divides the capacity of each queue among its guests, and makes single operations wait."""

    def __init__(self, spec: ArraySpec, lease_s: float, queues: DiskQueues) -> None:
        self._loads = {host: ArrayLoad(lease_s) for host in queues.by_host}
        self._overloaded: set[str] = set()  # hosts, as of their last divisions
        self._service_s = spec.service_s
        self._lease_s = lease_s
        self._queues = queues

    def take_from(self, request: pb.RenewRequest) -> tuple[str, Wanted] | None:
        """Remove the disk loads from a renewal, and return them with the process that has them.

        Without them, a renewal usually equals the last one. Raises ``InvalidInput``.
        """
        if not request.HasField("disks"):
            return None
        process, found = request.disks.process, wanted(request.disks)
        request.ClearField("disks")
        return process, found

    def renew(
        self,
        loads: tuple[str, Wanted] | None,
        hosts: Sequence[str],
        reply: pb.RenewReply,
        now_s: float,
    ) -> Wanted:
        """Replace the loads of the process of ``hosts``, and return what its guests get.

        Their levels go into ``reply``. Loads of barred VMs do not count: other hosts have these.
        """
        process, its = loads or ("", NOTHING)
        parts = self._by_host(its.without(reply.barred) if reply.barred else its, hosts)
        for host, part in parts.items():
            if loads is not None:
                self._loads[host].replace(process, part, now_s)
            self._divide(host, now_s)
        levels = {host: self._loads[host].level for host in parts}
        limits = {host: level for host, level in levels.items() if math.isfinite(level)}
        reply.disk_level = limits.pop(NO_HOST, 0.0)
        reply.limited_host[:] = limits
        reply.host_level[:] = limits.values()
        reply.overloaded = any(self._has_guests(host, now_s) for host in self._overloaded)
        if loads is None:
            return NOTHING
        return stacked([served(part, levels[host]) for host, part in parts.items()])

    def _by_host(self, loads: Wanted, hosts: Sequence[str]) -> dict[str, Wanted]:
        """Return the part of ``loads`` for each queue that the guests of ``hosts`` can use."""
        if not self._queues.are_local:
            return {NO_HOST: loads}
        rows = self._queues.rows_by_host(loads.vm_number.tolist())
        with_disks = (host for host in hosts if host in self._loads)
        return {host: loads.rows(rows[host]) if host in rows else NOTHING for host in with_disks}

    def _divide(self, host: str, now_s: float) -> None:
        load = self._loads[host]
        queue = self._queues.by_host[host]
        if not load and not self._has_guests(host, now_s):
            return
        if load.divide(queue.guest_capacity(now_s, self._service_s), now_s):
            queue.set_background(now_s, load.served, self._service_s, now_s + self._lease_s)
            if load.served < OVERLOADED * load.wanted:
                self._overloaded.add(host)
            else:
                self._overloaded.discard(host)

    def _has_guests(self, host: str, now_s: float) -> bool:
        """Return whether a queue has a load whose leases have not ended."""
        return self._queues.by_host[host].background(now_s).rate_hz > 0

    def forget(self, vm_numbers: Collection[int]) -> None:
        """Drop what VMs want: their volumes belong to another host now, or to none."""
        for load in filter(None, self._loads.values()):
            load.forget(vm_numbers)

    @property
    def wanted(self) -> float:
        """See ``ArrayLoad.wanted``."""
        return sum(load.wanted for load in self._loads.values())

    def columns(self, now_s: float) -> Wanted:
        """Return what all guests want; see ``ArrayLoad.columns``."""
        return stacked([load.columns(now_s) for load in self._loads.values() if load])

    def view(self, volumes: Volumes, now_s: float) -> GuestView:
        """Return the loads by datastore, and those of the busiest queue; safe in any thread."""
        background = self._queues.busiest(now_s).background(now_s)
        loads = [load for host, load in self._loads.items() if self._has_guests(host, now_s)]
        wishes = [load.columns() for load in loads]
        granted = [served(its, load.level) for its, load in zip(wishes, loads, strict=True)]
        return GuestView(
            wanted=load_on(volumes, stacked(wishes)),
            served=load_on(volumes, stacked(granted)),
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
        raise InvalidInput("disks.figures: must be three columns of equal length") from None
    check_lengths(rows, rates[0])
    reads, writes, weight = rates
    if not (np.isfinite(rates).all() and (rates >= 0).all() and (weight > 0).all()):
        raise InvalidInput("disks.figures: rates must be 0 or more, and weights above 0")
    volume = np.zeros(rows, np.int64)
    if message.index:
        check_lengths(rows, message.index)
        volume = np.fromiter(message.index, np.int64, rows)
    vm_number = np.fromiter(message.vm_number, np.int64, rows)
    return Wanted(vm_number, reads, writes, weight, volume, _write_bytes_s(message))


def _write_bytes_s(message: pb.DiskLoads) -> Floats:
    rows = len(message.vm_number)
    if not message.write_bytes_s:
        return np.zeros(rows)
    if len(message.write_bytes_s) == rows * FIGURE_BYTES:
        rates: Floats = from_message(message.write_bytes_s, 1)[0]
        if ((rates >= 0) & (rates <= MAX_SIZE_BYTES)).all():
            return rates
    raise InvalidInput("disks.write_bytes_s: each volume needs a rate of 0 or more")
