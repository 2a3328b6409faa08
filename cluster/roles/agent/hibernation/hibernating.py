"""Hibernation of a VM at its host: from the pause of its guest until its array has decided."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.agent.hibernation.memory_image import image_name, size_bytes
from cluster.roles.agent.hibernation.progress import OrderProgress
from cluster.roles.agent.hibernation.writing import MemoryImageWriter
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.handover import GuestState, origin_to_message, request_hand_over
from cluster.roles.agent.migration.memory_digest import MemoryDigest
from cluster.roles.agent.vms.swapped_pages import read_swapped_pages
from cluster.roles.agent.vms.vm_copy import FreezeCause, VmCopy
from cluster.rpc.v1 import migration_pb2 as pb
from cluster.rpc.v1 import storage_pb2
from cluster.rpc.v1.images_pb2_grpc import ImagesStub
from cluster.runtime.interruption import Interruption
from cluster.runtime.log import Logger
from cluster.runtime.network import Stubs
from fusion.errors import FusionError, Refused
from fusion.hosts.memory.ram import GuestRam
from fusion.vms.states import VmState

log = Logger(__name__)


@dataclass(frozen=True, slots=True)
class HibernationEpochs:
    """Epochs of a VM: that of its copy, of its image, and of the copy if its host takes it back."""

    now: int
    image: int
    back: int


class Hibernation:
    """One hibernation, which begins with the pause of the guest.

    The guest stays paused until the home array has decided: it grants the VM to the image, or back
    to the host. Until its answer nobody else can tell which.
    """

    state_after_cancel = VmState.RUNNING

    def __init__(
        self,
        order: str,
        copy: VmCopy,
        *,
        epochs: HibernationEpochs,
        incarnation: int,
        context: MigrationContext,
        images: Stubs[ImagesStub],
    ) -> None:
        """Raises ``Refused`` if the VM does not run."""
        self.order = order
        self.host, self.vm = copy.host, copy.vm
        self.progress = OrderProgress()
        self._copy = copy
        self._epochs = epochs
        self._incarnation = incarnation
        self._context = context
        self._images = images
        self._interruption = Interruption()
        self._cancelled = False
        context.copies.hibernate(copy)
        self._ram = self._take_memory()

    def _take_memory(self) -> GuestRam:
        with self._context.host_group.change() as fleet:
            return fleet.memories.take(self.host, self.vm, fleet.spec(self.host, self.vm))

    def cancel(self) -> None:
        """Let the guest go on. Raises ``Refused`` if the array decides already."""
        if self._cancelled:
            return  # a repetition
        if self.progress.deciding or self.progress.ended.is_set():
            raise Refused(f"it is too late to stop {self._copy} from hibernating")
        self._cancelled = True
        self._interruption.interrupt(Refused("it was cancelled"))

    async def run(self) -> None:
        """Hibernate the VM; the outcome is in ``progress``."""
        try:
            with self._interruption:
                await self._write_image()
            self.progress.deciding = True
            await self._commit()
        except FusionError as failure:
            await self._take_back(str(failure))
        except Exception as error:  # after any error, the array decides
            why = self._context.background.report_failure(
                f"hibernation of {self._copy}", error, host=self.host, vm=self.vm
            )
            if not self.progress.ended.is_set():
                await self._take_back(str(why))

    # The image

    async def _write_image(self) -> None:
        context, copy = self._context, self._copy
        await context.ledgers.writer.wait_for_writes(self.host, self.vm)
        await read_swapped_pages(context.host_group, context.clock, self.host, self.vm)
        memory = self._ram.take_all()
        with context.host_group.change() as fleet:
            counters = fleet.migrations.counters_of(self.host, self.vm)
            origin = origin_to_message(fleet.memories.origin(self.host, self.vm))
            faulty_for_s = fleet.guest_faults.faulty_for_s(self.host, self.vm, fleet.now_s)
        guest = GuestState(counters, context.ledgers.transfer.export_ledger(self.host, self.vm))
        digest = self._ram.digest()
        self.progress.total_bytes = size_bytes(memory)
        writer = MemoryImageWriter(
            copy, context, self._images, self.progress, image_epoch=self._epochs.image
        )
        while memory.total_pages:
            pages = next(memory.split(writer.next_pages))
            memory = memory.after(pages.total_pages)
            await writer.write_pages(pages)
        ports = context.switches.export(self.vm)
        final = pb.Final(
            memory_digest=digest,
            guest=guest.packed(),
            ports=ports,
            memory_origin=origin,
            faulty_for_s=faulty_for_s,
        )
        await writer.write_end(final)
        if not context.copies.has(copy):
            raise Refused(f"{copy} is no longer on host {self.host}")
        name = image_name(self.vm, self._epochs.image)
        context.memory_digests.left.append(MemoryDigest(name, self.vm, self._epochs.now, digest))

    # The decision

    async def _commit(self) -> None:
        """Have the home array make the image valid, and drop the copy here."""
        reply, _ = await self._hand_over(self._epochs.image)
        if reply.granted:
            self._drop()
        elif reply.epoch == self._epochs.now:
            raise Refused(f"storage {self._copy.volumes[0].array} is missing some of its memory")
        else:
            self._discard(reply.epoch)

    async def _take_back(self, why: str) -> None:
        """Have the home array return the VM to this host, where it goes on."""
        self.progress.deciding = True
        reply, sent_s = await self._hand_over(self._epochs.back)
        if reply.granted:
            home = self._copy.volumes[0].array
            until_s = sent_s + float(reply.lease_s)
            self._context.copies.reclaim(self._copy, self._epochs.back, home, until_s)
            self._go_on()
            log.info("VM does not hibernate", vm=str(self._copy), host=self.host, reason=why)
            self.progress.fail(self._epochs.back, why)
        elif reply.epoch == self._epochs.image:
            self._drop()
        else:
            self._discard(reply.epoch)

    async def _hand_over(self, epoch: int) -> tuple[storage_pb2.HandOverReply, float]:
        context = self._context
        request = storage_pb2.HandOverRequest(
            host=self.host,
            incarnation=self._incarnation,
            vm_number=self.vm,
            from_epoch=self._epochs.now,
            to_epoch=epoch,
        )
        return await request_hand_over(
            context.arrays,
            self._copy.volumes[0].array,
            request,
            time_limit_s=context.surroundings.renewal_s,
            clock=context.clock,
        )

    def _drop(self) -> None:
        self._context.copies.drop_handed_over(self._copy)
        log.info("VM hibernated", vm=str(self._copy), host=self.host)
        self.progress.succeed(self._epochs.image)

    def _discard(self, epoch: int) -> None:
        why = f"storage {self._copy.volumes[0].array} has it at epoch {epoch}"
        self._context.copies.discard([self._copy], why)
        self.progress.fail(epoch, why)

    def _go_on(self) -> None:
        """Resume the guest, if it is still here."""
        context, copy = self._context, self._copy
        if not context.copies.has(copy):
            return
        context.renewals.freeze_expired(context.clock.now())  # leases may have ended meanwhile
        context.copies.unfreeze([copy], FreezeCause.HAND_OVER, "it is staying on this host")
        with context.host_group.change() as fleet:
            fleet.hibernation.end(self.host, self.vm)
            fleet.memories.keep(self.host, self.vm, self._ram, fleet.now_s)
        context.renewals.recheck()
