"""Schema of guest clusters."""

from __future__ import annotations

from typing import Literal

from cluster.datacenter_file.schema.entry import Entry
from cluster.datacenter_file.schema.service_schema import Names
from cluster.datacenter_file.schema.storage_schema import DEFAULT_VOLUME_BYTES
from cluster.datacenter_file.schema.values import Duration, Name, VolumeSize
from fusion.guest_clusters.spec import DEFAULT_TAKEOVER_S


class SharedVolume(Entry):
    size: VolumeSize
    datastore: Name | None = None
    thin: bool = True


class GuestCluster(Entry):
    name: Name
    vms: Names
    volume: SharedVolume = SharedVolume(size=DEFAULT_VOLUME_BYTES)
    mode: Literal["failover", "together"] = "failover"
    takeover: Duration = DEFAULT_TAKEOVER_S
