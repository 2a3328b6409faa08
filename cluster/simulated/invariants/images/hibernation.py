"""Invariant of hibernation: the image of a hibernated VM is complete, with all of its entries."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence

import numpy as np

from cluster.roles.agent.hibernation.memory_image import MemoryImageReader
from cluster.roles.storage.inspection import ArrayInspection
from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.roles.vrm.inventory.image_orders import HIBERNATE, WAKE
from cluster.roles.vrm.snapshots.orders import RESTORE
from cluster.roles.vrm.snapshots.restoring import has_memory_back
from cluster.rpc.enumerations import VM_STATES
from cluster.rpc.v1 import images_pb2
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.site_history import copied_vms
from fusion.arrays import Ints, places
from fusion.errors import FusionError
from fusion.spec import VmSpec
from fusion.units import MAX_SIZE_BYTES
from fusion.vms.guest.client_log import RequestOutcome
from fusion.vms.guest.ledger import EntrySet, Ledger, unpack
from fusion.vms.states import VmState, vm_id

#: Kinds of tasks that take a VM from its image.
_LEAVING = (WAKE, RESTORE)

_HIBERNATED = VM_STATES[VmState.HIBERNATED]


class HibernatedMemory(Invariant):
    """While a VM is hibernated, its home array has its whole image, and the ledger in that has all
    entries that the guest acknowledged last.

    Only a boot or a return to a snapshot may have cost it earlier ones. During a boot a guest
    acknowledges nothing, so an interval without entries that is as long as a boot ends the
    comparison, as does such a return. A VM leaves its image by a wake, or by its return to a
    snapshot: a start that boots it would lose its memory. An operator may also discard it for the
    VM of another site. If it has the memory of a snapshot, later entries are rolled back (see
    ``SnapshotMemory``). No array has a later epoch of it: hosts open volumes after the grant of the
    home array.
    """

    name = "hibernated VMs keep their memory"

    def __init__(self) -> None:
        self._checked: dict[int, int] = {}  # epoch of the image, by number of the VM

    def check(self, scene: Scene, report: Report) -> None:
        known, facts = scene.known, scene.facts
        if known is None or facts is None or not scene.known_vms_changed:
            return
        for number in [*self._checked]:
            state = int(known.vm_state[number])
            if state != _HIBERNATED:
                del self._checked[number]
                if state and not (_left_image(facts, number) or number in copied_vms(scene)):
                    text = f"VM {vm_id(number)} was hibernated, and was not woken"
                    report(vm_id(number), text=text)
        for number in places(known.vm_state == _HIBERNATED).tolist():
            epoch = int(known.vm_epoch[number])
            if self._checked.get(number) == epoch:
                continue
            spec, _ = facts.configuration(number)
            home = spec.volumes[0].array if spec is not None else ""
            if spec is None or scene.world.array_process(home) is None:
                continue
            array = scene.world.arrays[home].facts
            if array is None or array.epoch(number) != epoch:
                continue  # the VM is about to wake, or was deleted
            self._checked[number] = epoch
            _check_other_arrays(scene, spec.arrays[1:], number, epoch, report)
            why, ledger = _ledger(array, number, spec)
            if why:
                report(vm_id(number), home, text=f"VM {vm_id(number)} cannot wake: {why}")
            elif ledger is not None and facts.snapshots.image_epoch(number) != epoch:
                ordered_s = _ordered_s(facts, number)
                written = array.ledgers(spec.volumes[0].index).get(number, EntrySet())
                from_s = _restored_s(facts, number)
                entries = last_entries(scene, number, ordered_s, spec.boot_s, from_s=from_s)
                for client, entry in entries:
                    on_disk = written.has(client, entry)
                    if not on_disk and (client, entry) not in ledger.pending:
                        text = f"entry {entry} of client {client} is neither on disk nor in the"
                        report(vm_id(number), client, text=f"{text} image of VM {vm_id(number)}")

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)


def _check_other_arrays(
    scene: Scene, arrays: Sequence[str], number: int, epoch: int, report: Report
) -> None:
    """Report ``arrays`` that have a later epoch of a VM than that of its valid image."""
    for name in arrays:
        facts = scene.world.arrays[name].facts
        if facts is not None and facts.epoch(number) > epoch:
            text = f"array {name} has epoch {facts.epoch(number)} of VM {vm_id(number)}, "
            report(vm_id(number), name, text=f"{text}which has an image of epoch {epoch}")


def _ledger(array: ArrayInspection, number: int, spec: VmSpec) -> tuple[str, Ledger | None]:
    """Read the valid image of a VM as a host would; return the first problem, and its ledger.

    There is no ledger if the guest had not read it back.
    """
    parts = array.memory_images(number).get(array.epoch(number))
    if parts is None:
        return "it has no complete image", None
    reader = MemoryImageReader(number, spec)
    try:
        for part, data in sorted(parts.items()):
            reader.read(images_pb2.MemoryPart(number=part, data=data))
        packed = reader.guest().ledger
    except FusionError as problem:
        return str(problem), None
    return "", first_ledger(packed, spec.volumes[0].index)


def first_ledger(packed: bytes, index: int = 0) -> Ledger | None:
    """Return the ledger on the first volume of a guest, if it had read that back."""
    return unpack(packed, defaultdict(lambda: MAX_SIZE_BYTES)).get(index)


def _left_image(facts: VrmInspection, number: int) -> bool:
    """Return whether the last order for a VM since its hibernation takes it from its image."""
    since_s = _ordered_s(facts, number)
    return any(
        task.kind in _LEAVING and task.entity == vm_id(number) and task.started_s >= since_s
        for task in facts.tasks()
    )


def _ordered_s(facts: VrmInspection, number: int) -> float:
    """Return the instant at which the VM was ordered to hibernate."""
    orders = [one for one in facts.tasks() if one.kind == HIBERNATE and one.entity == vm_id(number)]
    return orders[-1].started_s if orders else 0.0


def _restored_s(facts: VrmInspection, number: int) -> float:
    """Return the instant at which the VM last got a snapshot's memory back; 0 if it never has."""
    own = (task for task in facts.tasks() if task.entity == vm_id(number))
    restores = (task for task in own if has_memory_back(task.kind, task.mode))
    return max((task.ended_s for task in restores), default=0.0)


def last_entries(
    scene: Scene, number: int, until_s: float, boot_s: float, *, epoch: int = 0, from_s: float = 0.0
) -> list[tuple[str, int]]:
    """Return the entries that the guest acknowledged without a boot before ``until_s``.

    Those on other volumes than the first are left out, and those that overwrite each other.
    So are those that the gateway has summed: they were written long ago.

    With ``epoch``, only those of that epoch up to ``until_s``. None are from before ``from_s``.
    """
    gateway = scene.world.gateway.facts if scene.world.gateway is not None else None
    if gateway is None:
        return []
    attempts = gateway.attempts_since(0)
    ours = (attempts["vm_number"] == number) & (attempts["outcome"] == RequestOutcome.ANSWERED)
    ours &= attempts["ended_s"] >= from_s
    if epoch:
        ours &= (attempts["epoch"] == epoch) & (attempts["ended_s"] <= until_s)
    found = attempts[ours]
    gaps_s = np.diff(found["ended_s"], append=max(until_s, found["ended_s"].max(initial=0.0)))
    boots: Ints = places(gaps_s >= boot_s)
    found = found[int(boots[-1]) + 1 :] if len(boots) else found
    clients = gateway.clients
    return [
        (clients[row].name, entry)
        for row, entry in zip(found["client"].tolist(), found["number"].tolist(), strict=True)
        if clients[row].fills_first_volume
    ]
