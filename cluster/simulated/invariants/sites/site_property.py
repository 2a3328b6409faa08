"""Invariants of two sites about what users own: specifications, snapshots and volumes."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import fields
from typing import NamedTuple

from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.roles.vrm.site_replication.copies import GroupCopies
from cluster.roles.vrm.sites.group_log import GroupLog
from cluster.roles.vrm.snapshots import orders as vm_snapshots
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotState
from cluster.roles.vrm.volumes import procedure
from cluster.roles.vrm.volumes import snapshots as volume_snapshots
from cluster.roles.vrm.volumes.snapshot_log import VolumeSnapshotLog
from cluster.roles.vrm.volumes.volume_log import VolumeLog, VolumeState
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from fusion.networks.card_numbers import by_number
from fusion.spec import VmSpec, Vnic, VolumeSpec
from fusion.vms.rules import changed_fields
from fusion.vms.states import VmState

#: Fields that each site has for itself. All others are compared, also those that are added later.
_OF_VM = ("cluster", "counts_used_memory", "pinned_to", "belongs_to_host")
_OF_HOST_VM = ("ha", "autostart")
_OF_VOLUME = ("datastore", "array", "host", "data_bytes", "attachment", "id")
_OF_CARD = ("network", "port_group", "address", "mac", "number")

_VM_DELETE = "vm.delete"


class CopiedSpecifications(Invariant):
    """A complete copy has the specification that its VM has had since before its instant."""

    name = "replicas have the settings of their VMs"

    def __init__(self) -> None:
        self._specs: dict[str, tuple[VmSpec, float]] = {}  # by name, with the instant of its change
        self._checked: dict[str, float] = {}  # instant of a copy, by group

    def check(self, scene: Scene, report: Report) -> None:
        if scene.other is None or scene.facts is None or not scene.regular:
            return
        log = scene.facts.part(GroupLog)
        vms = [vm for group in log for vm in log.vms(group)]
        for vm in vms:
            if vm.name not in self._specs or self._specs[vm.name][0] is not vm.spec:
                self._specs[vm.name] = vm.spec, scene.now_s
        self._specs = {vm.name: self._specs[vm.name] for vm in vms}
        if scene.other.facts is not None and scene.vrm_up and scene.other.vrm_up:
            self._check_copies(scene, scene.other.facts.part(GroupCopies), report)

    def _check_copies(self, scene: Scene, copies: GroupCopies, report: Report) -> None:
        for name in copies.log:
            record, copy = copies.log.group(name), copies.newest(name)
            if copy is None or record.served or record.changed:
                continue
            if copy.datacenter != scene.datacenter.name or self._checked.get(name) == copy.taken_s:
                continue
            self._checked[name] = copy.taken_s
            for vm in copy.vms:
                spec, since_s = self._specs.get(vm.name, (None, 0.0))
                if spec is not None and since_s < copy.taken_s:
                    for difference in differences(spec, vm.spec):
                        report(vm.name, text=f"the copy of {vm.name} differs in {difference}")


def differences(original: VmSpec, copy: VmSpec) -> Iterator[str]:
    """Yield the properties in which a ``copy`` must not differ, and does."""
    compared_by_parts = ("volumes", "vnics")
    left_out = _OF_VM + compared_by_parts + (_OF_HOST_VM if copy.belongs_to_host else ())
    yield from (field for field in changed_fields(original, copy) if field not in left_out)
    volumes = dict(original.indexed_volumes()), dict(copy.indexed_volumes())
    if [*volumes[0]] != [*volumes[1]]:
        yield f"the indexes of its volumes: {[*volumes[1]]} for {[*volumes[0]]}"
        return
    for index, volume in volumes[0].items():
        # A volume that was enlarged at the other site before a failover by force stays so.
        larger = ("size_bytes",) if volumes[1][index].size_bytes > volume.size_bytes else ()
        for field in _differing(volume, volumes[1][index], _OF_VOLUME + larger):
            yield f"{field} of volume {index}"
    cards = by_number(original.vnics), by_number(copy.vnics)
    for number, card in cards[0].items():
        if number not in cards[1]:
            yield f"NIC {number}"
            continue
        for field in _differing(card, cards[1][number], _OF_CARD):
            yield f"{field} of NIC {number}"


def _differing(one: VolumeSpec | Vnic, other: VolumeSpec | Vnic, but: tuple[str, ...]) -> list[str]:
    names = (each.name for each in fields(one) if each.name not in but)
    return [name for name in names if getattr(one, name) != getattr(other, name)]


class _Owned(NamedTuple):
    """Snapshot or volume, with the kinds and entities of the tasks that may delete it.

    It also ends with the lifetime of its ``vm``; a volume of a copy, when that leaves its group,
    or ``is_lost`` and gets replaced.
    """

    title: str
    deleted_by: tuple[tuple[str, str], ...]
    vm: str
    of_copy: bool = False
    is_lost: bool = False


class NothingDisappears(Invariant):
    """At two sites, no snapshot and no volume is deleted without a request of an operator."""

    name = "only operators delete snapshots and volumes"

    def __init__(self) -> None:
        self._owned: dict[object, _Owned] = {}
        self._since_s: dict[object, float] = {}

    def check(self, scene: Scene, report: Report) -> None:
        if scene.other is None or scene.facts is None or not scene.vrm_up:
            return
        if not (scene.regular or scene.known_vms_changed):
            return
        present = dict(_owned(scene.facts))
        for found in scene.facts.part(VolumeLog).all():
            # A creation may fail, and then deletes what there is of the volume.
            is_unfinished = found.state in (VolumeState.CREATING, VolumeState.DELETING)
            if is_unfinished and found.id not in self._owned:
                present.pop(found.id, None)
            elif found.id in self._owned:
                present.setdefault(found.id, self._owned[found.id])
        # A takeover of the VRM may undo the newest changes.
        old_s = scene.now_s - scene.datacenter.heartbeat_interval_s
        gone = [e for k, e in self._owned.items() if k not in present and self._since_s[k] < old_s]
        self._owned, self._since_s = (
            present,
            {k: self._since_s.get(k, scene.now_s) for k in present},
        )
        if not gone:
            return
        requested = {(task.kind, task.entity) for task in scene.facts.tasks()}
        copies = scene.facts.part(GroupCopies)
        newest = filter(None, map(copies.newest, copies.log))
        members = {vm.name for copy in newest for vm in copy.vms}
        ending = {each.spec.name for each in scene.datacenter.vms if each.deleted_s <= scene.now_s}
        for each in gone:
            has_left = each.of_copy and (each.is_lost or each.vm not in members)
            if not (has_left or each.vm in ending or requested.intersection(each.deleted_by)):
                report(each.title, text=f"{each.title} is gone, and nobody has deleted it")


def _owned(facts: VrmInspection) -> Iterator[tuple[object, _Owned]]:
    """Yield the snapshots and volumes of a site that operators see, each after its identity."""
    there = SnapshotState.READY, SnapshotState.RESTORING
    for snapshot in facts.snapshots.all():
        if not snapshot.hidden and snapshot.state in there:
            kinds = (vm_snapshots.DELETE, snapshot.vm.id), (_VM_DELETE, snapshot.vm.id)
            yield snapshot.number, _Owned(snapshot.title, kinds, snapshot.vm.name)
    copies = facts.part(GroupCopies).log
    incomplete = {identity for name in copies for identity in copies.group(name).added_volumes}
    records = (copies.group(name).copies for name in copies)
    copied = {vm.vm_number for of_group in records for copy in of_group for vm in copy.vms}
    volumes = {found.id: found for found in facts.part(VolumeLog).all()}
    for volume in volumes.values():
        vm = volume.vm
        of_copy = vm is not None and vm.state is VmState.CREATING and vm.number in copied
        is_new = vm is not None and vm.state is VmState.CREATING and not of_copy
        if not (is_new or str(volume.id) in incomplete):
            of_vm = f" of VM {vm.name}" if vm else ""
            kinds = (procedure.REMOVE, str(volume.id)), (_VM_DELETE, vm.id if vm else "")
            name, is_lost = (vm.name, vm.has_lost_volume) if vm else ("", False)
            yield volume.id, _Owned(f"volume {volume.title}{of_vm}", kinds, name, of_copy, is_lost)
    for each in facts.part(VolumeSnapshotLog).all():
        if not each.hidden and each.state in there and each.volume in volumes:
            vm = volumes[each.volume].vm
            kinds = (volume_snapshots.DELETE, str(each.volume)), (_VM_DELETE, vm.id if vm else "")
            title = f"snapshot {each.name} of volume {each.volume}"
            yield each.number, _Owned(title, kinds, vm.name if vm else "")
