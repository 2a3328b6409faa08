"""Schema of services."""

from __future__ import annotations

from typing import Annotated, Any

from cluster.files.datacenter.schema.entry import Entry
from cluster.files.datacenter.schema.readers import Before, Limits
from cluster.files.datacenter.schema.values import (
    DurationOrZero,
    NameInAnyScript,
    Proportion,
    Reference,
    Whole,
    listed,
)
from fusion.settings.services import USUAL_OBJECTIVE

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
    """At least one of these VMs must respond, as behind a load balancer. Names can contain
    wildcards."""
    all: Names | None = None
    """All of these VMs must respond."""
    majority: Names | None = None
    """More than half of these VMs must respond (a quorum). Unless `takeover` is 0, one of them
    is the leader."""
    primary: Names | None = None
    """One of these VMs is the leader and must respond, while the others are on standby."""
    service: Reference | None = None
    """Another service that must be responding."""
    at_least: Annotated[Whole, Limits(1)] | None = None
    """How many of the VMs in `of` must respond."""
    of: Names | None = None
    """The VMs that `at_least` refers to."""
    takeover: DurationOrZero | None = None
    """Time for which users keep sending requests to a failed VM before another VM takes over. A
    `primary` made up of guest cluster members defaults to that cluster's takeover. Default:
    `0s`."""
    over: str = ""
    """Name of a `traffic` entry whose requests show whether these VMs are responding. Default:
    clients send requests directly to the VMs."""

    @property
    def kinds(self) -> list[str]:
        """Return the keys that it has of ``KINDS`` and ``at_least``."""
        return [kind for kind in (*KINDS, "at_least") if getattr(self, kind) is not None]


def as_group(value: Any) -> Any:
    """Return a plain name or pattern as the group in which all of its VMs must respond."""
    return {"all": value} if isinstance(value, str | int) else value


Groups = Annotated[list[Annotated[Group, Before(as_group, Reference)]], Before(listed)]


class Service(Entry):
    """A service, with the VMs that it needs, and those that it only wants."""

    name: NameInAnyScript
    """Service name, in any writing system."""
    needs: Annotated[Groups, Limits(1)]
    """Required groups of VMs: the service is down without them. A plain name or pattern is short
    for `{all: NAME}`."""
    wants: Groups = []
    """Optional groups of VMs: the service is only degraded without them."""
    objective: Proportion = USUAL_OBJECTIVE
    """Availability objective (SLO): the share of time that the service should be up."""
