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
    listed,
)
from fusion.availability.sites import LineSpec
from fusion.availability.sites import SiteGroup as GroupSpec


class SecondSite(Entry):
    """Another datacenter: that of a ``file``, or one called ``name`` with the hosts and arrays of
    the first.
    """

    file: Annotated[str, Limits(1)] | None = None
    name: Name | None = None
    delay: DurationOrZero = LineSpec().delay_s
    bandwidth: LinkRate = LineSpec().bandwidth_bps
    loss: Proportion = 0.0


class SiteGroup(Entry):
    """VMs that are copied together. Names may have wildcards, and there may be several."""

    name: Name
    vms: Names
    every: Duration = GroupSpec("", ()).every_s
    order: Annotated[list[str], Before(listed)] = []
    port_groups: dict[Name, Name] = {}
