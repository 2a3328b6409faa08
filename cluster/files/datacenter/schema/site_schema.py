"""Schema of a second site, and of the groups of VMs that are copied between both."""

from __future__ import annotations

from typing import Annotated

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Before, Limits
from cluster.files.datacenter.schema.service_schema import Names
from cluster.files.datacenter.schema.values import (
    Duration,
    DurationOrZero,
    LinkRate,
    Name,
    Proportion,
    Reference,
    listed,
)
from fusion.availability.sites import LineSpec
from fusion.availability.sites import SiteGroup as GroupSpec


class SecondSite(Entry):
    """Another datacenter: that of a ``file``, or one called ``name`` with the hosts and arrays of
    the first.
    """

    file: Annotated[str, Limits(1)] | None = None
    """Instead of `name`: the second site's datacenter file, in the same folder as this file, or a
    packaged scenario."""
    name: Name | None = None
    """Name of a second site with the same hosts and arrays as this one, but no VMs."""
    delay: DurationOrZero = LineSpec().delay_s
    """One-way latency between the sites."""
    bandwidth: LinkRate = LineSpec().bandwidth_bps
    """Bandwidth of the site link, shared by all messages going in the same direction."""
    loss: Proportion = 0.0
    """Packet loss. It delays calls, as the `lossy_link` fault does, and slows replication down."""


class SiteGroup(Entry):
    """VMs that are copied together. Names may have wildcards, and there may be several."""

    name: Name
    """Name of the group."""
    vms: Names
    """VMs that are copied at the same point in time. Names can contain wildcards. A VM can belong
    to only one group."""
    every: Duration = GroupSpec("", ()).every_s
    """Maximum age of the last complete copy (the RPO), from 10s to 7 days."""
    order: Annotated[list[Reference], Before(listed)] = []
    """Order in which the VMs start at the second site. Unlisted VMs start last. Default: all
    together."""
    port_groups: dict[Name, Name] = {}
    """Maps this site's port groups to the second site's, such as `{web: web-lyon}`. Default: the
    same names."""
