"""Records of the snapshots of VMs, and of restores."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass
from enum import StrEnum

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.snapshots.references import ImageReferences
from cluster.roles.vrm.tasks.table import ColumnCodec, Table
from cluster.roles.vrm.tasks.tasks import Task
from cluster.rpc import convert
from fusion.base.key_index import KeyIndex
from fusion.base.names import suggestion
from fusion.errors import NotFound, Refused
from fusion.programs.data import DataOrder, DataStep
from fusion.spec import VmSpec
from fusion.storage.attached_volumes import volumes_in
from fusion.vms.guest.client_log import Restore
from fusion.vms.states import VmState


class SnapshotState(StrEnum):
    """State of a snapshot. Only one that is ready has all of its pieces, and its memory."""

    CREATING = "creating"
    READY = "ready"
    RESTORING = "restoring"  # arrays may have returned volumes to it, so this is only finished
    DELETING = "deleting"


@dataclass(slots=True, eq=False)
class VmSnapshot:
    """Snapshot of the volumes of a VM.

    ``number`` names it on the arrays; each attempt has a new one. ``taken_s`` is the instant of the
    order, before any array had it. ``epoch`` is that at which arrays take it or return to it.
    ``parent`` is the number of the snapshot that the VM had last been at; 0 for none. A ``hidden``
    one was made for a clone, template or export, and is deleted with its last reference. Before a
    ``consistent`` one, the guest wrote everything to its volumes.

    With ``memory``, its VM had ``spec``, and its guest may use all instructions of
    ``cpu_generation``.
    """

    number: int
    vm: Vm
    name: str
    state: SnapshotState
    taken_s: float
    epoch: int
    memory: bool = False
    consistent: bool = False
    parent: int = 0
    hidden: bool = False
    cpu_generation: str = ""
    spec: VmSpec | None = None

    @property
    def title(self) -> str:
        """Its name and that of its VM, for sentences."""
        return f"snapshot {self.name} of VM {self.vm.title}"

    @property
    def arrays(self) -> tuple[str, ...]:
        """Arrays that have its pieces; volumes that were attached later have none."""
        volumes = volumes_in(self.vm.spec, self.number)
        return tuple(dict.fromkeys(volume.array for volume in volumes.values()))

    def data_order(self, step: DataStep, clones: Sequence[Vm] = ()) -> DataOrder:
        """Return an order about the folder of the real program that its VM may have."""
        named = tuple((vm.number, vm.name) for vm in clones)
        return DataOrder(step, self.vm.number, self.vm.name, self.number, named)


class SnapshotLog:
    """All snapshots, oldest first. Every change is in the store when its method returns.

    Arrays delete the snapshots of a VM with its volumes; the records follow with the next order or
    restart.
    """

    def __init__(self, core: Core) -> None:
        self._store = core.store
        self._inventory = core.inventory
        self.references = ImageReferences(core)
        self._clock = core.clock
        self._restores: dict[int, list[Restore]] = {}  # by number of the VM
        self._image_epochs: dict[int, int] = {}  # of the last restore of each VM
        self._positions: dict[int, int] = {}  # last snapshot of each VM
        self._snapshots: dict[int, VmSnapshot] = {}
        self._by_vm = KeyIndex[int, int]()
        self._last_tasks: dict[int, Task] = {}  # by number of the VM
        vm = ColumnCodec(["vm_number"], lambda vm: (vm.number,), core.inventory.vms.__getitem__)
        forms = {"vm": vm, "spec": ColumnCodec(["spec"], _stored_spec, _loaded_spec)}
        self._table = Table(core.store, "snapshots", VmSnapshot, forms=forms)
        self._forget_deleted()
        for snapshot in self._table.read("ORDER BY number"):
            self._keep(snapshot)
        self._positions.update(self._store.read("SELECT vm_number, snapshot FROM positions"))
        for vm_number, since_s, epoch, image_epoch in self._store.read(
            "SELECT vm_number, since_s, epoch, image_epoch FROM restores ORDER BY vm_number, epoch"
        ):
            self._restores.setdefault(vm_number, []).append(Restore(since_s, epoch, vm_number))
            self._image_epochs[vm_number] = image_epoch
        for snapshot in self._snapshots.values():
            if snapshot.state is SnapshotState.CREATING:
                self.give_up(snapshot)

    # Snapshots

    def all(self) -> list[VmSnapshot]:
        return [snapshot for snapshot in self._snapshots.values() if not snapshot.vm.deleted]

    def of_vm(self, vm: Vm) -> list[VmSnapshot]:
        return [self._snapshots[number] for number in self._by_vm.get(vm.number)]

    def shown(self, vm: Vm) -> list[VmSnapshot]:
        """Return the snapshots of ``vm`` that operators see."""
        return [snapshot for snapshot in self.of_vm(vm) if not snapshot.hidden]

    def totals(self) -> dict[tuple[str, str], int]:
        """Return the number of snapshots by state, and by ``yes`` or ``no`` for memory."""
        counts = {(state.value, memory): 0 for state in SnapshotState for memory in ("no", "yes")}
        for snapshot in self.all():
            counts[snapshot.state.value, "yes" if snapshot.memory else "no"] += 1
        return counts

    def get(self, number: int) -> VmSnapshot | None:
        return self._snapshots.get(number)

    def named(self, vm: Vm, name: str) -> VmSnapshot | None:
        """Return the snapshot of that name which is not being deleted, if there is one."""
        kept = (each for each in self.shown(vm) if each.state is not SnapshotState.DELETING)
        return next((snapshot for snapshot in kept if snapshot.name == name), None)

    def ready(self, vm: Vm, name: str) -> VmSnapshot:
        """Return a snapshot that can be restored or deleted. Raises ``NotFound`` or ``Refused``."""
        snapshot = self.named(vm, name)
        names = [each.name for each in self.shown(vm)]
        if snapshot is None and name in names:
            raise Refused(f"snapshot {name} of VM {vm.title} is being deleted; choose another")
        if snapshot is None:
            hint = suggestion(name, names, "'fusion vm snapshot list' shows all snapshots")
            raise NotFound(f"snapshot {name!r} not found on VM {vm.title}; {hint}")
        if snapshot.state is not SnapshotState.READY:
            raise Refused(f"{snapshot.title} is {snapshot.state}; wait for that to finish")
        return snapshot

    # Tasks

    def note_task(self, vm: Vm, task: Task) -> None:
        """Record that ``task`` creates, restores or deletes a snapshot of ``vm``."""
        self._last_tasks[vm.number] = task

    def open_task(self, vm: Vm) -> Task | None:
        """Return the task that is working on a snapshot of ``vm``, if any."""
        task = self._last_tasks.get(vm.number)
        return task if task is not None and not task.ended else None

    # The tree

    def position(self, vm: Vm) -> int:
        """Return the number of the snapshot that ``vm`` was at last; 0 for none."""
        return self._positions.get(vm.number, 0)

    def shown_at(self, number: int) -> int:
        """Return snapshot ``number`` or, if operators do not see it, the next one below; or 0."""
        snapshot = self._snapshots.get(number)
        while snapshot is not None and snapshot.hidden:
            snapshot = self._snapshots.get(snapshot.parent)
        return snapshot.number if snapshot is not None else 0

    # Restores

    def restores(self, vm_number: int) -> Sequence[Restore]:
        """Return the restores of a VM, also those under way."""
        return self._restores.get(vm_number, ())

    def image_epoch(self, vm_number: int) -> int:
        """Return the epoch of the memory image of a VM's last restore; 0 if that had none."""
        return self._image_epochs.get(vm_number, 0)

    # Changes

    def add(
        self,
        vm: Vm,
        name: str,
        *,
        memory: bool = False,
        consistent: bool = False,
        hidden: bool = False,
    ) -> VmSnapshot:
        """Add a snapshot that is to be taken at the present epoch of ``vm``.

        A stopped VM gets a new epoch first, so that no host can write meanwhile. That of a
        hibernated one belongs to its memory image.
        """
        self._forget_deleted()
        if vm.host is None and vm.state is not VmState.HIBERNATED:
            self._inventory.epochs.raise_epoch(vm)
        snapshot = VmSnapshot(
            number=self._store.raise_counter("snapshot"),
            vm=vm,
            name=name,
            state=SnapshotState.CREATING,
            taken_s=self._clock.now(),
            epoch=vm.epoch,
            memory=memory,
            consistent=consistent,
            parent=self.position(vm),
            hidden=hidden,
        )
        if memory:
            snapshot.spec = vm.spec
            snapshot.cpu_generation = vm.cpu_on(vm.host) if vm.host is not None else ""
        self._keep(snapshot)
        self._table.put(snapshot)
        return snapshot

    def _keep(self, snapshot: VmSnapshot) -> None:
        self._snapshots[snapshot.number] = snapshot
        self._by_vm.put(snapshot.number, [snapshot.vm.number])

    def complete(self, snapshot: VmSnapshot) -> None:
        """Record that all of ``snapshot`` is durable; its VM goes on from there."""
        self.set_state(snapshot, SnapshotState.READY)
        self._set_position(snapshot.vm, snapshot.number)

    def repeat(self, snapshot: VmSnapshot) -> VmSnapshot:
        """Give up an attempt to take ``snapshot``, and add the next one, with the same users.

        Operators see only the latter.
        """
        hidden, users = snapshot.hidden, self.references.users(snapshot.number)
        with self._store.transaction():
            snapshot.hidden = True
            self.give_up(snapshot)
            again = self.add(
                snapshot.vm,
                snapshot.name,
                memory=snapshot.memory,
                consistent=snapshot.consistent,
                hidden=hidden,
            )
            for user in users:
                self.references.add(again.number, user)
        return again

    def give_up(self, snapshot: VmSnapshot) -> None:
        """Record that ``snapshot`` is void; nothing can have read it."""
        with self._store.transaction():
            for user in self.references.users(snapshot.number):
                self.references.remove(snapshot.number, user)
            self.set_state(snapshot, SnapshotState.DELETING)

    def set_state(self, snapshot: VmSnapshot, state: SnapshotState) -> None:
        snapshot.state = state
        self._table.put(snapshot)

    def begin_restore(self, snapshot: VmSnapshot, image_epoch: int = 0) -> None:
        """Record that the VM returns to ``snapshot`` at its present epoch, which is new.

        The memory is then its image at ``image_epoch``, unless that is 0.
        """
        vm = snapshot.vm
        snapshot.epoch = vm.epoch
        self.set_state(snapshot, SnapshotState.RESTORING)
        self.roll_back(vm, snapshot.taken_s, image_epoch)
        self._set_position(vm, snapshot.number)

    def roll_back(self, vm: Vm, since_s: float, image_epoch: int = 0) -> None:
        """Record that what ``vm`` wrote since an instant, before its present epoch, is undone."""
        self._restores.setdefault(vm.number, []).append(Restore(since_s, vm.epoch, vm.number))
        self._image_epochs[vm.number] = image_epoch
        self._store.write(
            "INSERT INTO restores (vm_number, epoch, since_s, image_epoch) VALUES (?, ?, ?, ?)",
            (vm.number, vm.epoch, since_s, image_epoch),
        )

    def remove(self, snapshot: VmSnapshot) -> None:
        """Delete the record of a snapshot that no array has; its children go to its parent."""
        number, parent = snapshot.number, snapshot.parent
        if self._snapshots.pop(number, None) is None:
            return
        self._by_vm.remove(number)
        for child in self.of_vm(snapshot.vm):
            if child.parent == number:
                child.parent = parent
        self._store.write("UPDATE snapshots SET parent = ? WHERE parent = ?", (parent, number))
        self._store.write("DELETE FROM snapshots WHERE number = ?", (number,))
        if self.position(snapshot.vm) == number:
            self._set_position(snapshot.vm, parent)

    def _set_position(self, vm: Vm, number: int) -> None:
        self._positions[vm.number] = number
        self._store.write("REPLACE INTO positions VALUES (?, ?)", (vm.number, number))

    def _forget_deleted(self) -> None:
        """Delete the records of VMs that are gone."""
        gone = [each for each in self._snapshots.values() if each.vm.deleted]
        for snapshot in gone:
            if self.open_task(snapshot.vm) is None:  # a task may outlast its VM
                del self._snapshots[snapshot.number]
                self._by_vm.remove(snapshot.number)
        for table in ("snapshots", "restores", "positions"):
            rows = f"FROM {table} WHERE vm_number NOT IN (SELECT number FROM vms)"
            if self._store.read(f"SELECT 1 {rows} LIMIT 1"):
                self._store.write(f"DELETE {rows}")


def _stored_spec(spec: VmSpec | None) -> tuple[bytes]:
    return (convert.vm_to_message(spec).SerializeToString() if spec is not None else b"",)


def _loaded_spec(spec: bytes) -> VmSpec | None:
    return convert.vm_from_bytes(spec) if spec else None
