"""Schema of services."""

from __future__ import annotations

from typing import Annotated

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Before, Limits
from cluster.files.datacenter.schema.values import (
    Duration,
    NameInAnyScript,
    Proportion,
    Reference,
    Whole,
    listed,
)
from fusion.availability.services.spec import USUAL_OBJECTIVE

#: Keys that say how many VMs have to answer, each with the VMs.
KINDS = ("any", "all", "majority", "primary", "service")


def _joined(value: object) -> object:
    """Return a list of names as one text, as it stands in reports."""
    texts = isinstance(value, list) and value and all(isinstance(each, str) for each in value)
    return ", ".join(value) if isinstance(value, list) and texts else value


Names = Annotated[Reference, Before(_joined, list[str])]


class Group(Entry):
    """VMs of which so many have to answer. Names may have wildcards, and there may be several."""

    any: Names | None = None
    """VMs of which one must answer, as behind a load balancer. Names can have wildcards."""
    all: Names | None = None
    """VMs that must all answer."""
    majority: Names | None = None
    """VMs of which more than half must answer (a quorum). With `takeover`, one of them leads."""
    primary: Names | None = None
    """VMs of which one leads and must answer, while the others stand by."""
    service: Reference | None = None
    """Another service that must be up."""
    at_least: Annotated[Whole, Limits(1)] | None = None
    """Number of the VMs in `of` that must answer."""
    of: Names | None = None
    """The VMs to which `at_least` refers."""
    takeover: Duration | None = None
    """Time for which users still ask a VM that has failed, before another VM takes over. Default:
    no delay, but a `primary` of the members of a guest cluster waits for their takeover."""
    over: str = ""
    """Name of an entry of `traffic`, whose requests show whether these VMs answer. Default: clients
    ask the VMs directly."""

    @property
    def kinds(self) -> list[str]:
        """Return the keys that it has of ``KINDS`` and ``at_least``."""
        return [kind for kind in (*KINDS, "at_least") if getattr(self, kind) is not None]


class Service(Entry):
    """A service, with the VMs that it needs, and those that it only wants."""

    name: NameInAnyScript
    """Name of the service, in any script."""
    needs: Annotated[list[Group], Before(listed), Limits(1)]
    """Groups of VMs without which the service is down."""
    wants: Annotated[list[Group], Before(listed)] = []
    """Groups of VMs without which the service is only degraded."""
    objective: Proportion = USUAL_OBJECTIVE
    """Availability objective (SLO): the share of the time for which the service should be up."""
