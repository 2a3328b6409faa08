"""Copies that arrive from another datacenter: each replaces the one before once it is complete."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.export_import.clients import TransferArrays
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.site_replication.array_turns import ArrayTurns
from cluster.roles.vrm.site_replication.descriptions import Descriptions
from cluster.roles.vrm.site_replication.instants import JointSnapshots
from cluster.roles.vrm.site_replication.records import CopyLog, newest, user_of
from cluster.roles.vrm.snapshots.clients import SnapshotArrays
from cluster.roles.vrm.volumes.clients import VolumeArrays
from cluster.rpc.convert import vm_from_message, vm_to_message
from cluster.rpc.v1 import copies_pb2 as pb
from cluster.rpc.v1 import storage_pb2
from fusion.errors import FusionError, InvalidInput, NotFound, Refused
from fusion.spec import VmSpec
from fusion.storage.attached_volumes import id_of
from fusion.vms.states import VmState


@dataclass(eq=False)
class IncomingCopies:
    """Receives copies. VMs that get their content are in state creating.

    Their volumes differ from the newest copy only while the next one arrives.
    """

    core: Core
    _: KW_ONLY
    log: CopyLog
    descriptions: Descriptions
    instants: JointSnapshots
    arrays: ArrayClient
    snapshot_arrays: SnapshotArrays
    volume_arrays: VolumeArrays
    contents: TransferArrays
    array_turns: ArrayTurns

    async def begin(self, request: pb.BeginCopyRequest) -> pb.BeginCopyReply:
        """Prepare the volumes of all VMs; return which of them have the content of a common copy.

        Raises ``Refused`` if the group is served here, and ``InvalidInput``.
        """
        record = self.log.group(request.group)
        if record.served:
            raise Refused(f"group {request.group} is served here")
        common = [copy for copy in record.copies if copy.id in request.bases]
        base = common[-1] if common else pb.StoredCopy()
        # With several copies, the volumes may have the content of another one than the base.
        changed = record.changed or len(record.copies) > 1
        with self.core.store.transaction():
            self.discard_incoming(record)
            self.log.put(request.group)
        planned = self._plan(request, base)  # an error within a transaction would end the VRM
        kept = [vm is not None for vm, _ in planned]
        with self.core.store.transaction():
            incoming = pb.StoredCopy(id=request.copy, begun=self.core.store.raise_counter("copy"))
            for wanted, (old, spec) in zip(request.vms, planned, strict=True):
                vm = old or self._create(spec)
                self.core.inventory.epochs.raise_epoch(vm)
                incoming.vms.add(key=wanted.key, vm_number=vm.number, spec=vm_to_message(spec))
            record.incoming.CopyFrom(incoming)
            record.changed = True
            self.log.put(request.group)
        vms = self.vms_of(incoming)
        await self._create_volumes([vm for vm, old in zip(vms, kept, strict=True) if not old])
        await self.instants.bar_older_epochs(vms)
        if changed:
            await self.revert(base)
        await self._enlarge(incoming)
        return pb.BeginCopyReply(
            base=base.id if base.vms else None,
            changes_only=kept,
            now_s=self.core.clock.now(),
            begun=incoming.begun,
        )

    def check(self, request: pb.BeginCopyRequest) -> None:
        """Raise ``InvalidInput`` if the VMs of a copy cannot be here."""
        self._plan(request, pb.StoredCopy())

    def _plan(
        self, request: pb.BeginCopyRequest, base: pb.StoredCopy
    ) -> list[tuple[Vm | None, VmSpec]]:
        """Return the specification of each VM, after the one here that it has in ``base``."""
        record = self.log.group(request.group)
        own = {each.vm_number for copy in (*record.copies, record.incoming) for each in copy.vms}
        known = {each.key: each.vm_number for each in base.vms}
        planned, taken = list[tuple[Vm | None, VmSpec]](), set[str]()
        for wanted in request.vms:
            there = self.core.inventory.vm_named(wanted.spec.name)
            if there is not None and there.number not in own:
                raise InvalidInput(
                    f"there is a VM {there.title} already; delete one of them, or leave it out"
                )
            vm, spec = self.core.inventory.vms.get(known.get(wanted.key, 0)), None
            if vm is not None and not wanted.whole:
                spec = self.descriptions.update(wanted, vm.spec, request.places, taken)
            if spec is None:
                vm, spec = None, self.descriptions.new(wanted, request.places, taken)
            planned.append((vm, spec))
        return planned

    async def write(self, request: pb.WriteCopyRequest) -> None:
        """Write blocks. Raises ``Refused`` if another copy was begun, or without room."""
        incoming = self._incoming(request)
        vm = self.core.inventory.vms[incoming.vms[request.vm].vm_number]
        index, volume = vm.spec.indexed_volumes()[request.volume]
        blocks = storage_pb2.WriteRequest(
            vm_number=vm.number, index=index, epoch=vm.epoch, blocks=request.blocks
        )
        try:
            async with self.array_turns[volume.array]:
                await self.contents.write_blocks(volume.array, blocks)
        except Refused:
            self.core.spawn(self._abandon(request.group, request.copy))
            raise

    async def _abandon(self, group: str, copy: pb.CopyId) -> None:
        """Free the space of a copy that an array did not take."""
        async with self.log.turns[group]:
            record = self.log.group(group)
            if not record.HasField("incoming") or record.incoming.id != copy:
                return
            with self.core.store.transaction():
                self.discard_incoming(record)
                self.log.put(group)
            with suppress(FusionError):  # the next copy does it otherwise
                await self.restore(record)
                self.log.put(group)

    async def restore(self, record: pb.StoredGroup) -> None:
        """Return the volumes of a group to its newest complete copy, if they may differ."""
        if record.changed and record.copies:
            copy = newest(record)
            vms = self.vms_of(copy)
            with self.core.store.transaction():
                for vm in vms:
                    self.core.inventory.epochs.raise_epoch(vm)
            await self.instants.bar_older_epochs(vms)
            await self.revert(copy)
        record.changed = False

    async def complete(self, request: pb.CompleteCopyRequest) -> None:
        """Keep what has arrived, in place of the copy before."""
        group, record = request.group, self.log.group(request.group)
        if record.copies and record.copies[-1].id == request.copy:
            return
        incoming = self._incoming(request)
        vms = self.vms_of(incoming)
        snapshots, _ = await self.instants.take(vms, user_of(group))
        copy = pb.StoredCopy(id=request.copy, instant_s=request.instant_s, complete=True)
        for snapshot, each in zip(snapshots, incoming.vms, strict=True):
            copy.vms.add(key=each.key, vm_number=each.vm_number, snapshot=snapshot.number)
        with self.core.store.transaction():
            specs = [vm_from_message(each.spec) for each in incoming.vms]
            before = {each.vm_number for old in record.copies for each in old.vms}
            del record.copies[:]
            record.copies.append(copy)
            record.ClearField("incoming")
            record.changed = False
            self.delete(record, before - {vm.number for vm in vms})
            for vm, spec in zip(vms, specs, strict=True):
                if vm.spec != spec:
                    self.core.inventory.catalog.configure(vm, spec, unsure=False)
            self.log.put(group)
            self.core.hooks.copy_arrived(group)

    async def revert(self, copy: pb.StoredCopy) -> None:
        """Return the volumes of copies to the content of ``copy``, at their present epochs."""
        calls = []
        for each in copy.vms:
            snapshot = self.instants.log.get(each.snapshot)
            if snapshot is None or snapshot.vm.deleted:
                raise NotFound(f"the copy of VM {each.key} is gone")
            snapshot.epoch = snapshot.vm.epoch
            calls += [
                self.contents.insist(partial(self.snapshot_arrays.revert, array, snapshot))
                for array in snapshot.arrays
            ]
        await asyncio.gather(*calls)

    def delete(self, record: pb.StoredGroup, numbers: set[int]) -> None:
        """Delete VMs of copies, or later if clones read them; within a transaction."""
        numbers = numbers | set(record.unused)
        del record.unused[:]
        for vm in map(self.core.inventory.vms.get, sorted(numbers)):
            if vm is None or vm.state is not VmState.CREATING:
                continue
            try:
                self.core.hooks.check_deletable(vm)
            except Refused:
                record.unused.append(vm.number)
                self.core.inventory.catalog.configure(
                    vm, self._with_free_name(vm.spec), unsure=False
                )
                continue
            self.descriptions.volumes.delete(vm)
            self.core.hooks.vm_deleted(vm)

    # Steps

    def _incoming(self, request: pb.WriteCopyRequest | pb.CompleteCopyRequest) -> pb.StoredCopy:
        group, record = request.group, self.log.group(request.group)
        if (record.incoming.id, record.incoming.begun) != (request.copy, request.begun):
            raise Refused(f"another copy of group {group} was begun, or this one is complete")
        return record.incoming

    def vms_of(self, copy: pb.StoredCopy) -> list[Vm]:
        """Return the VMs of a copy that exist."""
        found = (self.core.inventory.vms.get(each.vm_number) for each in copy.vms)
        return [vm for vm in found if vm is not None]

    def discard_incoming(self, record: pb.StoredGroup) -> None:
        """Delete the VMs that only an incomplete copy has."""
        before = {each.vm_number for copy in record.copies for each in copy.vms}
        self.delete(record, {each.vm_number for each in record.incoming.vms} - before)
        record.ClearField("incoming")

    def _create(self, spec: VmSpec) -> Vm:
        """Create the VM of a copy; it has another name while one of that name is replaced."""
        if self.core.inventory.vm_named(spec.name) is not None:
            spec = self._with_free_name(spec)
        (vm,) = self.core.inventory.catalog.create([(spec, "")])
        return vm

    def _with_free_name(self, spec: VmSpec) -> VmSpec:
        """Return ``spec`` with a name for as long as another VM has or gets its own."""
        return replace(spec, name=f"{spec.name}-{self.core.store.raise_counter('copy')}")

    async def _enlarge(self, incoming: pb.StoredCopy) -> None:
        """Enlarge the volumes that have grown at the other datacenter."""
        for vm, stored in zip(self.vms_of(incoming), incoming.vms, strict=True):
            volumes = vm_from_message(stored.spec).volumes
            if volumes == vm.spec.volumes:
                continue
            for (index, here), wanted in zip(vm.spec.indexed_volumes(), volumes, strict=True):
                identity = id_of(vm.number, index, here)
                await self.contents.insist(
                    partial(self.volume_arrays.resize, identity, here, wanted.size_bytes)
                )
            self.core.inventory.catalog.configure(
                vm, replace(vm.spec, volumes=volumes), unsure=False
            )

    async def _create_volumes(self, vms: Sequence[Vm]) -> None:
        for array in dict.fromkeys(array for vm in vms for array in vm.spec.arrays):
            there = [vm for vm in vms if array in vm.spec.arrays]
            refused = await self.contents.insist(partial(self.arrays.create_volumes, array, there))
            for reason in refused.values():
                raise FusionError(reason)
