"""Invariants of volumes that move between VMs."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial

from cluster.roles.gateway.inspection import Acknowledged
from cluster.roles.storage.inspection import ArrayInspection
from cluster.roles.storage.store import Write
from cluster.roles.vrm.volumes.volume_log import VolumeState
from cluster.simulated.invariants.acknowledgements import Acknowledgements
from cluster.simulated.invariants.invariant import Invariant, Report, Scene
from cluster.simulated.invariants.site_history import was_given_up
from fusion.base.volume_id import VolumeId
from fusion.spec import indexed
from fusion.storage.attached_volumes import id_of
from fusion.vms.guest.ledger import EntrySet
from fusion.vms.states import VmState

#: States in which a volume may stay, and those in which its array may have it or not.
_LASTING = (VolumeState.FREE, VolumeState.ATTACHED)
_UNSURE = (VolumeState.CREATING, VolumeState.DELETING)


class Volumes(Invariant):
    """An array takes a write only by the present attachment of its volume. What a client has on
    another volume than the first stays there, wherever that is attached.

    At the end, arrays, VRM and hosts agree on the volumes of each VM, every volume of the VRM
    exists, and the space of volumes, images and ballast adds up to that in use.
    """

    name = "volumes follow their attachments"

    def __init__(self) -> None:
        self._position = 0
        self._facts: dict[str, ArrayInspection] = {}
        self._foreign: list[str] = []  # findings about writes
        #: Entries that each VM wrote, by volume; the one that it wrote to last is the last.
        self._written: dict[int, dict[VolumeId, EntrySet]] = {}
        self._kept: dict[tuple[VolumeId, int, str], Acknowledgements] = {}  # also by VM and client

    def check(self, scene: Scene, report: Report) -> None:
        for name, array in scene.world.arrays.items():
            if array.facts is not None and array.facts is not self._facts.get(name):
                self._facts[name] = array.facts
                array.facts.follow(partial(self._follow, name, array.facts))
        for text in self._foreign:
            report(text, text=text)
        self._foreign.clear()
        self._note_acknowledged(scene, report)

    def _follow(self, array: str, facts: ArrayInspection, writes: Sequence[Write]) -> None:
        for vm_number, index, _, blocks, attachment in writes:
            if not index and not attachment:
                continue  # the usual case: the first volume stays where it is
            volume = facts.volume_at(vm_number, index)
            if volume is None or facts.attachment_at(vm_number, index) != attachment:
                text = f"array {array} took a write for {volume} by its former attachment"
                self._foreign.append(f"{text} {attachment}")
            else:
                written = self._written.setdefault(vm_number, {})
                entries = written[volume] = written.pop(volume, EntrySet())
                for block in blocks:
                    entries.add(block.data)

    def _note_acknowledged(self, scene: Scene, report: Report) -> None:
        gateway = scene.world.gateway
        facts = gateway.facts if gateway is not None else None
        if facts is None or facts.position == self._position:
            return
        others = {client.name for client in scene.datacenter.clients if client.overwrites}
        clients = {client.name for client in scene.datacenter.clients if client.volume}
        # guest_clusters.py checks their entries: one member may acknowledge what another one wrote.
        others |= {client.name for client in facts.clients if client.members}
        clients -= others
        since, self._position = self._position, facts.position
        for one in facts.acknowledged_durable(since) if clients or self._written else ():
            written = reversed(self._written.get(one.vm_number, {}).items())
            volume = next((id_ for id_, has in written if has.has(one.client, one.number)), None)
            if volume is None and scene.world.resumed:  # it may have been written in the last run
                volume = self._own_volume(scene, one)
                if volume is None:
                    continue
            if volume is not None and one.client not in others:
                key = volume, one.vm_number, one.client
                if key not in self._kept:
                    self._kept[key] = Acknowledgements(one.client, facts.interval_s(one.client))
                self._kept[key].add(one)
            elif one.client in clients:
                self._report_missing(one, report)

    def _own_volume(self, scene: Scene, one: Acknowledged) -> VolumeId | None:
        """Return the further volume that a client writes to, if its VM has always had that."""
        index = {each.name: each.volume for each in scene.datacenter.clients}.get(one.client, "")
        if not index.isdecimal():
            return None
        own = VolumeId(one.vm_number, int(index))
        for facts in self._facts.values():
            if facts.volume_at(*own) == own and not facts.attachment_at(*own):
                return own
        return None

    def finish(self, scene: Scene, report: Report) -> None:
        self.check(scene, report)
        alive = {
            name: facts
            for name, facts in self._facts.items()
            if scene.world.array_process(name) is not None
        }
        self._check_entries(scene, alive, report)
        for name, facts in alive.items():
            for text in _differences_of_space(facts):
                report(name, text=f"array {name}: {text}")
        if scene.facts is not None and scene.vrm_up:
            for subject, text in (*_disagreements(scene, alive), *_unlike_hosts(scene)):
                report(subject, text=text)

    def _check_entries(
        self, scene: Scene, alive: dict[str, ArrayInspection], report: Report
    ) -> None:
        """Check that volumes which still exist have all acknowledged entries."""
        there: dict[VolumeId, EntrySet] = {}
        for volume in {volume for volume, _, _ in self._kept}:
            for facts in alive.values():
                found = facts.ledger(volume)
                if found is not None:
                    there[volume] = found
        replaced = scene.world.replaced_volumes() if there else set()
        for (volume, _, _), entries in self._kept.items():
            if volume in there and str(volume) not in replaced:
                for one in entries.missing_in(there[volume]):
                    if not was_given_up(scene, one):
                        self._report_missing(one, report)

    def _report_missing(self, one: Acknowledged, report: Report) -> None:
        text = (
            f"entry {one.number} of client {one.client}, acknowledged as durable at "
            f"{one.at_s:.3f} s (epoch {one.epoch}), is not on its volume"
        )
        report(one.client, text=text)


def _differences_of_space(facts: ArrayInspection) -> Iterator[str]:
    """Yield datastores whose space in use is not that of their content."""
    volumes, images = facts.volume_bytes(), {each.name: each for each in facts.image_use()}
    for datastore in facts.datastores():
        name = datastore.name
        unowned_bytes, memory_bytes = facts.unowned_bytes(name), images[name].memory_image_bytes
        sum_bytes = volumes[name] + memory_bytes + unowned_bytes + datastore.swap_bytes
        if sum_bytes != datastore.allocated_bytes:
            yield (
                f"{datastore.allocated_bytes} bytes of datastore {name} are in use, and its "
                f"content has {sum_bytes}"
            )


def _disagreements(scene: Scene, alive: dict[str, ArrayInspection]) -> Iterator[tuple[str, str]]:
    """Yield volumes of which arrays and VRM have different records, or orders that never end."""
    assert scene.facts is not None
    settled = scene.settled
    there = {name: facts.attachments() for name, facts in alive.items()}
    for volume in scene.facts.volumes.all():
        state, owner = volume.state, volume.vm
        for name, known in there.items() if settled else ():
            if volume.id in known and name != volume.spec.array:
                yield volume.title, f"volume {volume.title} is on array {name} as well"
        if settled and state not in _LASTING:
            yield volume.title, f"volume {volume.title} is still {state}"
        creating = owner is not None and owner.state is VmState.CREATING
        if volume.spec.array not in there or state in _UNSURE or creating:
            continue
        found = there[volume.spec.array].get(volume.id)
        wanted = (volume.id, 0, 0, volume.spec.attachment)
        if owner is not None and state is VolumeState.ATTACHED:
            wanted = (volume.id, owner.number, volume.index, volume.spec.attachment)
        if volume.spec.shared and found is not None:  # shared_volumes.py compares its attachments
            wanted = (volume.id, 0, 0, found.number)
        if found is None or (found != wanted and state in _LASTING):
            text = f"the VRM has volume {volume.title} as {wanted}, and its array as {found}"
            yield volume.title, text


def _unlike_hosts(scene: Scene) -> Iterator[tuple[str, str]]:
    """Yield VMs that have other volumes on their host than in the records of the VRM."""
    assert scene.facts is not None
    vms = {vm.number: vm for vm in scene.facts.vms() if not vm.under_way}
    for process in scene.processes():
        for copy in process.agent.copies.active() if process.agent is not None else ():
            vm = vms.get(copy.vm)
            if vm is None or vm.host != copy.host or vm.epoch != copy.epoch or not process.answers:
                continue
            has = [
                (id_of(copy.vm, at, each), each.size_bytes) for at, each in indexed(copy.volumes)
            ]
            wants = [(id_of(vm.number, at, v), v.size_bytes) for at, v in vm.spec.indexed_volumes()]
            if has != wants:
                text = f"VM {vm.spec.name} has volumes {has} on host {copy.host}, and not {wants}"
                yield vm.spec.name, text
