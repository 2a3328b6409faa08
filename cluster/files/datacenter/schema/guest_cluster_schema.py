"""Schema of guest clusters."""

from __future__ import annotations

from typing import Literal

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.service_schema import Names
from cluster.files.datacenter.schema.storage_schema import DEFAULT_VOLUME_BYTES
from cluster.files.datacenter.schema.values import Duration, Name, VolumeSize
from fusion.availability.guest_clusters.spec import DEMO_TAKEOVER_S


class SharedVolume(Entry):
    size: VolumeSize
    """Size of the shared volume."""
    datastore: Name | None = None
    """The volume's datastore. Default: the first one in the file."""
    thin: bool = True
    """Whether the volume is thin-provisioned."""


class GuestCluster(Entry):
    name: Name
    """Name of the guest cluster and its volume. Must differ from all VM names."""
    vms: Names
    """Member VMs: names, group patterns or wildcards. A VM can belong to only one guest cluster."""
    volume: SharedVolume = SharedVolume(size=DEFAULT_VOLUME_BYTES)
    """The volume that the members share. Default: a 40GiB thin volume."""
    mode: Literal["failover", "together"] = "failover"
    """With `failover`, one member is active and the others stand by. With `together`, all members
    write."""
    takeover: Duration = DEMO_TAKEOVER_S
    """Time a member's heartbeat can be overdue before the others act. Must be at least 1s."""
