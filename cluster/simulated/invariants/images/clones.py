"""Invariant for clones: complete, with the data of their images, which stay while they last."""

from __future__ import annotations

from collections.abc import Iterator

import numpy as np

from cluster.roles.storage.inspection import ArrayInspection, LinkedVolume
from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.rpc.enumerations import VM_STATES
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.site_history import changing_snapshots
from fusion.arrays import Bools, places
from fusion.vms.states import VmState, vm_id

CREATING = VM_STATES[VmState.CREATING]

#: Kinds of tasks in which an operator starts linked clones of templates.
_STARTS = ("vm.start", "template.deploy")

#: Snapshot that a volume reads, after its VM.
type _Image = tuple[int, int]


class Clones(Invariant):
    """A VM that is no longer *creating* has all of its volumes. A linked clone reads another image
    only after an operator has started it.

    At the end, linked clones have the data of their images, and the VRM has a reference for each.
    Nothing is left of orders that were given up.
    """

    name = "clones are complete"

    def __init__(self) -> None:
        self._created: Bools = np.zeros(0, dtype=np.bool_)
        self._images: dict[int, _Image] = {}  # by number of the clone
        self._read_s: dict[str, float] = {}  # when the images on each array were last read

    def check(self, scene: Scene, report: Report) -> None:
        facts, known = scene.facts, scene.known
        if facts is None or known is None or not scene.vrm_up:
            return
        if scene.known_vms_changed:
            created = (known.vm_state != 0) & (known.vm_state != CREATING)
            fresh, shared = created.copy(), min(len(created), len(self._created))
            fresh[:shared] &= ~self._created[:shared]
            self._created = created
            if fresh.any():
                _check_complete(scene, facts, places(fresh).tolist(), report)
        if scene.regular and facts.snapshots.references:
            self._check_images(scene, facts, report)

    def _check_images(self, scene: Scene, facts: VrmInspection, report: Report) -> None:
        for name, array in _alive(scene).items():
            # Array and VRM may have been down since then.
            since_s, self._read_s[name] = self._read_s.get(name, 0.0), scene.now_s
            images = {
                number: (linked.source, linked.snapshot)
                for number, linked in array.linked_volumes()
                if linked.snapshot
            }
            changed = [
                vm_id(number)
                for number, image in images.items()
                if self._images.get(number, image) != image
            ]
            self._images |= images
            started = _started(facts, since_s) if changed else {}
            deployed = any(not identity.startswith("i-") for identity in started)
            for vm in changed:
                if vm not in started and not deployed:  # the VMs of templates start, too
                    text = f"VM {vm} reads another image, and no operator has started it"
                    report(vm, text=text)

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)
        facts, arrays = scene.facts, _alive(scene)
        settled = scene.settled
        if (
            facts is None
            or not scene.vrm_up
            or not settled
            or len(arrays) < len(scene.world.arrays)
        ):
            return
        numbers = {vm.number for vm in facts.vms()}
        linked = {
            (number, volume.source, volume.snapshot)
            for array in arrays.values()
            for number, volume in array.linked_volumes()
        }
        for name, array in arrays.items():
            for text in _differences(array):
                report(name, text=text)
            for attachment in array.attachments().values():
                if attachment.vm_number and attachment.vm_number not in numbers:
                    vm = vm_id(attachment.vm_number)
                    report(vm, text=f"array {name} has a volume of VM {vm}, which does not exist")
        referred, changing = set(), changing_snapshots(scene)
        for snapshot in facts.snapshots.all():
            users = facts.snapshots.references.users(snapshot.number)
            if snapshot.hidden and not users and snapshot.number not in changing:
                report(snapshot.vm.id, text=f"{snapshot.title} is hidden, and nothing needs it")
            referred |= {
                (int(user.name), snapshot.vm.number, snapshot.number)
                for user in users
                if user.kind == "vm"
            }
        for number, source, snapshot_number in linked - referred:
            image = f"snapshot {snapshot_number} of VM {vm_id(source)}"
            text = f"VM {vm_id(number)} reads {image}, and the VRM has no reference"
            report(vm_id(number), text=text)
        # A clone whose update was not confirmed refers to two images.
        for number in {number for number, *_ in referred} - {number for number, *_ in linked}:
            vm = vm_id(number)
            report(vm, text=f"VM {vm} refers to an image, and reads none")


def _started(facts: VrmInspection, since_s: float) -> dict[str, None]:
    """Return the VMs and templates that operators have started, or were starting, since then."""
    return {
        task.entity: None
        for task in facts.tasks()
        if task.kind in _STARTS and (not task.ended or task.ended_s >= since_s)
    }


def _alive(scene: Scene) -> dict[str, ArrayInspection]:
    return {
        name: array.facts
        for name, array in scene.world.arrays.items()
        if array.facts is not None and scene.world.array_process(name) is not None
    }


def _check_complete(scene: Scene, facts: VrmInspection, numbers: list[int], report: Report) -> None:
    """Check that VMs which count as created have their volumes."""
    arrays = _alive(scene)
    for vm in facts.vms_of(numbers):
        for index, volume in vm.spec.indexed_volumes():
            array = arrays.get(volume.array)
            if array is not None and not array.has_volume(vm.number, index):
                text = f"VM {vm.spec.name} is {vm.state}, and array {volume.array} has no"
                report(vm_id(vm.number), text=f"{text} volume {index} of it")


def _differences(array: ArrayInspection) -> Iterator[str]:
    """Yield linked volumes that do not have the data of their image where they wrote nothing."""
    images: dict[LinkedVolume, dict[int, bytes]] = {}
    for number, linked in array.linked_volumes():
        if not linked.snapshot:
            continue
        key = linked._replace(own=frozenset())
        if key not in images:
            images[key] = array.snapshot_data(linked.source, linked.snapshot, linked.volume)
        for offset, data in images[key].items():
            if offset not in linked.own and array.data(number, linked.volume, offset) != data:
                yield f"volume {linked.volume} of VM {vm_id(number)} differs from its image"
                break
