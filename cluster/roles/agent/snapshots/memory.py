"""Memory of a running guest at the instant of a snapshot, stored while the guest goes on."""

from __future__ import annotations

from contextlib import suppress

from cluster.roles.agent.hibernation.memory_image import size_bytes
from cluster.roles.agent.hibernation.progress import OrderProgress
from cluster.roles.agent.hibernation.writing import MemoryImageWriter
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.handover import GuestState
from cluster.roles.agent.migration.packing_load import PackingLoad
from cluster.roles.agent.vms.swapped_pages import read_swapped_pages
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.rpc.v1.images_pb2_grpc import ImagesStub
from cluster.runtime.interruption import Interruption
from cluster.runtime.log import Logger
from cluster.runtime.network import Stubs
from fusion.errors import FusionError, NotFound, Refused
from fusion.hosts.memory.saving import COPY_S, FAULT_S, SavedMemory
from fusion.vms.states import VmState

log = Logger(__name__)

#: Shortest time between two changes of the speed of a guest, since each change is reported.
INTERVAL_S = 1.0
#: Largest share of its processor time that a guest waits for pages to be saved.
MOST_WAITING = 0.9


class MemorySnapshot:
    """Stores the memory of a guest as part of a snapshot.

    It is made while the guest is paused, and ``run`` begins when that goes on. Pages that the guest
    is about to overwrite are saved first, which costs its processors and those of Dom0 time.
    """

    state_after_cancel = VmState.RUNNING

    def __init__(
        self,
        copy: VmCopy,
        snapshot: int,
        *,
        incarnation: int,
        context: MigrationContext,
        images: Stubs[ImagesStub],
    ) -> None:
        self.order = f"snapshot-{snapshot}"
        self.host = copy.host
        self.progress = OrderProgress()
        self._copy = copy
        self._context = context
        self._writer = MemoryImageWriter(copy, context, images, self.progress, snapshot=snapshot)
        self._interruption = Interruption()
        host, vm, group = copy.host, copy.vm, context.host_group
        self._load = PackingLoad(host, incarnation, group, context.clock, context.dom0)
        _, self._boot = group.guest(host, vm)
        with group.change() as fleet:
            self._spec = fleet.spec(host, vm)
            ram = fleet.memories.take(host, vm, self._spec)
            memory = ram.take_all()
            digest = ram.digest()
            fleet.memories.keep(host, vm, ram, fleet.now_s)
            counters = fleet.migrations.counters_of(host, vm)
        guest = GuestState(counters, context.ledgers.transfer.export_ledger(host, vm))
        ports = context.switches.export(vm)
        self._final = pb.Final(
            memory_digest=digest,
            guest=guest.packed(),
            ports=ports,
            memory_origin=pb.MemoryOrigin(vm_number=vm, snapshot=snapshot),
        )
        self._memory = SavedMemory(memory)
        self.progress.total_bytes = size_bytes(memory)
        self._counted_s = context.clock.now()
        self._faults = 0  # pages saved since then

    def cancel(self) -> None:
        """Leave the memory incomplete."""
        self._interruption.interrupt(Refused("it was cancelled"))

    async def run(self) -> None:
        """Store the memory; the outcome is in ``progress``."""
        copy = self._copy
        try:
            with self._interruption:
                await read_swapped_pages(
                    self._context.host_group, self._context.clock, copy.host, copy.vm
                )
                while self._memory.left:
                    self._save_overwritten()
                    await self._writer.write_pages(self._memory.take(self._writer.next_pages))
                await self._writer.write_end(self._final)
            self.progress.succeed(copy.epoch)
            saved = self._memory.saved_first
            self._context.counters.snapshots.memory_bytes += self.progress.done_bytes
            log.info("memory stored", vm=str(copy), host=self.host, pages_saved_first=saved)
        except FusionError as failure:
            self.progress.fail(copy.epoch, str(failure))
        except Exception as error:
            why = self._context.background.report_failure(
                f"snapshot of {copy}", error, host=self.host, vm=copy.vm
            )
            self.progress.fail(copy.epoch, str(why))
        finally:
            self._load.end()
            self._slow_down(0.0)

    def _save_overwritten(self) -> None:
        """Save the pages that the guest has overwritten since the last part, and account for that.

        Raises ``Refused`` if the guest is gone, with the pages that are not stored yet.
        """
        copy, now_s = self._copy, self._context.clock.now()
        try:
            state, boot = self._context.host_group.guest(copy.host, copy.vm)
        except NotFound:
            state, boot = VmState.STOPPED, 0
        if not self._context.copies.has(copy) or state is VmState.STOPPED or boot != self._boot:
            raise Refused("it was stopped or restarted before its memory was saved")
        with self._context.host_group.change() as fleet:
            written = fleet.memories.written(copy.host, copy.vm, self._spec)
        pages = self._memory.save(written)
        self._context.counters.snapshots.pages_saved_first += pages
        self._load.packed(COPY_S * pages)
        self._faults += pages
        lasting_s = now_s - self._counted_s
        if lasting_s >= INTERVAL_S:
            self._slow_down(FAULT_S * self._faults / lasting_s / self._spec.vcpus)
            self._counted_s, self._faults = now_s, 0

    def _slow_down(self, share: float) -> None:
        with suppress(NotFound), self._context.host_group.change() as fleet:
            fleet.slow_down(self.host, self._copy.vm, min(share, MOST_WAITING))
