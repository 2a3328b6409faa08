"""Schema of guest clusters."""

from __future__ import annotations

from typing import Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.service_schema import Names
from cluster.files.datacenter.schema.storage_schema import DEFAULT_VOLUME_BYTES
from cluster.files.datacenter.schema.values import Duration, Name, VolumeSize
from fusion.availability.guest_clusters.spec import DEFAULT_TAKEOVER_S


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
