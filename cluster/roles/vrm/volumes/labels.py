"""Labels of volumes: texts that clients keep there, and that the VRM only stores."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.roles.vrm.tasks.store import VrmStore
from cluster.roles.vrm.volumes.volume_log import VolumeLog
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1.common_pb2 import Label
from fusion.base.volume_id import VolumeId
from fusion.errors import InvalidInput
from fusion.vms.rules import label_violations


class VolumeLabels:
    """Labels by volume. Identities are never used again, so those of deleted volumes are harmless
    until the next start removes them.
    """

    def __init__(self, store: VrmStore, log: VolumeLog) -> None:
        self._store = store
        self._labels: dict[VolumeId, Sequence[Label]] = {}
        rows = store.read("SELECT number, place, labels FROM volume_labels")
        existing = {volume.id for volume in log.all()} if rows else ()
        for number, place, message in rows:
            volume_id = VolumeId(number, place)
            if volume_id in existing:
                self._labels[volume_id] = pb.VolumeEntry.FromString(message).labels
            else:
                self._write(volume_id, ())

    def of(self, volume_id: VolumeId) -> Sequence[Label]:
        return self._labels.get(volume_id, ())

    def check(self, labels: Sequence[Label]) -> None:
        """Raise ``InvalidInput`` if a volume cannot have ``labels``."""
        for violation in label_violations([(label.name, label.value) for label in labels]):
            raise InvalidInput(str(violation))

    def replace(self, volume_id: VolumeId, labels: Sequence[Label]) -> None:
        """Give a volume exactly these labels. Raises ``InvalidInput``."""
        self.check(labels)
        self._write(volume_id, labels)
        if labels:
            self._labels[volume_id] = labels
        else:
            self._labels.pop(volume_id, None)

    def _write(self, volume_id: VolumeId, labels: Sequence[Label]) -> None:
        if labels:
            message = pb.VolumeEntry(labels=labels).SerializeToString()
            self._store.write(
                "REPLACE INTO volume_labels (number, place, labels) VALUES (?, ?, ?)",
                (*volume_id, message),
            )
        else:
            self._store.write(
                "DELETE FROM volume_labels WHERE number = ? AND place = ?", (*volume_id,)
            )
