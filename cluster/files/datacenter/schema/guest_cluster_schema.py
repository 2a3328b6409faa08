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
    """Size of the shared volume."""
    datastore: Name | None = None
    """Datastore of the volume. Default: the first of the file."""
    thin: bool = True
    """Whether the volume is thin-provisioned."""


class GuestCluster(Entry):
    name: Name
    """Name of the guest cluster, and of its volume. No VM may have this name."""
    vms: Names
    """Members: names, patterns of groups, or wildcards. A VM is a member of one guest cluster at
    most."""
    volume: SharedVolume = SharedVolume(size=DEFAULT_VOLUME_BYTES)
    """The volume that the members share. Default: a thin volume of 40GiB."""
    mode: Literal["failover", "together"] = "failover"
    """With `failover`, one member is active and the others stand by. With `together`, all members
    write."""
    takeover: Duration = DEFAULT_TAKEOVER_S
    """Time for which a member's heartbeat is overdue before the others act, at least 1s."""
