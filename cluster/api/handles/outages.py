"""Accounts of outages: where the seconds of downtime went."""

from __future__ import annotations

from cluster.api.handles.records import Fields, Record, Records

__all__ = ["OutageAccount", "OutageFault", "OutagePhase", "OutageStep", "OutageWait"]


class WaitFields(Fields):
    """Attributes of a wait."""

    #: Such as ``fencing`` or ``no-room``; ``fusion docs outages`` lists them all.
    cause: str
    #: The host, VM or datastore being waited for.
    subject: str
    vm: str | None
    #: The datacenter file key that controls this cause.
    key: str | None
    text: str
    from_s: float
    to_s: float | None
    #: Expected end of the wait; None if no timer ends it.
    due_s: float | None


class OutageStep(WaitFields, Record):
    """A wait that is expected to follow another."""

    #: Expected start; None if an earlier wait doesn't have a timer.
    from_s: float | None  # type: ignore[assignment]


class OutageWait(WaitFields, Record):
    """Something that must finish before a service or VM recovers."""

    #: The steps that must follow, in order.
    then: Records[OutageStep]


class OutageFault(Record):
    """The fault that most likely led to a phase."""

    kind: str
    targets: list[str]


class OutagePhase(WaitFields, Record):
    """Part of an outage that has a single cause."""

    #: Its duration, weighted by the share of users affected.
    lost_s: float
    #: The service's unmet need, and any other services that it was missed through.
    need: str | None
    via: list[str]
    silent: list[str]
    fault: OutageFault | None


class OutageAccount(Record):
    """An outage breakdown: the downtime of a service or VM, split into phases that add up to it."""

    #: ``service`` or ``vm``.
    kind: str
    name: str
    lost_s: float
    #: Part of ``lost_s`` without a known cause.
    unexplained_s: float
    #: Whether it is currently down.
    is_open: bool
    #: Expected end of that outage; None if no timer ends it.
    returns_s: float | None
    phases: Records[OutagePhase]
    awaited: Records[OutageWait]
