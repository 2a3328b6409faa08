"""Records of the snapshots of single volumes."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass, field, fields

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.snapshots.snapshot_log import SnapshotState
from cluster.roles.vrm.tasks.table import Table
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.volumes.volume_log import FoundVolume, VolumeLog
from fusion.base.key_index import KeyIndex
from fusion.base.names import suggestion
from fusion.base.volume_id import VolumeId
from fusion.errors import NotFound, Refused
from fusion.spec import VolumeSpec

#: States of these snapshots: no volume returns to one.
_STATES = (SnapshotState.CREATING, SnapshotState.READY, SnapshotState.DELETING)


@dataclass(slots=True, eq=False)
class VolumeSnapshot:
    """Snapshot of a volume on its ``array``.

    ``number`` names it there; those of VMs have other ones. ``taken_s`` is the instant of the
    order, and ``size_bytes`` the size of the volume then. A ``hidden`` one was made for a copy.
    ``copies`` has the tasks that read it.
    """

    number: int
    volume: VolumeId
    array: str
    name: str
    state: SnapshotState
    taken_s: float
    size_bytes: int
    hidden: bool = False
    copies: list[Task] = field(default_factory=list)

    @property
    def title(self) -> str:
        return f"snapshot {self.name} of volume {self.volume}"


#: Fields that are stored; copies under way are found again with their tasks.
_STORED = [each.name for each in fields(VolumeSnapshot) if each.name != "copies"]


class VolumeSnapshotLog:
    """All snapshots of single volumes, oldest first.

    Arrays delete the snapshots of a volume with it; the records follow with the next order or
    restart.
    """

    def __init__(self, core: Core, volumes: VolumeLog) -> None:
        self._store = core.store
        self._clock = core.clock
        self._volumes = volumes
        self._snapshots: dict[int, VolumeSnapshot] = {}
        self._by_volume = KeyIndex[VolumeId, int]()
        self._by_uuid = KeyIndex[str, int]()
        self._table = Table(core.store, "volume_snapshots", VolumeSnapshot, _STORED)
        for snapshot in self._table.read("ORDER BY number"):
            self._keep(snapshot)
        self._forget_deleted()

    def all(self, uuid: str = "") -> Sequence[VolumeSnapshot]:
        """Return the snapshots of volumes that exist: all, or those whose name is ``uuid``."""
        numbers = self._by_uuid.get(_digits(uuid)) if uuid else self._snapshots
        found = (self._snapshots[number] for number in numbers)
        return [each for each in found if self._volumes.known(each.volume)]

    def of_volume(self, volume_id: VolumeId) -> Sequence[VolumeSnapshot]:
        return [self._snapshots[number] for number in self._by_volume.get(volume_id)]

    def totals(self) -> dict[tuple[str], int]:
        """Return the number of snapshots by state, without those for copies."""
        found = [snapshot.state for snapshot in self.all() if not snapshot.hidden]
        return {(state.value,): found.count(state) for state in _STATES}

    def get(self, number: int) -> VolumeSnapshot | None:
        return self._snapshots.get(number)

    def named(self, volume_id: VolumeId, name: str) -> VolumeSnapshot | None:
        """Return the snapshot of that name, if there is one."""
        shown = (each for each in self.of_volume(volume_id) if not each.hidden)
        return next((each for each in shown if each.name == name), None)

    def ready(self, volume: FoundVolume, name: str) -> VolumeSnapshot:
        """Return a snapshot that can be copied or deleted. Raises ``NotFound`` or ``Refused``."""
        snapshot = self.named(volume.id, name)
        if snapshot is None:
            names = [each.name for each in self.of_volume(volume.id) if each.name]
            hint = suggestion(name, names, "'fusion volume snapshot list' shows all snapshots")
            raise NotFound(f"snapshot {name!r} not found on volume {volume.title}; {hint}")
        if snapshot.state is not SnapshotState.READY:
            raise Refused(f"{snapshot.title} is {snapshot.state}; wait for that to finish")
        return snapshot

    # Changes, each within a transaction

    def add(
        self, volume_id: VolumeId, volume: VolumeSpec, name: str, *, hidden: bool = False
    ) -> VolumeSnapshot:
        """Add a snapshot that is to be taken."""
        self._forget_deleted()
        snapshot = VolumeSnapshot(
            number=self._store.raise_counter("snapshot"),
            volume=volume_id,
            array=volume.array,
            name=name,
            state=SnapshotState.CREATING,
            taken_s=self._clock.now(),
            size_bytes=volume.size_bytes,
            hidden=hidden,
        )
        self._keep(snapshot)
        self._table.put(snapshot)
        return snapshot

    def _keep(self, snapshot: VolumeSnapshot) -> None:
        self._snapshots[snapshot.number] = snapshot
        self._by_volume.put(snapshot.number, [snapshot.volume])
        self._by_uuid.put(snapshot.number, [_digits(snapshot.name)])

    def set_state(self, snapshot: VolumeSnapshot, state: SnapshotState) -> None:
        snapshot.state = state
        self._table.put(snapshot)

    def remove(self, snapshot: VolumeSnapshot) -> None:
        """Delete the record of a snapshot that its array no longer has."""
        if self._snapshots.pop(snapshot.number, None) is not None:
            self._by_volume.remove(snapshot.number)
            self._by_uuid.remove(snapshot.number)
            self._store.write("DELETE FROM volume_snapshots WHERE number = ?", (snapshot.number,))

    def _forget_deleted(self) -> None:
        """Delete the records of snapshots that went with their volumes."""
        there = {snapshot.number for snapshot in self.all()}
        for snapshot in [each for each in self._snapshots.values() if each.number not in there]:
            self.remove(snapshot)


def _digits(uuid: str) -> str:
    return uuid.replace("-", "").lower()
