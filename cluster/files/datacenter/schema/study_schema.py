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
    vms: Patterns
    vcpu_hour: Price = 0.0
    gib_hour: Price = 0.0
    level: Percent = 0.0
    credit: Percent = 0.0


class Prices(Entry):
    currency: Name | None = None
    kwh: Price = 0.0
    tiers: list[Tier] = []


class Study(Entry):
    pue: Annotated[Number, Limits(1, 10)] = 1.0
    operation: Duration | None = None
    prices: Prices | None = None
    carbon: Annotated[Number, Limits(0, 10_000)] | None = None
