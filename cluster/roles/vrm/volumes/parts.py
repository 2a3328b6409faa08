"""Parts for volumes that their service needs."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.volumes.clients import VolumeArrays
from cluster.roles.vrm.volumes.labels import VolumeLabels
from cluster.roles.vrm.volumes.limits import VolumeLimits
from cluster.roles.vrm.volumes.orders import VolumeOrders
from cluster.roles.vrm.volumes.snapshot_log import VolumeSnapshotLog
from cluster.roles.vrm.volumes.snapshots import VolumeSnapshots
from cluster.roles.vrm.volumes.volume_log import VolumeLog


@dataclass(frozen=True, slots=True)
class VolumeParts:
    """Records of volumes, and what carries out orders about them."""

    log: VolumeLog
    snapshot_log: VolumeSnapshotLog
    labels: VolumeLabels
    limits: VolumeLimits
    orders: VolumeOrders
    snapshots: VolumeSnapshots
    arrays: VolumeArrays
