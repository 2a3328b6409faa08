"""Answers about two sites and their groups of VMs."""

from __future__ import annotations

from enum import StrEnum

from cluster.api.handles.records import Fields, Record, Records

__all__ = [
    "PortGroupPair",
    "Recovery",
    "RecoveryStep",
    "SiteGroupState",
    "SiteGroupSummary",
    "SiteSummary",
    "SitesStatus",
]


class SiteGroupState(StrEnum):
    """State of a group of VMs that is copied to another site."""

    FIRST_COPY = "first copy"
    PROTECTED = "protected"
    LATE = "late"
    MOVING = "moving"
    OVERTAKEN = "overtaken"


class PortGroupPair(Record):
    """A mapping from a port group at this site to one at the other site."""

    here: str
    there: str


class SiteGroupFields(Fields):
    """Attributes of a group of VMs that is copied to another site."""

    state: SiteGroupState
    served_by: str
    copied_to: str
    #: Increases each time the group changes site.
    number: int
    #: By site.
    roles: dict[str, str | None]
    vms: list[str]
    #: VMs that don't have a copy yet.
    uncopied: list[str]
    #: The start order of its VMs.
    order: list[str]
    port_groups: Records[PortGroupPair]
    interval_s: float
    #: Age of the last complete copy.
    age_s: float | None
    #: Time until the next copy.
    next_s: float | None
    size_bytes: int
    #: Size of the last copy.
    copied_bytes: int
    #: Write rate of its disk loads; None if it doesn't have any, or the rate is unknown.
    change_bps: float | None
    #: Bytes they have written since the last complete copy.
    waiting_bytes: int | None
    late: bool
    #: Whether one site has unprotected it without the other.
    ended: bool
    #: Why replication is failing.
    reason: str | None


class SiteGroupSummary(SiteGroupFields, Record):
    """A site group at one point in time."""

    name: str


class SiteSummary(Record):
    """A site, and its view of the other site."""

    name: str
    other: str
    #: Address of the other VRM, if it was launched elsewhere.
    address: str | None
    other_answers: bool
    other_silent_s: float | None


class SitesStatus(Record):
    """The paired sites that are responding, and their groups."""

    sites: Records[SiteSummary]
    groups: Records[SiteGroupSummary]


class RecoveryStep(Record):
    """VMs that start together. Times are relative to the start of the operation."""

    vms: list[str]
    started_s: float | None
    answered_s: float | None


class Recovery(Record):
    """The start of a site group at the other site."""

    #: Such as ``forced`` or ``test``.
    kind: str
    took_s: float | None
    #: Longest expected duration.
    bound_s: float | None
    copy_age_s: float
    steps: Records[RecoveryStep]
    #: VMs that were dropped from the group because they didn't have a copy.
    uncopied: list[str]
    problem: str | None


COMMANDS: dict[str, str] = {}
