"""Schema of services."""

from __future__ import annotations

from typing import Annotated

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Before, Limits
from cluster.files.datacenter.schema.values import Duration, Name, Proportion, Whole, listed

#: Keys that say how many VMs have to answer, each with the VMs.
KINDS = ("any", "all", "majority", "primary", "service")


def _joined(value: object) -> object:
    """Return a list of names as one text, as it stands in reports."""
    texts = isinstance(value, list) and value and all(isinstance(each, str) for each in value)
    return ", ".join(value) if isinstance(value, list) and texts else value


Names = Annotated[str, Before(_joined)]


class Group(Entry):
    """VMs of which so many have to answer. Names may have wildcards, and there may be several."""

    any: Names | None = None
    all: Names | None = None
    majority: Names | None = None
    primary: Names | None = None
    service: str | None = None
    at_least: Annotated[Whole, Limits(1)] | None = None
    of: Names | None = None
    takeover: Duration | None = None
    over: str = ""

    @property
    def kinds(self) -> list[str]:
        """Return the keys that it has of ``KINDS`` and ``at_least``."""
        return [kind for kind in (*KINDS, "at_least") if getattr(self, kind) is not None]


class Service(Entry):
    """A service, with the VMs that it needs, and those that it only wants."""

    name: Name
    needs: Annotated[list[Group], Before(listed), Limits(1)]
    wants: Annotated[list[Group], Before(listed)] = []
    objective: Proportion = 0.9995
