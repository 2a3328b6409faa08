"""Accounts of outages: where the seconds of downtime went."""

from __future__ import annotations

from cluster.api.handles.records import Fields, Record, Records

__all__ = ["OutageAccount", "OutageFault", "OutagePhase", "OutageStep", "OutageWait"]


class WaitFields(Fields):
    """Attributes of a wait."""

    #: Such as ``fencing`` or ``no-room``; ``fusion docs outages`` lists all.
    cause: str
    #: The host, VM or datastore for which it waits.
    subject: str
    vm: str | None
    #: Key of the datacenter file that governs this cause.
    key: str | None
    text: str
    from_s: float
    to_s: float | None
    #: Expected end of the wait; None if no timer ends it.
    due_s: float | None


class OutageStep(WaitFields, Record):
    """A wait that is expected after another one."""

    #: Expected beginning; None if a wait before it has no timer.
    from_s: float | None  # type: ignore[assignment]


class OutageWait(WaitFields, Record):
    """Something that has to end before a service or a VM returns."""

    #: The steps that have to follow, in their order.
    then: Records[OutageStep]


class OutageFault(Record):
    """The fault that most likely led to a phase."""

    kind: str
    targets: list[str]


class OutagePhase(WaitFields, Record):
    """Part of an outage with one cause."""

    #: Its length, weighted by the share of users.
    lost_s: float
    #: The need of the service that was missed, and the other services through which it was.
    need: str | None
    via: list[str]
    silent: list[str]
    fault: OutageFault | None


class OutageAccount(Record):
    """The downtime of a service or a VM, in phases that add up to it."""

    #: ``service`` or ``vm``.
    kind: str
    name: str
    lost_s: float
    #: Part of ``lost_s`` without a known cause.
    unexplained_s: float
    #: Whether it is down now.
    is_open: bool
    #: Expected end of that outage; None if no timer ends it.
    returns_s: float | None
    phases: Records[OutagePhase]
    awaited: Records[OutageWait]
