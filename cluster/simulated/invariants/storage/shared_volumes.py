"""Invariants of volumes that several VMs have."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import partial
from typing import NamedTuple

from cluster.roles.storage.inspection import ArrayInspection
from cluster.roles.storage.store import Write
from cluster.roles.storage.write_order import Sender
from cluster.roles.vrm.volumes.volume_log import VolumeState
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from fusion.base.volume_id import VolumeId
from fusion.spec import Datacenter
from fusion.storage.attachments import Attachment
from fusion.storage.reservations import (
    ALL_OTHERS,
    Action,
    Reservation,
    ReservationCommand,
    ReservationType,
)
from fusion.storage.shared_volumes import SharedVolume
from fusion.vms.states import vm_id


class _Seen(NamedTuple):
    """State of a volume after its last command, or at the last check."""

    members: Mapping[int, Attachment]
    reservation: Reservation


class SharedVolumeOwnership(Invariant):
    """Only the present copy of a VM changes a reservation, and no write passes against one.

    Every registration has an attachment. While a VM keeps the volume, its registration and the
    reservation change by commands alone: not with epochs, restarts of the array, or VMs that leave.
    At the end, arrays and VRM agree on the VMs of each volume. ``array_epochs.py`` and
    ``volumes.py`` compare epoch and attachment of writes.
    """

    name = "shared volumes obey their reservations"

    def __init__(self) -> None:
        self._facts: dict[str, ArrayInspection] = {}
        self._dropped: dict[str, int] = {}
        self._seen: dict[str, dict[VolumeId, _Seen]] = {}  # by array
        self._found: list[tuple[VolumeId, str]] = []

    def applies(self, datacenter: Datacenter) -> bool:
        return bool(datacenter.arrays)

    def check(self, scene: Scene, report: Report) -> None:
        for name, array in scene.world.arrays.items():
            facts = array.facts
            if facts is None:
                continue
            if facts is not self._facts.get(name):
                self._follow(scene, name, facts)
            if facts.shared() and scene.world.array_process(name) is not None:
                for shared in facts.shared().values():
                    self._compare(name, shared)
        for volume_id, text in self._found:
            report(str(volume_id), text=f"volume {volume_id}: {text}")
        self._found.clear()

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)
        if scene.facts is None or not scene.vrm_up or not scene.settled:
            return
        for volume in scene.facts.volumes.all():
            facts = self._facts.get(volume.spec.array)
            lasts = volume.state in (VolumeState.FREE, VolumeState.ATTACHED)
            if facts is None or not volume.spec.shared or not lasts:
                continue
            own = {vm.number: scene.facts.volumes.member(volume, vm) for vm in volume.members}
            wanted = {vm: (its.index, its.spec.attachment) for vm, its in own.items()}
            shared = facts.shared().get(volume.id) or SharedVolume(volume.id)
            there = {vm: (its.place, its.number) for vm, its in shared.members.items()}
            if there != wanted:
                text = f"the VRM has the attachments {wanted}, and its array {there}"
                report(volume.title, text=f"volume {volume.title}: {text}")

    def _follow(self, scene: Scene, array: str, facts: ArrayInspection) -> None:
        """Follow a new run of an array."""
        self._facts[array] = facts
        facts.follow(partial(self._written, facts))
        facts.follow_reservations(partial(self._commanded, array, facts))
        # A standby that takes over may lack commands that were not answered.
        dropped = scene.world.storage.dropped(array)
        if facts.reservation_commands() or dropped != self._dropped.get(array):
            self._seen[array] = {}
        self._dropped[array] = dropped

    def _written(self, facts: ArrayInspection, writes: Sequence[Write]) -> None:
        for write in writes if facts.shared() else ():
            volume_id = facts.volume_at(write.vm_number, write.volume)
            shared = None if volume_id is None else facts.shared().get(volume_id)
            if shared is not None and _excludes(shared.reservation, write.vm_number):
                text = f"a write of VM {vm_id(write.vm_number)} passed against {shared.reservation}"
                self._found.append((shared.id, text))

    def _commanded(
        self,
        array: str,
        facts: ArrayInspection,
        sender: Sender,
        command: ReservationCommand,
        shared: SharedVolume,
    ) -> None:
        vm_number, index, epoch, attachment, _ = sender
        state, who = shared.reservation, f"{command.action} of VM {vm_id(vm_number)}"
        present = facts.epoch(vm_number), facts.attachment_at(vm_number, index)
        if (epoch, attachment) != present:
            text = f"{who} passed with epoch and attachment {epoch, attachment}, not {present}"
            self._found.append((shared.id, text))
        others = [key for each, key in state.keys.items() if each != vm_number]
        if command.action is Action.PREEMPT and command.key in others:
            self._found.append((shared.id, f"the key {command.key:#x} is registered after {who}"))
        if command.action is Action.PREEMPT and command.key == ALL_OTHERS and others:
            self._found.append((shared.id, f"other VMs are registered after {who} with the key 0"))
        self._seen[array][shared.id] = _Seen(dict(shared.members), state)

    def _compare(self, array: str, shared: SharedVolume) -> None:
        before = self._seen[array].get(shared.id)
        if before != (shared.members, shared.reservation):
            self._seen[array][shared.id] = _Seen(dict(shared.members), shared.reservation)
            self._found += [(shared.id, text) for text in _harm(before, shared)]
        for vm_number in shared.reservation.keys:
            if vm_number not in shared.members:
                text = f"VM {vm_id(vm_number)} is registered, and has no attachment"
                self._found.append((shared.id, text))


def _excludes(state: Reservation, vm_number: int) -> bool:
    if state.type is None:
        return False
    alone = state.type in (ReservationType.WRITE_EXCLUSIVE, ReservationType.EXCLUSIVE)
    return vm_number not in state.keys or (alone and state.holder != vm_number)


def _harm(before: _Seen | None, shared: SharedVolume) -> Iterator[str]:
    """Yield changes that no command has made, and that VMs with the volume would notice."""
    if before is None:
        return
    was, now = before.reservation, shared.reservation
    stayed = [vm for vm, member in shared.members.items() if before.members.get(vm) == member]
    if stayed and (was.type, was.holder) != (now.type, now.holder):
        yield f"{was} became {now} without a command, while VM {vm_id(stayed[0])} had the volume"
    for vm in stayed:
        if was.keys.get(vm) != now.keys.get(vm):
            yield f"the registration of VM {vm_id(vm)} changed without a command"
