"""Copies that arrive from another datacenter: each replaces the one before once it is complete."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial
from typing import NamedTuple

from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.agents.data_copies import DataCopying, volumes_of
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.export_import.clients import TransferArrays
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.site_replication.array_turns import ArrayTurns
from cluster.roles.vrm.site_replication.descriptions import Descriptions, with_places
from cluster.roles.vrm.site_replication.instants import JointSnapshots
from cluster.roles.vrm.site_replication.records import CopyLog, newest, user_of
from cluster.roles.vrm.site_replication.volumes import KEPT, CopyVolumes
from cluster.roles.vrm.snapshots.clients import SnapshotArrays
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.convert import vm_from_message, vm_to_message
from cluster.rpc.v1 import copies_pb2 as pb
from cluster.rpc.v1 import storage_pb2
from fusion.base.reasons import LackOfRoom
from fusion.base.valid_names import cut_to_size
from fusion.errors import DatastoreFull, FusionError, InvalidInput, NotFound, Refused
from fusion.spec import VmSpec
from fusion.storage.attached_volumes import volumes_in
from fusion.vms.states import VmState

#: Most characters in the name of a VM.
_LONGEST_NAME = 63


class _Planned(NamedTuple):
    """VM of a copy that begins. If it is here already, an earlier copy has it as ``before``.

    The volumes at the indexes ``based`` have the content of the common copy.
    """

    spec: VmSpec
    before: pb.StoredCopyVm | None = None
    based: Sequence[int] = ()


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
    volumes: CopyVolumes
    contents: TransferArrays
    array_turns: ArrayTurns
    copying: DataCopying

    async def begin(self, request: pb.BeginCopyRequest) -> pb.BeginCopyReply:
        """Prepare the volumes of all VMs; return those that have the content of a common copy.

        Raises ``Refused`` if the group is served here, and ``InvalidInput``.
        """
        group, record = request.group, self.log.group(request.group)
        if record.served:
            raise Refused(f"group {group} is active at this site")
        common = [e for e in record.copies if e.HasField("id") and e.id in request.bases]
        common = [it for it in common if not any(vm.has_lost_volume for vm in self.vms_of(it))]
        base = common[-1] if common else pb.StoredCopy()
        # With several copies, the volumes may have the content of another one than the base.
        changed = record.changed or len(record.copies) > 1
        with self.core.store.transaction():
            self.discard_incoming(record)
            self.log.put(group)
        planned = self._plan(request, base)  # an error within a transaction would end the VRM
        await self.volumes.return_to(group, [e.before for e in planned if e.before is not None])
        with self.core.store.transaction():
            incoming = pb.StoredCopy(id=request.copy, begun=self.core.store.raise_counter("copy"))
            for wanted, (spec, before, _) in zip(request.vms, planned, strict=True):
                number = self._create(spec).number if before is None else before.vm_number
                incoming.vms.add(key=wanted.key, vm_number=number, spec=vm_to_message(spec))
            record.incoming.CopyFrom(incoming)
            record.changed = True
            self.log.put(group)
        await self._prepare(group, self.vms_of(incoming), planned, base if changed else None)
        try:
            for vm, wanted in zip(self.vms_of(incoming), request.vms, strict=True):
                await self._set_data(vm, wanted.data_bytes)
        except DatastoreFull as lack:
            self.core.spawn(self._abandon(group, request.copy))
            raise Refused(LackOfRoom(str(lack))) from None
        return pb.BeginCopyReply(
            base=base.id if base.vms else None,
            based=[pb.BasedVolumes(indexes=each.based) for each in planned],
            now_s=self.core.clock.now(),
            begun=incoming.begun,
        )

    async def _set_data(self, vm: Vm, sizes: Sequence[int]) -> None:
        """Take the space for the data of each volume. Raises ``DatastoreFull``."""
        for (volume, spec), size_bytes in zip(volumes_of(vm).items(), sizes, strict=False):
            if size_bytes:
                await self.copying.set_data(volume, spec.array, size_bytes)

    async def _prepare(
        self, group: str, vms: Sequence[Vm], planned: Sequence[_Planned], base: pb.StoredCopy | None
    ) -> None:
        """Give each volume the content of the ``base``, unless it has that, or else none."""
        pairs = list(zip(vms, planned, strict=True))
        await self._create_volumes([vm for vm, each in pairs if each.before is None])
        await self._begin_epochs(vms)
        if base is not None:
            await self._revert_to_base(group, base)
        was_reset = base is not None
        for vm, (spec, before, based) in pairs:
            if before is not None:
                erased = [index for index, _ in vm.spec.indexed_volumes() if index not in based]
                await self.volumes.prepare(group, vm, spec, erased)
                was_reset |= bool(erased)
        if was_reset:  # a late repetition of these requests would undo what arrives
            await self._begin_epochs(vms)

    async def _revert_to_base(self, group: str, base: pb.StoredCopy) -> None:
        """Revert to the common copy. If its snapshots are gone, the next attempt sends everything.

        A VM loses its newer snapshots when it restarts from a copy of its local disks.
        """
        try:
            await self.revert(base)
        except NotFound:
            base.ClearField("id")
            base.complete = False
            self.log.put(group)
            raise

    async def _begin_epochs(self, vms: Sequence[Vm]) -> None:
        """Have the arrays refuse all earlier requests about ``vms``."""
        with self.core.store.transaction():
            for vm in vms:
                self.core.inventory.epochs.raise_epoch(vm)
        await self.instants.bar_older_epochs(vms)

    def check(self, request: pb.BeginCopyRequest) -> None:
        """Raise ``InvalidInput`` if the VMs of a copy cannot be here."""
        self._plan(request, pb.StoredCopy())

    def _plan(self, request: pb.BeginCopyRequest, base: pb.StoredCopy) -> list[_Planned]:
        """Return the plan for each VM; one that is here already is kept wherever possible."""
        record = self.log.group(request.group)
        own = {each.vm_number for copy in (*record.copies, record.incoming) for each in copy.vms}
        known = {each.key: each for copy in (*record.copies, base) for each in copy.vms}
        in_base = {each.key for each in base.vms}
        planned, taken = list[_Planned](), set[str]()
        for wanted in request.vms:
            there = self.core.inventory.vm_named(wanted.spec.name)
            if there is not None and there.number not in own:
                raise InvalidInput(
                    f"VM {there.title} already exists; delete one of the two, or leave it out of "
                    "the group"
                )
            before, spec = known.get(wanted.key), None
            vm = None if before is None else self.core.inventory.vms.get(before.vm_number)
            if before is not None and vm is not None and not vm.has_lost_volume:
                snapshot = before.snapshot
                spec = self.descriptions.update(wanted, vm.spec, snapshot, request.places, taken)
            if spec is None or vm is None:
                planned.append(_Planned(self.descriptions.new(wanted, request.places, taken)))
                continue
            indexes = volumes_in(vm.spec, snapshot) if wanted.key in in_base else ()
            planned.append(_Planned(spec, before, [e for e in indexes if e not in wanted.whole]))
        self.volumes.check_names((each.spec for each in planned), own, record.added_volumes)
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
                await self.restore(group)
                self.log.put(group)

    async def restore(self, group: str) -> None:
        """Return the volumes of a group to its newest complete copy, if they may differ."""
        record = self.log.group(group)
        if record.changed and record.copies:
            copy = newest(record)
            await self.volumes.return_to(group, copy.vms)
            await self._begin_epochs(self.vms_of(copy))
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
            record.ClearField("added_volumes")
            record.changed = False
            self.delete(record, before - {vm.number for vm in vms})
            for vm, spec in zip(vms, specs, strict=True):
                placed = with_places(spec, vm.spec)
                if vm.spec != placed:
                    self.core.inventory.catalog.configure(vm, placed, unsure=False)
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
        """Delete VMs of copies, or later if tasks read them; within a transaction.

        One with snapshots, linked clones or templates that operators made here is kept as a VM of
        its own.
        """
        numbers = numbers | set(record.unused)
        del record.unused[:]
        for vm in map(self.core.inventory.vms.get, sorted(numbers)):
            if vm is None or vm.state is not VmState.CREATING:
                continue
            if self.instants.log.shown(vm) or self.volumes.has_snapshots(vm):
                self._keep(vm, "has snapshots")
                continue
            if self._has_image(vm):
                self._keep(vm, "holds the base image for linked clones or templates")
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

    def keep_unused(self, record: pb.StoredGroup) -> None:
        """Keep the VMs that tasks still read, since no further copy arrives to delete them."""
        for vm in filter(None, map(self.core.inventory.vms.get, record.unused)):
            self._keep(vm, "is being read by a task")
        del record.unused[:]

    def _has_image(self, vm: Vm) -> bool:
        log = self.instants.log
        users = (user for each in log.of_vm(vm) for user in log.references.users(each.number))
        return any(user.kind in ("vm", "template") for user in users)

    def _keep(self, vm: Vm, why: str) -> None:
        self.core.inventory.catalog.created([vm])
        self.set_aside(vm, f"no longer holds a copy, but {why}")

    def set_aside(self, vm: Vm, why: str) -> None:
        """Keep a VM under another name, since the other datacenter has the VM of its name."""
        title = vm.title
        self.core.inventory.catalog.configure(vm, self._with_free_name(vm.spec), unsure=False)
        text = f"VM {title} {why}; it has been kept as stopped VM {vm.name}"
        self.core.events.emit_about(vm, Severity.WARNING, KEPT, text)

    # Steps

    def _incoming(self, request: pb.WriteCopyRequest | pb.CompleteCopyRequest) -> pb.StoredCopy:
        group, record = request.group, self.log.group(request.group)
        if (record.incoming.id, record.incoming.begun) != (request.copy, request.begun):
            raise Refused(
                f"another copy of group {group} has started, or this one is already complete"
            )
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
        empty = tuple(volume.with_data_of(None) for volume in spec.volumes)  # until it is complete
        (vm,) = self.core.inventory.catalog.create([(replace(spec, volumes=empty), "")])
        return vm

    def _with_free_name(self, spec: VmSpec) -> VmSpec:
        """Return ``spec`` with names for as long as another VM has or gets its own."""
        while True:
            end = f"-{self.core.store.raise_counter('copy')}"
            name = cut_to_size(spec.name, _LONGEST_NAME - len(end)) + end
            if self.core.inventory.vm_named(name) is None:
                volumes = (replace(each, name="") for each in spec.volumes)
                return replace(spec, name=name, volumes=tuple(volumes))

    async def _create_volumes(self, vms: Sequence[Vm]) -> None:
        for array in dict.fromkeys(array for vm in vms for array in vm.spec.arrays):
            there = [vm for vm in vms if array in vm.spec.arrays]
            refused = await self.contents.insist(partial(self.arrays.create_volumes, array, there))
            for reason in refused.values():
                raise FusionError(reason)
