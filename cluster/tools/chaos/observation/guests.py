"""The guest records of the sites of a run."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Callable, Iterable, Sequence

from cluster.api.connection import Connection
from cluster.rpc.v1 import common_pb2
from cluster.runtime.clock import Clock
from cluster.tools.chaos.observation.measurements import WORKING, VmSample
from fusion.availability.guest_record.entries import WITHOUT_STORAGE, DownCause, RecordGap
from fusion.availability.guest_record.record import GuestRecord
from fusion.errors import FusionError

#: Failures that the VRM shows by itself, since their host stops the VM or falls silent.
_OF_HOSTS = (DownCause.HOST_DEAD, DownCause.HOST_HANG, DownCause.HALTED)

#: A guest counts as running through such a wait for storage, as for the takeover in an array pair.
#: Hosts notice a shorter one only by chance.
_SHORT_WAIT_S = 6.0


class ObservedGuests:
    """Reads the records, and checks them against the VMs that the VRM has listed.

    A live record is slow to read, so measurements look for failed guests only while ``may_fail``.
    """

    def __init__(self, operator: Connection, clock: Clock, may_fail: Callable[[], bool]) -> None:
        self._may_fail = may_fail
        self._failed: dict[str, bool] = {}  # by the last complete reading
        self._operator = operator
        self._clock = clock
        self._seen: set[tuple[str, str]] = set()  # VMs with the hosts that have run them
        self._reading: asyncio.Task[GuestRecord] | None = None  # for a measurement

    def note_running(self, vms: Iterable[VmSample]) -> None:
        """Note the VMs of a measurement of the first site."""
        running = common_pb2.VM_STATE_RUNNING
        self._seen.update((vm.name, vm.host) for vm in vms if vm.state == running)

    async def read(self) -> GuestRecord:
        return await self._operator.deployment.guest_record()

    async def read_site(self, site: str) -> GuestRecord:
        try:
            async with self._operator.sites.connect(site) as there:
                return await there.deployment.guest_record()
        except FusionError as error:
            record = GuestRecord()
            record.add(RecordGap(-math.inf, math.inf, str(error)))
            return record

    async def read_checked(self) -> tuple[GuestRecord, str]:
        """Return the record of the first site, and a clause on a journal that is wholly missing."""
        seen = sorted(self._seen)  # measurements go on during the reading
        record = await self.read()
        unlisted = ((vm, host) for vm, host in seen if host not in record.hosts_of.get(vm, ()))
        missing = (pair for pair in unlisted if not _was_lost_on_the_way(*pair, record))
        return record, next((f"it has no entry for {vm} on {host}" for vm, host in missing), "")

    async def working(self, vms: Sequence[VmSample], limit_s: float) -> dict[str, bool]:
        """Return whether guests work, for those of which the record has more than the VRM.

        These are the guests on silent hosts, and the failed guests of VMs that still run.
        """
        silent = [vm.name for vm in vms if vm.state == common_pb2.VM_STATE_UNKNOWN and vm.host]
        may_fail = self._may_fail()
        record = await self._read_within(limit_s) if silent or may_fail else None
        if record is None:
            return self._failed
        if may_fail:
            now_s = self._clock.now()
            self._failed = {vm.name: False for vm in vms if _has_failed_in_place(vm, record, now_s)}
        return self._failed | {vm: record.works(vm) for vm in silent if vm in record.hosts_of}

    async def _read_within(self, limit_s: float) -> GuestRecord | None:
        """Return the record; None if it is late, or lacks the present."""
        # A reading goes on in its thread after the time limit, and further ones would pile up.
        if self._reading is not None and not self._reading.done():
            return None
        self._reading = asyncio.ensure_future(self.read())
        try:
            async with self._clock.timeout(limit_s):
                record = await asyncio.shield(self._reading)
        except TimeoutError:
            return None
        return None if record.why_incomplete(self._clock.now(), math.inf) else record


def _has_failed_in_place(vm: VmSample, record: GuestRecord, now_s: float) -> bool:
    """Return whether ``vm`` runs for the VRM, but its guest has failed or waits for storage."""
    outages = record.outages.get(vm.name)
    if vm.state not in WORKING or not (outages and outages[-1].is_open):
        return False
    return any(
        step.cause not in WITHOUT_STORAGE or now_s - step.from_s > _SHORT_WAIT_S
        for step in outages[-1].failures
        if step.cause not in _OF_HOSTS
    )


def _was_lost_on_the_way(vm: str, host: str, record: GuestRecord) -> bool:
    """Return whether ``host`` has a journal, and may have died while ``vm`` was handed over to it.

    The VRM then lists the VM there, although it never arrived.
    """
    steps = (step for outage in record.outages.get(vm, ()) for step in outage.steps)
    has_left = any(step.cause is DownCause.LEFT_HOST for step in steps)
    return has_left and any(host in hosts for hosts in record.hosts_of.values())
