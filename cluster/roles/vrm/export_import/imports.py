"""Imports of VMs: a VM exists for others once all of its content has arrived, or not at all.

Until then it is in state creating, which no order of an operator changes. The VRM writes to its
volumes as a host would, at the first epoch of the VM.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial

import grpc

from cluster.roles.vrm.agents.array_client import ArrayClient, HomeArrayClient
from cluster.roles.vrm.export_import.clients import TransferArrays
from cluster.roles.vrm.export_import.ends import IMPORT, LEFT, TransferTasks
from cluster.roles.vrm.export_import.incoming import IncomingPieces, refuse
from cluster.roles.vrm.export_import.translation import Translation
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.build import CheckCards
from cluster.roles.vrm.tasks.kinds import RESTARTED
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.volumes import VmVolumes
from cluster.rpc.v1 import images_pb2, storage_pb2
from cluster.rpc.v1 import transfers_pb2 as pb
from fusion.errors import FusionError, InvalidInput, Refused
from fusion.spec import VmSpec
from fusion.units import format_size
from fusion.vms.states import VmState
from fusion.vms.validation import complete_spec


@dataclass(eq=False)
class VmImports(TransferTasks):
    """Makes VMs from what senders have exported, each as a task that ends with its call."""

    _: KW_ONLY
    translation: Translation
    volumes: VmVolumes
    arrays: ArrayClient
    homes: HomeArrayClient
    contents: TransferArrays
    check_cards: CheckCards

    def __post_init__(self) -> None:
        self.core.kinds.register(IMPORT, self._resume, self.cancel)

    async def receive(self, pieces: AsyncIterator[pb.TransferPiece]) -> Task:
        """Make a VM; return its task, which has ended. Any error leaves nothing behind.

        Raises ``InvalidInput`` before anything exists if something is missing here.
        """
        incoming = IncomingPieces(pieces, self.core.clock)
        order = await incoming.order()
        await self._check_room(self._checked(order), order.totals)
        vm, task = self._begin(order, self._checked(order))  # names may have been taken since
        try:
            await self._create_volumes(vm)
            image_epoch = await self._receive_content(vm, order, task, incoming)
        except FusionError as failure:
            self._undo(vm, task, str(failure))
            raise
        except asyncio.CancelledError, grpc.aio.BaseError:
            self.end_later(partial(self._undo, vm, task, LEFT))
            raise
        self._complete(vm, task, image_epoch, order.vm.cpu_generation)
        return task

    # Checks

    def _checked(self, order: pb.ImportOrder) -> VmSpec:
        """Return the specification of the new VM. Raises ``InvalidInput`` and ``Refused``."""
        if self.core.tasks.of_request(order.request_id) is not None:
            raise Refused("this import was already requested; use a new request_id for each import")
        spec = self.translation.spec(order)
        spec = spec.in_cluster(self.core.inventory.cluster(spec.cluster))
        existing = self.core.inventory.vm_named(spec.name)
        if existing is not None:
            raise InvalidInput(f"VM {existing.title} already exists; specify another NAME")
        hosts = [host.spec for host in self.core.inventory.hosts_of(spec.cluster)]
        spec = self.volumes.with_volumes(complete_spec(spec, hosts))
        try:
            self.check_cards(spec, None)
        except InvalidInput as problem:
            new_cards = tuple(replace(card, address="", mac="") for card in spec.vnics)
            self.check_cards(replace(spec, vnics=new_cards), None)  # raises all other mistakes
            raise InvalidInput(f"{problem}, or pass --new-addresses") from None
        return spec

    async def _check_room(self, spec: VmSpec, totals: pb.TransferEnd) -> None:
        """Raise ``InvalidInput`` if a datastore has no room for the content."""
        needed_bytes: dict[tuple[str, str], int] = {}
        stored_bytes = [*totals.stored_bytes, *(0 for _ in spec.volumes)]
        for index, volume in enumerate(spec.volumes):
            size_bytes = stored_bytes[index] if volume.thin else volume.size_bytes
            size_bytes += totals.memory_bytes if index == 0 else 0
            key = volume.array, volume.datastore
            needed_bytes[key] = needed_bytes.get(key, 0) + size_bytes
        for (array, name), size_bytes in needed_bytes.items():
            for datastore in (await self.arrays.datastores(array)).datastores:
                free_bytes = datastore.capacity_bytes - datastore.allocated_bytes
                if datastore.name == name and size_bytes > free_bytes:
                    raise InvalidInput(
                        f"datastore {name} has {format_size(max(free_bytes, 0))} free, but the VM "
                        f"needs {format_size(size_bytes)}; choose another --datastore"
                    )

    # Steps

    def _begin(self, order: pb.ImportOrder, spec: VmSpec) -> tuple[Vm, Task]:
        with self.core.store.transaction():
            (vm,) = self.core.inventory.catalog.create([(spec, "")])
            self.core.inventory.epochs.raise_epoch(vm)
            task = self.core.tasks.open(IMPORT, vm.id, vm.name, order.request_id)
            self.core.tasks.unlock(task)
            return vm, task

    async def _create_volumes(self, vm: Vm) -> None:
        """Create the volumes of ``vm``, and open them at its epoch."""
        for array in vm.spec.arrays:
            refused = await self.contents.insist(partial(self.arrays.create_volumes, array, [vm]))
            if refused:
                raise FusionError(refused[vm.number])
            opened = {vm.number: vm.epoch}
            await self.contents.insist(partial(self.arrays.fence, array, opened))

    async def _receive_content(
        self, vm: Vm, order: pb.ImportOrder, task: Task, incoming: IncomingPieces
    ) -> int:
        """Write all pieces; return the epoch of the memory image, 0 if there is none."""
        expected, received = order.totals, pb.TransferEnd()
        received.blocks.extend(0 for _ in order.vm.spec.volumes)
        received.stored_bytes.extend(0 for _ in order.vm.spec.volumes)
        image_epoch = self.core.inventory.epochs.reserve_epochs(vm)[0] if order.vm.memory else 0
        total_bytes = sum(expected.stored_bytes) + expected.memory_bytes
        async for piece in incoming:
            self.check_wanted(task)
            if piece.HasField("blocks"):
                await self._write_blocks(vm, piece.blocks, received)
            elif piece.HasField("memory") and image_epoch:
                await self._write_memory(vm, image_epoch, piece.memory, received)
            else:
                refuse("it contains an unexpected part")
            done_bytes = sum(received.stored_bytes) + received.memory_bytes
            self.core.tasks.progress(task, min(done_bytes / max(total_bytes, 1), 1.0))
        if not received == expected == incoming.end:
            refuse("some parts are missing")
        if image_epoch:
            await self._make_valid(vm, image_epoch, received.memory_parts)
        return image_epoch

    async def _write_blocks(
        self, vm: Vm, written: pb.VolumeBlocks, received: pb.TransferEnd
    ) -> None:
        if written.volume >= len(received.blocks):
            refuse(f"it contains blocks for volume {written.volume}, which the VM doesn't have")
        received.blocks[written.volume] += len(written.blocks)
        received.stored_bytes[written.volume] += sum(one.size_bytes for one in written.blocks)
        request = storage_pb2.WriteRequest(
            vm_number=vm.number, index=written.volume, epoch=vm.epoch, blocks=written.blocks
        )
        await self.contents.write_blocks(vm.spec.volumes[written.volume].array, request)

    async def _write_memory(
        self, vm: Vm, image_epoch: int, part: images_pb2.MemoryPart, received: pb.TransferEnd
    ) -> None:
        received.memory_parts += 1
        received.memory_bytes += part.stored_bytes
        request = images_pb2.WriteMemoryRequest(
            vm_number=vm.number, epoch=vm.epoch, image_epoch=image_epoch, parts=[part]
        )
        await self.contents.write_memory(vm.spec.volumes[0].array, request)

    async def _make_valid(self, vm: Vm, image_epoch: int, parts: int) -> None:
        """Make the memory the image of ``vm``, which is hibernated then."""
        request = images_pb2.WriteMemoryRequest(
            vm_number=vm.number, epoch=vm.epoch, image_epoch=image_epoch, total_parts=parts
        )
        await self.contents.write_memory(vm.spec.volumes[0].array, request)
        reply = await self.contents.insist(lambda: self.homes.hand_over(vm, vm.epoch, image_epoch))
        if not reply.granted:
            refuse("its memory is incomplete")

    # Ends

    def _complete(self, vm: Vm, task: Task, image_epoch: int, cpu_generation: str) -> None:
        with self.core.store.transaction():
            self.core.inventory.catalog.created([vm])
            if image_epoch:
                self.core.inventory.vm_states.hibernate(vm, image_epoch, cpu_generation)
            self.end(vm, task)

    def _undo(self, vm: Vm, task: Task, reason: str) -> None:
        """Delete what exists of ``vm``."""
        with self.core.store.transaction():
            self.end(vm, task, reason)
            self.volumes.delete(vm)

    def _resume(self, task: Task) -> None:
        """Undo an import that a restart of the VRM interrupted."""
        vm = self.core.inventory.known_vm(task.entity)
        reason = f"{RESTARTED}, which aborted the import; try again"
        if vm is not None and vm.state is VmState.CREATING:
            self._undo(vm, task, reason)
        else:
            self.core.tasks.fail(task, reason)
