"""Invariants of snapshots of single volumes, and of copies."""

from __future__ import annotations

from functools import partial

from cluster.roles.storage.inspection import ArrayInspection
from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotState
from cluster.roles.vrm.volumes.copies import CopyOrder
from cluster.roles.vrm.volumes.volume_log import LooseVolume, VolumeState
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from fusion.base.volume_id import VolumeId
from fusion.storage.attached_volumes import id_of
from fusion.vms.states import vm_id


class VolumeCopies(Invariant):
    """A snapshot never changes, and a volume that was copied has the content of its source.

    At the end, arrays have the snapshots of the VRM and no others.
    """

    name = "volume copies equal their sources"

    def __init__(self) -> None:
        self._facts: VrmInspection | None = None
        self._snapshots: dict[tuple[VolumeId, int], bytes] = {}  # digests, by volume and number
        self._copies: dict[VolumeId, tuple[int, bytes]] = {}  # with the numbers of their writes

    def check(self, scene: Scene, report: Report) -> None:
        facts = scene.facts
        if facts is None or not scene.vrm_up:
            return
        if facts is not self._facts:
            self._facts = facts
            facts.volume_copies.copied.follow(partial(self._follow, scene))
        for snapshot in facts.volume_snapshots.all():
            key = snapshot.volume, snapshot.number
            array = _array(scene, snapshot.array)
            if snapshot.state is SnapshotState.READY and key not in self._snapshots and array:
                self._snapshots[key] = array.volume_digest(*key)
                present = {(each.volume, each.number) for each in facts.volume_snapshots.all()}
                self._snapshots = {at: one for at, one in self._snapshots.items() if at in present}

    def _follow(self, scene: Scene, volume: LooseVolume, source: CopyOrder) -> None:
        """Note the content that ``volume`` has to have, as long as no VM gets it."""
        array = _array(scene, source.array)
        if array is None:
            return
        content = array.volume_digest(source.volume_id, source.snapshot)
        if content:
            self._copies[volume.id] = volume.spec.attachment, content

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)
        facts = scene.facts
        if facts is None or not scene.vrm_up:
            return
        for volume in facts.volumes.loose():
            number, content = self._copies.get(volume.id, (0, b""))
            array = _array(scene, volume.spec.array)
            untouched = volume.state is VolumeState.FREE and volume.spec.attachment == number > 0
            if untouched and array is not None and array.volume_digest(volume.id) != content:
                text = f"volume {volume.title} differs from the one that it is a copy of"
                report(str(volume.id), text=text)
        self._check_snapshots(scene, facts, report)

    def _check_snapshots(self, scene: Scene, facts: VrmInspection, report: Report) -> None:
        known = {(each.volume, each.number): each for each in facts.volume_snapshots.all()}
        settled = scene.settled
        for key, snapshot in known.items():
            volume, number = key
            ready = snapshot.state is SnapshotState.READY
            if settled and (snapshot.hidden or not ready):
                report(str(volume), text=f"snapshot {number} of {volume} is still {snapshot.state}")
            array = _array(scene, snapshot.array)
            if not (ready and array):
                continue
            digest = array.volume_digest(*key)
            was_lost = not digest and _has_restarted_from_copy(facts, volume)
            if digest != (self._snapshots.get(key) or None) and not was_lost:
                report(str(volume), text=f"snapshot {number} of {volume} has changed, or is gone")
        for name in scene.world.arrays:
            array = _array(scene, name)
            for volume, number in array.volume_snapshots() if array is not None else ():
                if (volume, number) not in known:
                    text = f"array {name} has snapshot {number} of {volume}, and the VRM has not"
                    report(str(volume), name, text=text)


def _has_restarted_from_copy(facts: VrmInspection, volume: VolumeId) -> bool:
    return any(
        id_of(vm.number, index, spec) == volume and facts.has_restarted_from_copy(vm_id(vm.number))
        for vm in facts.vms()
        for index, spec in enumerate(vm.spec.volumes)
    )


def _array(scene: Scene, name: str) -> ArrayInspection | None:
    """Return an array that is alive."""
    return scene.world.arrays[name].facts if scene.world.array_process(name) is not None else None
