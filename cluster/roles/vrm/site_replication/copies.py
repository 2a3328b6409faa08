"""Copies of groups of VMs: what other capabilities of the VRM order."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from contextlib import suppress
from dataclasses import KW_ONLY, dataclass
from typing import NamedTuple

from cluster.roles.vrm.clones.clones import Changes, Clones
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.site_replication.incoming import IncomingCopies
from cluster.roles.vrm.site_replication.outgoing import OutgoingCopies
from cluster.roles.vrm.site_replication.peers import Peer
from cluster.roles.vrm.site_replication.records import CopyLog, newest
from cluster.roles.vrm.snapshots.restoring import check_at_rest
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc.v1 import copies_pb2 as pb
from cluster.runtime.interruption import Interruption
from fusion.errors import FusionError, NotFound, Refused
from fusion.vms.clones import CloneSettings
from fusion.vms.states import VmState


class Copy(NamedTuple):
    """Complete copy of a group.

    ``instant_s`` is that of its content by the clock here, and ``taken_s`` the same by the clock of
    the datacenter that served the group then.
    """

    datacenter: str
    number: int
    taken_s: float
    instant_s: float
    vms: tuple[Vm, ...]


@dataclass(eq=False)
class GroupCopies:
    """Copies of groups, here and at the peer. All errors are raised as ``FusionError``."""

    core: Core
    _: KW_ONLY
    log: CopyLog
    outgoing: OutgoingCopies
    incoming: IncomingCopies
    clones: Clones

    def __post_init__(self) -> None:
        self._sending: dict[str, Interruption] = {}

    def is_served(self, group: str) -> bool:
        """Return whether the VMs of a group can run here, and copies of it were sent."""
        return self.log.group(group).served

    # Where the group is served

    async def copy(self, group: str, vms: Sequence[Vm], peer: Peer, turn: int = 0) -> Copy:
        """Copy ``vms`` as they are at one instant; return once ``peer`` has all of it.

        After an error, the peer still has the copy before. ``turn`` is the number of the group,
        which the peer may check.
        """
        async with self.log.turns[group]:
            interruption = self._sending[group] = Interruption()
            try:
                return self._copy(await self.outgoing.send(group, vms, peer, turn, interruption))
            finally:
                del self._sending[group]

    async def give_up(self, group: str, members: Collection[Vm] | None = None) -> None:
        """Make the VMs of a group copies, which nobody can start, so that the peer can serve them.

        VMs of earlier copies that are no ``members`` any longer stay as they are. A copy that is
        being sent is given up. Raises ``Refused`` unless all of them are stopped, or
        hibernated: then they lose their memory.
        """
        self.interrupt(group, "the group was released")
        async with self.log.turns[group]:
            record = self.log.group(group)
            if record.served and members is not None:
                self._keep_only(group, {vm.number for vm in members})
            numbers = {vm.vm_number for copy in record.copies for vm in copy.vms}
            vms = [vm for vm in map(self.core.inventory.vms.get, sorted(numbers)) if vm is not None]
            for vm in vms if record.served else ():
                if vm.state is not VmState.HIBERNATED:
                    check_at_rest(vm, "only stopped VMs can be released")
            with self.core.store.transaction():
                if record.served:
                    for vm in vms:
                        if vm.image_epoch:
                            self.core.inventory.vm_states.take_down(vm)
                    self.core.inventory.catalog.keep_as_copy(vms)
                    record.served, record.changed = False, True
                    self.log.put(group)

    # At the other datacenter

    def newest(self, group: str) -> Copy | None:
        """Return the newest complete copy, if there is one."""
        try:
            return self._copy(newest(self.log.group(group)))
        except NotFound:
            return None

    def lost_vms(self, group: str) -> list[str]:
        """Return the VMs whose copies here were lost with the disks of hosts."""
        if not self.core.pools.troubled() or self.is_served(group):
            return []
        copy = self.newest(group)
        return [vm.name for vm in (copy.vms if copy else ()) if vm.has_lost_volume]

    async def take_over(self, group: str, names: Collection[str] | None = None) -> tuple[Vm, ...]:
        """Make stopped VMs of the newest copy; from now on, copies of the group are refused here.

        Those without one of the ``names`` have left the group since, and are deleted. Raises
        ``NotFound`` without a complete copy. It can be repeated.
        """
        async with self.log.turns[group]:
            record = self.log.group(group)
            vms = self.incoming.vms_of(newest(record))
            if record.served:
                return tuple(vms)
            await self.incoming.restore(group)
            with self.core.store.transaction():
                self.incoming.discard_incoming(record)
                vms = [vm for vm in vms if names is None or vm.name in names]
                ours = {vm.number for vm in vms}
                others = {vm.vm_number for copy in record.copies for vm in copy.vms} - ours
                self._keep_only(group, ours)
                self.incoming.delete(record, others)
                self.incoming.keep_unused(record)
                self.core.inventory.catalog.created(vms)
                record.served = True
                self.log.put(group)
            return tuple(vms)

    def clone(
        self, group: str, vm: Vm, wanted: CloneSettings, request_id: str, changes: Changes
    ) -> Task:
        """Make a temporary VM of ``vm`` in the newest copy. Copies go on arriving meanwhile."""
        copy = newest(self.log.group(group))
        number = next((each.snapshot for each in copy.vms if each.vm_number == vm.number), 0)
        image = self.incoming.instants.log.get(number)
        if image is None:
            raise NotFound(f"the latest copy of group {group} doesn't include VM {vm.title}")
        return self.clones.clone_image(vm, image, wanted, request_id, changes)

    # At both

    async def drop(self, group: str) -> None:
        """Delete all copies of a group here, with their VMs unless the group is served here."""
        self.interrupt(group, "all copies of the group are being deleted")
        async with self.log.turns[group]:
            record = self.log.group(group)
            if record.added_volumes:
                with suppress(FusionError):  # they are deleted with their VMs then, or stay free
                    await self.incoming.volumes.return_to(group, ())
            with self.core.store.transaction():
                self.incoming.discard_incoming(record)
                if not record.served:
                    numbers = {vm.vm_number for copy in record.copies for vm in copy.vms}
                    self.incoming.delete(record, numbers)
                self.incoming.keep_unused(record)
                self.log.forget(group)

    async def release(self, group: str) -> None:
        """Delete the snapshots of a group that is served here, and no longer copied.

        The record keeps its VMs, which may become copies again if the peer has taken them over.
        """
        self.interrupt(group, "the group was removed")
        async with self.log.turns[group]:
            record = self.log.group(group)
            if record.served:
                keys = {vm.vm_number: vm.key for copy in record.copies for vm in copy.vms}
                del record.copies[:]
                record.copies.add(
                    vms=[pb.StoredCopyVm(key=k, vm_number=n) for n, k in keys.items()]
                )
                self.log.put(group)

    def set_aside(self, group: str) -> None:
        """Give other names to the VMs that ran here until the peer took them over."""
        copies = self.log.group(group).copies
        for vm in dict.fromkeys(vm for copy in copies for vm in self.incoming.vms_of(copy)):
            self.incoming.set_aside(vm, f"in group {group} is running at the other site")

    def _keep_only(self, group: str, numbers: Collection[int]) -> None:
        """Take all VMs without one of the ``numbers`` out of the copies of a group."""
        for copy in self.log.group(group).copies:
            for vm in [vm for vm in copy.vms if vm.vm_number not in numbers]:
                copy.vms.remove(vm)
        self.log.put(group)

    def interrupt(self, group: str, why: str) -> None:
        """End the copy that is being sent, if there is one."""
        if group in self._sending:
            self._sending[group].interrupt(Refused(why))

    def _copy(self, copy: pb.StoredCopy) -> Copy:
        vms = tuple(self.incoming.vms_of(copy))
        identity = copy.id
        return Copy(identity.datacenter, identity.number, identity.taken_s, copy.instant_s, vms)
