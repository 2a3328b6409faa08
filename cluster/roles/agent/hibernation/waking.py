"""Wake of a hibernated VM on a host: from the reading of its image until its guest resumes."""

from __future__ import annotations

from collections.abc import Callable

import grpc

from cluster.roles.agent.hibernation.memory_image import MemoryImageReader, image_name
from cluster.roles.agent.hibernation.progress import OrderProgress
from cluster.roles.agent.migration.arrival import Arrival, resume
from cluster.roles.agent.migration.context import MigrationContext
from cluster.roles.agent.migration.handover import request_hand_over
from cluster.roles.agent.vms.starter import parse_vm_number, parse_vm_spec
from cluster.roles.agent.vms.vm_copy import Beginning
from cluster.roles.agent.vms.volume_opening import WantedVm
from cluster.rpc.errors import reason_of
from cluster.rpc.v1 import agent_pb2, images_pb2, storage_pb2
from cluster.rpc.v1.images_pb2_grpc import ImagesStub
from cluster.runtime.interruption import Interruption
from cluster.runtime.log import Logger
from cluster.runtime.network import Stubs
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.vms.states import VmState, vm_id

log = Logger(__name__)


class Wake:
    """One wake. Before the grant of the home array, any failure leaves the VM hibernated."""

    state_after_cancel = VmState.HIBERNATED

    def __init__(
        self,
        message: agent_pb2.WakeVmRequest,
        check: Callable[[], None],
        context: MigrationContext,
        images: Stubs[ImagesStub],
    ) -> None:
        """Reserve room for the VM. Raises ``InvalidInput``, and ``Refused`` without room."""
        domain, command = message.domain, message.command
        self.order = message.order
        self.host, self.vm = command.host, parse_vm_number(domain.vm)
        self.progress = OrderProgress()
        spec = parse_vm_spec(domain.vm, domain.spec)
        if not spec.volumes or not 0 < message.image_epoch < domain.epoch:
            raise InvalidInput(f"VM {domain.vm} has no image for epoch {message.image_epoch}")
        self._incarnation = command.incarnation
        self._domain = domain
        self._image_epoch = message.image_epoch
        self._linked = message.linked
        self._wanted = WantedVm(self.vm, domain.epoch, spec)
        self._check_session = check
        self._context = context
        self._images = images
        self._reader = MemoryImageReader(self.vm, spec)
        self._interruption = Interruption()
        self._cancelled = False
        for array in spec.arrays:
            if array not in context.surroundings.arrays:
                raise Refused(
                    f"host {self.host} is not connected to storage {array}, where the VM has a "
                    "volume"
                )
        with context.host_group.change() as fleet:
            fleet.migrations.expect(self.host, self.vm, spec)

    def cancel(self) -> None:
        """Leave the VM hibernated. Raises ``Refused`` if the array decides already."""
        if self._cancelled:
            return  # a repetition
        if self.progress.deciding or self.progress.ended.is_set():
            raise Refused(f"it is too late to stop VM {self._domain.vm} from waking")
        self._cancelled = True
        self._interruption.interrupt(Refused("it was cancelled"))

    async def run(self) -> None:
        """Wake the VM; the outcome is in ``progress``."""
        try:
            with self._interruption:
                await self._read_image()
            self._check_session()  # the VRM may have judged this host dead, and given the wake up
            self.progress.deciding = True
            await self._take_over()
        except FusionError as failure:
            log.info("VM not woken", vm=vm_id(self.vm), host=self.host, reason=str(failure))
            self.progress.fail(self._image_epoch, str(failure))
        except Exception as error:
            why = self._context.background.report_failure(
                f"waking VM {vm_id(self.vm)}", error, host=self.host, vm=self.vm
            )
            self.progress.fail(self._image_epoch, str(why))
        finally:
            with self._context.host_group.change() as fleet:
                fleet.migrations.drop_expected(self.host, self.vm)

    async def _read_image(self) -> None:
        """Read the whole image.

        Any failure ends the wake. So a host that was cut off for longer than a call takes does not
        request a VM that may have been woken elsewhere.
        """
        home, clock = self._wanted.spec.volumes[0].array, self._context.clock
        limit_s, part = self._context.surroundings.lease_s / 2, 0
        while not self._reader.complete:
            request = images_pb2.ReadMemoryRequest(
                vm_number=self.vm, image_epoch=self._image_epoch, from_part=part, at_most=1
            )
            sent_s = clock.now()
            try:
                async for reply in self._images[home].ReadMemory(request, timeout=limit_s):
                    self._reader.read(reply.part)
                    self.progress.done_bytes += reply.part.stored_bytes
                    part += 1
            except grpc.aio.AioRpcError as failure:
                why = f"storage {home} did not return its memory: {reason_of(failure)}"
                raise Refused(why) from None
            if clock.now() - sent_s > limit_s:
                raise Refused(f"host {self.host} was suspended")
            if part <= request.from_part:
                raise Refused(f"storage {home} has only {part} parts of its memory")

    async def _take_over(self) -> None:
        """Request the VM from its home array, and resume its guest."""
        context, spec = self._context, self._wanted.spec
        guest, home = self._reader.guest(), spec.volumes[0].array
        request = storage_pb2.HandOverRequest(
            host=self.host,
            incarnation=self._incarnation,
            vm_number=self.vm,
            from_epoch=self._image_epoch,
            to_epoch=self._wanted.epoch,
        )
        reply, sent_s = await request_hand_over(
            context.arrays,
            home,
            request,
            time_limit_s=context.surroundings.renewal_s,
            clock=context.clock,
        )
        if not reply.granted:
            raise Refused(
                f"storage {home} has it at epoch {reply.epoch}, so its image is no longer valid"
            )
        arrival = Arrival(
            host=self.host,
            incarnation=self._incarnation,
            wanted=self._wanted,
            seed=self._domain.seed,
            guest=guest,
            ram=self._reader.ram,
            ports=self._reader.ports(self._domain.ports),
            origin=image_name(self.vm, self._image_epoch),
            memory_origin=self._reader.memory_origin if self._linked else None,
            beginning=Beginning.WAKE,
            faulty_for_s=self._reader.faulty_for_s,
        )
        await resume(arrival, sent_s + float(reply.lease_s), context)
        log.info("VM woken", vm=vm_id(self.vm), host=self.host)
        self.progress.succeed(self._wanted.epoch)
