"""Volumes of an array that several VMs have: an attachment for each VM, and a reservation."""

from __future__ import annotations

from collections.abc import Collection
from dataclasses import dataclass, field

from fusion.base.volume_id import VolumeId
from fusion.errors import InvalidInput, Refused
from fusion.storage.attachments import Attachment, Attachments
from fusion.storage.reservations import Reservation
from fusion.storage.volumes import Volumes
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.states import vm_id

#: Most VMs that have one volume, and the number of its partitions.
MAX_MEMBERS = 32


@dataclass(slots=True, eq=False)
class SharedVolume:
    """Attachments of a volume by the numbers of their VMs, and its reservation.

    ``ended`` has the last attachment of each VM that has ended. That and lower ones are refused,
    since requests for them may still be on their way.
    """

    id: VolumeId
    members: dict[int, Attachment] = field(default_factory=dict)
    ended: dict[int, int] = field(default_factory=dict)
    reservation: Reservation = field(default_factory=Reservation)


def free_partition(vm_number: int, taken: Collection[int]) -> int:
    """Return the number of a partition for the ledger of a VM, of fewer than ``MAX_MEMBERS`` taken.

    A VM that comes back gets the one that it had, unless another VM has that.
    """
    numbers = ((vm_number + step) % MAX_MEMBERS for step in range(MAX_MEMBERS))
    return next(number for number in numbers if number not in taken)


def check_may_leave(reservation: Reservation, vm_number: int, members: int) -> None:
    """Raise ``Refused`` if a reservation would end with a VM, while others have the volume."""
    if members > 1 and reservation.depends_on(vm_number):
        raise Refused(
            f"VM {vm_id(vm_number)} holds the reservation, which blocks late writes from other "
            "VMs; let another VM preempt it, or detach the volume from the others first"
        )


class SharedVolumes:
    """Shared volumes by identity. The volume itself has no owner, like one that is free."""

    def __init__(self, volumes: Volumes) -> None:
        self._volumes = volumes
        self.by_id: dict[VolumeId, SharedVolume] = {}

    def of(self, volume_id: VolumeId) -> SharedVolume:
        """Return the record of a volume, which is new if no VM has shared it yet."""
        if volume_id not in self.by_id:
            self.by_id[volume_id] = SharedVolume(volume_id)
        return self.by_id[volume_id]

    def at(self, vm_number: int, index: int) -> SharedVolume | None:
        """Return the volume that a VM has at ``index``, if that is a shared one."""
        of_vm = self._volumes.shares.get(vm_number)
        return self.by_id[of_vm[index].id] if of_vm and index in of_vm else None

    def of_vm(self, vm_number: int) -> list[SharedVolume]:
        return [self.by_id[each.id] for each in self._volumes.shares.get(vm_number, {}).values()]

    def members(self, volume_id: VolumeId) -> list[int]:
        return list(self.by_id[volume_id].members) if volume_id in self.by_id else []

    def has_ended(self, vm_number: int, attachment: int) -> bool:
        """Return whether that was the last attachment of a shared volume to a VM."""
        return any(each.ended.get(vm_number) == attachment for each in self.by_id.values())

    def join(self, wanted: Attachment) -> SharedVolume | None:
        """Attach a volume to one more VM; return ``None`` if it is attached in this way already.

        A higher number replaces the attachment of a VM, which keeps its registration.
        Raises ``NotFound``, ``InvalidInput`` and ``Refused``.
        """
        volume_id, vm_number, index, number = wanted
        volume = Attachments(self._volumes).find(volume_id)
        if not vm_number or not 0 < number <= MAX_SIZE_BYTES:
            raise InvalidInput("specify the VM, and an attachment number from 1 to 2^63 - 1")
        if volume.owner:
            raise Refused(f"volume {volume_id} is attached exclusively to VM {vm_id(volume.owner)}")
        shared = self.of(volume_id)
        before = shared.members.get(vm_number)
        if before == wanted:
            return None
        if number <= shared.ended.get(vm_number, 0):
            raise Refused(f"attachment {number} of volume {volume_id} has ended")
        if before is not None and (before.number > number or before.place != index):
            raise Refused(f"VM {vm_id(vm_number)} already has volume {volume_id}")
        if before is None and self._volumes.get(vm_number, index) is not None:
            raise Refused(f"VM {vm_id(vm_number)} already has a volume {index}")
        self.add(wanted)
        # Late writes of a copy into the volume carry a lower number.
        volume.attachment = max(volume.attachment, number)
        return shared

    def add(self, member: Attachment) -> None:
        """Add an attachment without checks."""
        volume = Attachments(self._volumes).find(member.volume)
        self.of(member.volume).members[member.vm_number] = member
        self._volumes.shares.setdefault(member.vm_number, {})[member.place] = volume
        self._volumes.changes += 1

    def leave(self, shared: SharedVolume, vm_number: int, number: int, *, always: bool) -> None:
        """End attachment ``number`` of a VM, whether it has begun or not, and its registration.

        Raises ``Refused`` for the last holder while others have the volume, unless ``always``.
        """
        member = shared.members.get(vm_number)
        if member is not None and member.number <= number:
            if not always:
                check_may_leave(shared.reservation, vm_number, len(shared.members))
            del shared.members[vm_number], self._volumes.shares[vm_number][member.place]
            self._volumes.changes += 1
            if not self._volumes.shares[vm_number]:
                del self._volumes.shares[vm_number]
            rest = shared.reservation.without(vm_number)
            shared.reservation = rest if shared.members else Reservation()
        shared.ended[vm_number] = max(number, shared.ended.get(vm_number, 0))
