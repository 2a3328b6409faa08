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
    """Patterns of the VMs in the tier. A VM belongs to the first tier that it matches."""
    vcpu_hour: Price = 0.0
    """Price of a vCPU for an hour."""
    gib_hour: Price = 0.0
    """Price of a GiB of memory for an hour."""
    level: Percent = 0.0
    """Share of the demanded processor time that is promised."""
    credit: Percent = 0.0
    """Share of its price that a VM gets back if it had less than was promised."""


class Prices(Entry):
    currency: Name | None = None
    """Name of the currency, such as `EUR`."""
    kwh: Price = 0.0
    """Price of a kWh. Prices that vary with time are given in a table. See `fusion docs study`."""
    tiers: list[Tier] = []
    """Service tiers of a hosting provider. See `fusion docs worked-studies`."""


class Study(Entry):
    pue: Annotated[Number, Limits(1, 10)] = 1.0
    """Power usage effectiveness: the energy of the building divided by the energy of its hosts."""
    operation: Duration | None = None
    """Processor time of an operation that the user of a virtual desktop waits for. See
    `fusion docs worked-studies`."""
    prices: Prices | None = None
    """Prices of energy and of VMs."""
    carbon: Annotated[Number, Limits(0, 10_000)] | None = None
    """Grams of CO2 for each kWh. Values that vary with time are given in a table. See
    `fusion docs study`."""
