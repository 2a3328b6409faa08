"""Schema of the settings that only studies use."""

from __future__ import annotations

from typing import Annotated

from cluster.files.datacenter.schema.balancing_schema import Patterns
from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Limits
from cluster.files.datacenter.schema.values import Duration, Name, Number, Percent

Price = Annotated[Number, Limits(0)]


class Tier(Entry):
    name: Name
    """Name of the tier."""
    vms: Patterns
    """Patterns matching the VMs in the tier. A VM belongs to the first tier that it matches."""
    vcpu_hour: Price = 0.0
    """Price per vCPU per hour."""
    gib_hour: Price = 0.0
    """Price per GiB of memory per hour."""
    level: Percent = 0.0
    """Share of a VM's CPU demand that the tier promises to meet."""
    credit: Percent = 0.0
    """Share of a VM's price that is refunded if it got less than promised."""


class Prices(Entry):
    currency: Name | None = None
    """Name of the currency, such as `EUR`."""
    kwh: Price = 0.0
    """Price per kWh. For prices that vary over time, use a table. See `fusion docs study`."""
    tiers: list[Tier] = []
    """A hosting provider's service tiers. See `fusion docs study`."""


class Study(Entry):
    pue: Annotated[Number, Limits(1, 10)] = 1.0
    """Power usage effectiveness: the building's energy use divided by the hosts' energy use."""
    operation: Duration | None = None
    """CPU time needed for an operation that a virtual desktop user waits for. See `fusion docs
    study`."""
    prices: Prices | None = None
    """Energy and VM prices."""
    carbon: Annotated[Number, Limits(0, 10_000)] | None = None
    """Grams of CO2 per kWh. For values that vary over time, use a table. See `fusion docs
    study`."""
