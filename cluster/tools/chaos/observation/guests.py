"""The guest records of the sites of a run."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Iterable, Sequence

from cluster.api.connection import Connection
from cluster.rpc.v1 import common_pb2
from cluster.runtime.clock import Clock
from cluster.tools.chaos.observation.measurements import VmSample
from fusion.availability.guest_record.entries import DownCause, RecordGap
from fusion.availability.guest_record.record import GuestRecord
from fusion.errors import FusionError


class ObservedGuests:
    """Reads the records, and checks them against the VMs that the VRM has listed."""

    def __init__(self, operator: Connection, clock: Clock) -> None:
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
        return record, next((f"it has no entry of {vm} on {host}" for vm, host in missing), "")

    async def on_silent_hosts(self, vms: Sequence[VmSample], limit_s: float) -> dict[str, bool]:
        """Return whether the guests work of which the VRM has no report, where that is recorded."""
        silent = [vm for vm in vms if vm.state == common_pb2.VM_STATE_UNKNOWN and vm.host]
        # A reading goes on in its thread after the time limit, and further ones would pile up.
        is_busy = self._reading is not None and not self._reading.done()
        if not silent or is_busy:
            return {}
        self._reading = asyncio.ensure_future(self.read())
        try:
            async with self._clock.timeout(limit_s):
                record = await asyncio.shield(self._reading)
        except TimeoutError:
            return {}
        if record.why_incomplete(self._clock.now(), math.inf):
            return {}
        return {vm.name: record.works(vm.name) for vm in silent if vm.name in record.hosts_of}


def _was_lost_on_the_way(vm: str, host: str, record: GuestRecord) -> bool:
    """Return whether ``host`` has a journal, and may have died while ``vm`` was handed over to it.

    The VRM then lists the VM there, although it never arrived.
    """
    steps = (step for outage in record.outages.get(vm, ()) for step in outage.steps)
    has_left = any(step.cause is DownCause.LEFT_HOST for step in steps)
    return has_left and any(host in hosts for hosts in record.hosts_of.values())
