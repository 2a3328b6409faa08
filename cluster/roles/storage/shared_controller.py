"""Shared volumes of an array, in step with locks and store."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial

from cluster.roles.storage.store import ArrayStore, Write
from cluster.roles.storage.write_order import MemberOrder, Sender
from cluster.runtime.hooks import Event
from fusion.base.volume_id import VolumeId
from fusion.errors import InvalidInput, Refused, ReservationConflict
from fusion.storage.attachments import Attachment, Attachments
from fusion.storage.locks import Locks
from fusion.storage.reservations import Reservation, ReservationCommand
from fusion.storage.shared_volumes import SharedVolume, SharedVolumes
from fusion.storage.volumes import Volumes
from fusion.vms.states import vm_id


class SharedController:
    """Synchronous operations on shared volumes; changes belong into a transaction of the store.

    A request of a guest is compared where it is applied: its epoch and attachment, then its order,
    then the reservation. Only the first comparison raises ``Refused``, which voids the copy.
    """

    def __init__(
        self, volumes: Volumes, locks: Locks, store: ArrayStore, refused: Callable[[], None]
    ) -> None:
        self.volumes = SharedVolumes(volumes)
        self.commands = 0  # that took effect
        self.conflicts = 0
        #: Called with each command that took effect, its sender and the volume.
        self.executed = Event[[Sender, ReservationCommand, SharedVolume]]()
        self._attachments = Attachments(volumes)
        self._locks = locks
        self._store = store
        self._refused = refused  # called for each request of a barred epoch or ended attachment
        self._order = MemberOrder()

    # --- requests of guests

    def write(self, write: Write, order: int, act: Callable[[Write], None]) -> None:
        """Call ``act`` with ``write`` if all three comparisons allow it."""
        sender = Sender(write.vm_number, write.volume, write.epoch, write.attachment, order)
        self.member(sender)
        self._order.once(sender, write, partial(act, write))

    def reserve(self, sender: Sender, command: ReservationCommand) -> Reservation:
        """Carry out a reservation command; return the state after it."""
        shared = self.member(sender)
        return self._order.once(sender, command, partial(self._reserve, sender, command, shared))

    def _reserve(
        self, sender: Sender, command: ReservationCommand, shared: SharedVolume
    ) -> Reservation:
        try:
            after = shared.reservation.after(sender.vm_number, command)
        except ReservationConflict:
            self.conflicts += 1
            raise
        if after != shared.reservation:
            shared.reservation = after
            self._store.shared.write_reservation(shared)
        self.commands += 1
        self.executed(sender, command, shared)
        return after

    def member(self, sender: Sender) -> SharedVolume:
        """Return the volume of a request at the present epoch and attachment of its VM.

        Raises ``Refused``, and ``InvalidInput`` for a volume that is not shared.
        """
        vm_number, index, epoch, attachment, _ = sender
        shared = self.volumes.at(vm_number, index)
        try:
            self._locks.check(vm_number, epoch)
            if shared is None and not self.volumes.has_ended(vm_number, attachment):
                raise InvalidInput(f"VM {vm_id(vm_number)} has no shared volume {index} here")
            if shared is None or shared.members[vm_number].number != attachment:
                raise Refused(
                    f"attachment {attachment} of volume {index} of VM {vm_id(vm_number)} has ended"
                )
        except Refused:
            self._refused()
            raise
        return shared

    def concerns(self, vm_number: int, index: int, attachment: int) -> bool:
        """Return whether a request is for a shared volume, or by an ended attachment of one."""
        if self.volumes.at(vm_number, index) is not None:
            return True
        return attachment > 0 and self.volumes.has_ended(vm_number, attachment)

    def check_access(self, volume_id: VolumeId, vm_number: int, *, writes: bool) -> None:
        """Raise ``ReservationConflict`` unless a VM may read or write now."""
        state = self.volumes.by_id[volume_id].reservation
        if not (state.may_write(vm_number) if writes else state.may_read(vm_number)):
            self.conflicts += 1
            raise state.conflict(vm_number, "write" if writes else "read")

    # --- requests of the VRM

    def join(self, wanted: Attachment) -> None:
        """Attach a volume to one more VM, durably on return.

        Raises ``NotFound``, ``InvalidInput`` and ``Refused``, before it writes anything.
        """
        shared = self.volumes.join(wanted)
        if shared is None:
            return
        with self._store.transaction():
            self._store.shared.write_attachment(shared, wanted.vm_number)
            self._store.attachments.write(self._attachments.find(wanted.volume))

    def leave(self, volume_id: VolumeId, vm_number: int, number: int, *, always: bool) -> None:
        """End an attachment, durably on return; see ``SharedVolumes.leave``."""
        self._attachments.find(volume_id)
        shared = self.volumes.of(volume_id)
        self._leave(shared, vm_number, number, always=always)
        with self._store.transaction():
            self._write(shared, vm_number)

    def leave_all(self, vm_numbers: Iterable[int]) -> None:
        """End the attachments of VMs that were deleted."""
        for vm_number in vm_numbers:
            for shared in self.volumes.of_vm(vm_number):
                self._leave(shared, vm_number, shared.members[vm_number].number, always=True)
                self._write(shared, vm_number)

    def check_unshared(self, volume_id: VolumeId) -> None:
        """Raise ``Refused`` if VMs share a volume."""
        for vm_number in self.volumes.members(volume_id):
            raise Refused(f"volume {volume_id} is attached to VM {vm_id(vm_number)}")

    def forget(self, volume_id: VolumeId) -> None:
        """Delete the records of a volume that is deleted."""
        if self.volumes.by_id.pop(volume_id, None) is not None:
            self._store.shared.delete(volume_id)

    def _leave(self, shared: SharedVolume, vm_number: int, number: int, *, always: bool) -> None:
        member = shared.members.get(vm_number)
        self.volumes.leave(shared, vm_number, number, always=always)
        if member is not None and vm_number not in shared.members:
            self._order.forget(vm_number, member.place)

    def _write(self, shared: SharedVolume, vm_number: int) -> None:
        self._store.shared.write_attachment(shared, vm_number)
        self._store.shared.write_reservation(shared)
