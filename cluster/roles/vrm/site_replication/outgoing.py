"""Copies that are sent to another datacenter: one instant, then what changed since the last one."""

from __future__ import annotations

import asyncio
from collections import defaultdict
from collections.abc import AsyncIterator, Mapping, Sequence
from dataclasses import KW_ONLY, dataclass, field, replace
from functools import partial
from typing import NamedTuple

from cluster.roles.vrm.agents.data_copies import CopyJob, DataCopying, volumes_of
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.export_import.clients import TransferArrays
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks.build import Networks
from cluster.roles.vrm.site_replication.array_turns import ArrayTurns
from cluster.roles.vrm.site_replication.instants import JointSnapshots
from cluster.roles.vrm.site_replication.peers import Peer, ask, ask_once
from cluster.roles.vrm.site_replication.records import CopyLog, user_of
from cluster.roles.vrm.vms.sharing_check import NotForMembers, check_no_member
from cluster.rpc.convert import vm_to_message
from cluster.rpc.v1 import copies_pb2 as pb
from cluster.rpc.v1 import transfers_pb2
from cluster.runtime.interruption import Interruption
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.base.volume_id import VolumeId
from fusion.errors import FusionError, NotFound, Refused
from fusion.networks.card_numbers import by_number
from fusion.networks.switching.config import Binding
from fusion.spec import Vnic, VolumeSpec
from fusion.storage.attached_volumes import id_of, volumes_in, without_volume
from fusion.storage.data_copies import timed_bytes
from fusion.vms.states import VmState

#: Volumes of a group that are sent at the same time.
AT_ONCE = 16


class _Unrelated(Exception):
    """A volume has other content than changes since the last copy, which is all sent then."""

    def __init__(self, key: str, index: int) -> None:
        super().__init__(key, index)
        self.volume = key, index


class LoadChanges(NamedTuple):
    """Writes of the disk loads of a group."""

    waiting_bytes: int  # since the last complete copy
    bytes_s: float
    volume_bytes: int  # size of the volumes that are written now


class _Changed(NamedTuple):
    """Volume that its disk load has changed, with requests that reach it at both datacenters."""

    size_bytes: int
    array: str
    source: transfers_pb2.ReadBlocksRequest
    target: pb.WriteCopyRequest


@dataclass(slots=True)
class _Order:
    """Copy to be sent. ``whole`` has the keys and indexes of volumes that are sent as a whole.

    The clock of the peer is at least ``ahead_s``, so that no delay makes a copy seem newer there.
    """

    group: str
    vms: Sequence[Vm]
    copy: pb.StoredCopy
    peer: Peer
    turn: int
    whole: list[tuple[str, int]] = field(default_factory=list)
    ahead_s: float = 0.0
    begun: int = 0
    changed: list[_Changed] = field(default_factory=list)
    #: Whether it is the first copy of a group of the datacenter file, whose data is there already.
    is_seeded: bool = False
    data_bytes: dict[VolumeId, int] = field(default_factory=dict)
    #: Volumes whose data the peer lacks.
    unseeded: dict[VolumeId, VolumeSpec] = field(default_factory=dict)


@dataclass(eq=False)
class OutgoingCopies:
    """Sends copies. A copy that is interrupted is given up; the next one has what it lacks."""

    core: Core
    datacenter: str
    _: KW_ONLY
    log: CopyLog
    networks: Networks
    instants: JointSnapshots
    contents: TransferArrays
    array_turns: ArrayTurns
    copying: DataCopying

    async def check(self, group: str, vms: Sequence[Vm], peer: Peer) -> None:
        """Raise ``FusionError`` unless ``peer`` has everything that ``vms`` need."""
        request = pb.BeginCopyRequest(group=group, places=peer.places)
        for vm in vms:
            request.vms.add(spec=vm_to_message(vm.spec))
        await ask_once(peer, lambda stub: stub.CheckCopy, request)

    async def send(
        self, group: str, vms: Sequence[Vm], peer: Peer, turn: int, interruption: Interruption
    ) -> pb.StoredCopy:
        """Copy ``vms`` as they are at one instant; return once ``peer`` has everything.

        Raises ``FusionError``; the peer then still has the copy before.
        """
        record = self.log.group(group)
        check_copyable(group, vms)
        if record.copies and not record.served:
            raise Refused(f"group {group} is active in datacenter {peer.datacenter}")
        keys = self._keys(record, vms)
        snapshots, instant_s = await self.instants.take(vms, user_of(group), interruption)
        identity = pb.CopyId(
            datacenter=self.datacenter, number=snapshots[0].number, taken_s=instant_s
        )
        copy = pb.StoredCopy(id=identity, instant_s=instant_s)
        for key, snapshot in zip(keys, snapshots, strict=True):
            copy.vms.add(key=key, vm_number=snapshot.vm.number, snapshot=snapshot.number)
        record.copies.append(copy)
        record.served = True
        self.log.put(group)
        order = _Order(group, vms, copy, peer, turn)
        is_declared = any(it.name == group for it in self.core.inventory.datacenter.site_groups)
        order.is_seeded = is_declared and not self.core.store.counter(f"site seeded {group}")
        try:
            with interruption:
                for each in snapshots:
                    volumes = volumes_of(each.vm, each.number)
                    order.data_bytes |= await self.copying.data_bytes(volumes, each.number)
                while not await self._send_content(order):
                    pass
                await self._send_data(order)
        except FusionError:
            record.copies.remove(copy)
            self.log.put(group)
            raise
        # From now on, the peer may have it.
        there_s = instant_s + order.ahead_s
        complete = pb.CompleteCopyRequest(
            group=group, copy=identity, instant_s=there_s, begun=order.begun
        )
        with interruption:
            await ask(peer, self.core.clock, lambda stub: stub.CompleteCopy, complete)
        copy.complete = True
        if order.is_seeded:
            self.core.store.raise_counter(f"site seeded {group}")
        self._keep_only(group, copy)
        return copy

    async def waiting(self, group: str, vms: Sequence[Vm]) -> LoadChanges:
        """Return what the peer lacks of the writes of disk loads. Raises ``FusionError``."""
        complete = (copy for copy in self.log.group(group).copies if copy.complete)
        since = {vm.vm_number: vm.snapshot for copy in complete for vm in copy.vms}
        requests = defaultdict[str, transfers_pb2.CountChangesRequest](
            transfers_pb2.CountChangesRequest
        )
        for vm in vms:
            for index, volume in vm.spec.indexed_volumes():
                volumes = requests[volume.array].volumes
                volumes.add(vm_number=vm.number, index=index, since=since.get(vm.number, 0))
        replies = [await self.contents.count_changes(*each) for each in requests.items()]
        return LoadChanges(
            waiting_bytes=sum(reply.changed_bytes for reply in replies),
            bytes_s=sum(reply.bytes_s for reply in replies),
            volume_bytes=sum(reply.volume_bytes for reply in replies),
        )

    async def _send_data(self, order: _Order) -> None:
        """Wait for the line, and for the arrays to read the volumes that are sent as a whole."""
        began_s = self.core.clock.now()
        job = CopyJob(f"group {order.group}", order.unseeded, order.data_bytes)
        try:
            async with asyncio.TaskGroup() as both:
                both.create_task(self.copying.copy(job))
                both.create_task(self._stream_changes(order))
        except ExceptionGroup as failures:
            raise failures.exceptions[0] from None
        order.peer.streamed_s += self.core.clock.now() - began_s

    async def _stream_changes(self, order: _Order) -> None:
        """Use the line for as long as the bytes without blocks need it."""
        size_bytes = sum(each.size_bytes for each in order.changed)
        if not size_bytes:
            return
        one_of_each_array = {each.array: each for each in order.changed}.values()
        peer = order.peer

        async def check_ends() -> None:
            for _, array, source, target in one_of_each_array:
                request = transfers_pb2.CountChangesRequest(volumes=[source])
                await self.contents.insist(partial(self.contents.count_changes, array, request))
                await ask(peer, self.core.clock, lambda stub: stub.WriteCopy, target)

        await peer.link.stream(size_bytes, check_ends)
        peer.sent_bytes += size_bytes

    def _keys(self, record: pb.StoredGroup, vms: Sequence[Vm]) -> list[str]:
        """Return the names of VMs that are the same at both datacenters."""
        known = {vm.vm_number: vm.key for copy in record.copies for vm in copy.vms}
        return [known.get(vm.number, f"{self.datacenter}/{vm.id}") for vm in vms]

    def _keep_only(self, group: str, *copies: pb.StoredCopy) -> None:
        kept = [pb.StoredCopy.FromString(copy.SerializeToString()) for copy in copies]
        record = self.log.group(group)
        del record.copies[:]
        record.copies.extend(kept)
        self.log.put(group)

    async def _send_content(self, order: _Order) -> bool:
        """Send all blocks that the peer lacks.

        Returns False if that has to begin again, with one more volume that is sent as a whole.
        """
        reply = await ask(
            order.peer, self.core.clock, lambda stub: stub.BeginCopy, self._begin(order)
        )
        order.ahead_s, order.begun = reply.now_s - self.core.clock.now(), reply.begun
        base: dict[str, int] = {}
        if reply.HasField("base"):
            copies = self.log.group(order.group).copies
            found = next(each for each in copies if each.id == reply.base)
            found.complete = True
            base = {vm.key: vm.snapshot for vm in found.vms}
            self._keep_only(order.group, found, order.copy)
        order.changed.clear()
        order.unseeded.clear()
        at_once = asyncio.Semaphore(AT_ONCE)
        try:
            async with asyncio.TaskGroup() as sending:
                for place, based in enumerate(reply.based):
                    since = dict.fromkeys(based.indexes, base.get(order.copy.vms[place].key, 0))
                    sending.create_task(self._send_vm(order, place, since, at_once))
        except ExceptionGroup as failures:
            failure = failures.exceptions[0]
            if not isinstance(failure, _Unrelated):
                raise failure from None
            order.whole.append(failure.volume)
            return False
        return True

    def _begin(self, order: _Order) -> pb.BeginCopyRequest:
        copies = self.log.group(order.group).copies
        request = pb.BeginCopyRequest(
            group=order.group,
            copy=order.copy.id,
            bases=[each.id for each in copies if each.HasField("id") and each.id != order.copy.id],
            places=order.peer.places,
            turn=order.turn,
        )
        for vm, stored in zip(order.vms, order.copy.vms, strict=True):
            spec = replace(vm.spec, vnics=self._cards(vm))
            for index, volume in spec.indexed_volumes():
                if volume.attachment > stored.snapshot:
                    spec = without_volume(spec, index)
            whole = [index for key, index in order.whole if key == stored.key]
            assigned = [k for k, card in by_number(vm.spec.vnics).items() if not card.address]
            request.vms.add(
                key=stored.key,
                spec=vm_to_message(spec),
                whole=whole,
                assigned=assigned,
                data_bytes=[order.data_bytes.get(it, 0) for it in volumes_of(vm, stored.snapshot)],
            )
        return request

    def _cards(self, vm: Vm) -> tuple[Vnic, ...]:
        """Return the network cards of a VM, with the addresses that their ports keep."""
        switch = self.networks.switch
        if switch is None:
            return vm.spec.vnics
        groups = switch.configuration.config.port_groups
        addresses = {
            port.vnic: port.addresses[0]
            for port in switch.ports.of(vm)
            if port.addresses and groups[port.group].binding is Binding.STATIC
        }
        cards = by_number(vm.spec.vnics).items()
        return tuple(replace(card, address=addresses.get(k, card.address)) for k, card in cards)

    async def _send_vm(
        self, order: _Order, place: int, since: Mapping[int, int], at_once: asyncio.Semaphore
    ) -> None:
        """Send what was written to the volumes of a VM.

        ``since`` has the snapshot after which that was for some indexes; of others, all is sent.
        """
        vm, stored, peer = order.vms[place], order.copy.vms[place], order.peer
        for volume, (index, spec) in enumerate(volumes_in(vm.spec, stored.snapshot).items()):
            wanted = transfers_pb2.ReadBlocksRequest(
                vm_number=vm.number,
                index=index,
                snapshot=stored.snapshot,
                since=since.get(index, 0),
            )
            part = partial(
                pb.WriteCopyRequest,
                group=order.group,
                copy=order.copy.id,
                vm=place,
                volume=volume,
                begun=order.begun,
            )
            volume_id, first_bytes = id_of(vm.number, index, spec), 0
            if not (wanted.since or order.is_seeded):
                order.unseeded[volume_id] = spec
                first_bytes = timed_bytes(spec, order.data_bytes[volume_id])
            async with at_once:
                async for reply in self._read(spec.array, wanted, stored.key):
                    if reply.blocks:
                        await self._send_blocks(peer, part(blocks=reply.blocks))
                    if not reply.more and (size_bytes := max(reply.changed_bytes, first_bytes)):
                        order.changed.append(_Changed(size_bytes, spec.array, wanted, part()))

    async def _send_blocks(self, peer: Peer, part: pb.WriteCopyRequest) -> None:
        size_bytes = sum(block.size_bytes for block in part.blocks)
        peer.sent_bytes += size_bytes
        await peer.link.transfer(size_bytes)
        await ask(peer, self.core.clock, lambda stub: stub.WriteCopy, part)

    async def _read(
        self, array: str, request: transfers_pb2.ReadBlocksRequest, key: str
    ) -> AsyncIterator[transfers_pb2.ReadBlocksReply]:
        while True:
            try:
                async with self.array_turns[array]:
                    reply = await self.contents.read_blocks(array, request)
            except Refused, NotFound:
                if request.since:
                    raise _Unrelated(key, request.index) from None
                raise
            yield reply
            if not reply.more:
                return
            request.from_offset = reply.blocks[-1].offset + 1


def check_copyable(group: str, vms: Sequence[Vm]) -> None:
    """Raise ``Refused`` if a VM can never be copied, with the reason."""
    if not vms:
        raise Refused(f"group {group} has no VMs")
    for vm in vms:
        if vm.spec.fault_tolerance is not None or vm.pair is not None:
            why = (
                f"VM {vm.title} has a standby on another host, which wouldn't be paused with it "
                f"for a copy; run 'fusion vm unprotect {vm.name}' first"
            )
            raise Refused(blocked_by(ObstacleKind.SETTING, why))
        check_no_member(vm, NotForMembers.SITE)
        if vm.deleted:
            raise Refused(f"VM {vm.title} was deleted")
        if vm.state is VmState.CREATING:
            raise Refused(f"VM {vm.title} is still being created, or is itself a copy")
        if not vm.spec.volumes:
            why = f"VM {vm.title} has no volumes, so there is nothing to copy"
            raise Refused(blocked_by(ObstacleKind.DISKS, why))
