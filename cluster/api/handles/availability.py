"""Failovers of VMs, and guest clusters."""

from __future__ import annotations

from enum import StrEnum
from typing import Self

from cluster.api.connection import Connection, only
from cluster.api.handles.ft_records import FtTakeover
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.handles.names import plain_name
from cluster.api.handles.records import Record, Records
from cluster.api.handles.vms import Vm
from cluster.api.operations.failovers import list_failovers, list_takeovers
from cluster.api.operations.guest_clusters import list_guest_clusters, switch_guest_cluster
from cluster.api.operations.rows import Row

__all__ = [
    "Failover",
    "FailoverPhases",
    "GuestCluster",
    "GuestClusterMember",
    "GuestClusterState",
    "GuestClusters",
]


class FailoverPhases(Record):
    """Duration of each VRM step; None if unfinished. For causes, see the outage breakdown."""

    detect_s: float | None
    fence_s: float | None
    queue_s: float | None
    place_s: float | None
    boot_s: float | None
    first_answer_s: float | None


class Failover(Record):
    """The restart of a VM whose host was lost. Timestamps are None for steps not reached."""

    number: int
    #: The VM's ID.
    vm: str
    vm_name: str
    from_host: str | None
    to_host: str | None
    #: ``dead``, ``isolated``, ``storage-less`` or ``powered-off``.
    cause: str
    #: ``under way``, ``running``, or ``gave up`` with the reason.
    outcome: str
    attempts: int
    #: Time of the first failure in the guest's outage; None if the guest record doesn't have it.
    down_since_s: float | None
    #: Time from then until the guest was working again.
    down_for_s: float | None
    #: Last sign of life that reached the VRM.
    last_seen_s: float | None
    detected_s: float | None
    fenced_s: float | None
    queued_s: float | None
    placed_s: float | None
    started_s: float | None
    running_s: float | None
    #: Client with the longest gap; None if the gateway didn't respond.
    client: str | None
    last_answer_s: float | None
    first_answer_s: float | None
    #: Time without responses; the phases add up to it.
    gap_s: float | None
    phases: FailoverPhases


class GuestClusterState(StrEnum):
    """State of a guest cluster."""

    REDUNDANT = "redundant"
    NO_STANDBY = "no-standby"
    NO_WRITES = "no-writes"
    NO_ACTIVE = "no-active"
    UNKNOWN = "unknown"


class GuestClusterMember(Record):
    """A VM in a guest cluster."""

    vm: str
    host: str | None
    #: ``active``, ``standby``, ``joining``, ``down`` or ``unknown``.
    role: str


class GuestCluster(Handle):
    """VMs that serve from one shared volume. A simulation shows the VRM's latest sample."""

    #: ``failover`` or ``together``.
    mode: str
    takeover_s: float
    state: GuestClusterState
    takeovers: int
    #: Names of the active members.
    active: list[str]
    members: Records[GuestClusterMember]

    async def _read(self, connection: Connection) -> Row:
        rows = await list_guest_clusters(connection, self._key)
        return only(rows, "guest cluster", self._name)

    def switch(self, to: Vm | str | None = None) -> Self:
        """Switch over to the standby ``to``, or to the next one; return once it is active."""
        name = "" if to is None else plain_name(self._driver, to, (Vm,), "to")
        self._driver.do(lambda it: switch_guest_cluster(it, self._key, name))
        return self


class GuestClusters(Collection[GuestCluster]):
    """A datacenter's guest clusters, by name."""

    _handle, _noun = GuestCluster, "guest cluster"
    _counted = "guest_cluster"

    async def _read(self, connection: Connection) -> list[Row]:
        return await list_guest_clusters(connection)

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return await list_guest_clusters(connection, name)


class WithAvailability(Driven):
    """Part of ``Datacenter``."""

    @property
    def failovers(self) -> Records[Failover]:
        """Its HA restarts so far, oldest first. FT takeovers are in ``takeovers``."""
        return Records(map(Failover, self._driver.read(list_failovers).rows))

    @property
    def takeovers(self) -> Records[FtTakeover]:
        """Its FT takeovers so far, oldest first."""
        return Records(map(FtTakeover, self._driver.read(list_takeovers)))

    @property
    def guest_clusters(self) -> GuestClusters:
        """Its guest clusters."""
        return GuestClusters(self._driver)


COMMANDS: dict[str, str] = {
    "failover list": "Datacenter.failovers",
    "guest-cluster list": "Datacenter.guest_clusters",
    "guest-cluster switch": "GuestCluster.switch",
}
