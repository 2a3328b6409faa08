"""Clusters of hosts."""

from __future__ import annotations

from cluster.api.connection import Connection, only
from cluster.api.handles.handle import Collection, Driven, Handle
from cluster.api.handles.hosts import Host
from cluster.api.handles.records import Fields, Json, Record, Records
from cluster.api.operations.clusters import cluster_details, cluster_row, cluster_with_hosts
from cluster.api.operations.down_vms import checked_clusters
from cluster.api.operations.hosts import host_row
from cluster.api.operations.rows import Row

__all__ = [
    "Cluster",
    "ClusterDetails",
    "ClusterMigration",
    "ClusterQuorum",
    "ClusterSummary",
    "Clusters",
]


class ClusterQuorum(Record):
    """Quorum settings of a cluster whose hosts need a majority."""

    watchdog_s: float
    #: Whether the witness has a vote.
    arbiter: bool


class ClusterFields(Fields):
    """Attributes of a cluster."""

    #: Policy that chooses hosts for VMs.
    placement: str
    ha: bool
    drs: bool
    memory_overcommit: bool
    cpu_baseline: str | None
    isolation_response: str
    #: ``None`` if an isolated host applies the isolation response on its own.
    isolation_delay_s: float | None
    storage_fault: str
    storage_fault_delay_s: float
    unprotected_vms: str
    shutdown_policy: str
    quorum: ClusterQuorum | None
    #: Memory overcommit ratio for failovers, if higher than the normal ratio.
    restart_ratio: float | None
    #: Whether its VMs count against a host by used memory instead of configured memory.
    counts_used_memory: bool
    #: Number of hosts.
    hosts: int
    hosts_normal: int
    hosts_standby: int
    #: Number of VMs.
    vms: int
    vms_running: int
    vms_unknown: int
    #: VMs whose ``health`` is ``up``.
    vms_up: int
    #: VMs that should be running but are down.
    vms_down: int
    cpu_capacity_mhz: float
    cpu_used_mhz: float
    memory_bytes: int
    memory_used_bytes: int


class ClusterSummary(ClusterFields, Record):
    """A cluster at one point in time."""

    name: str


class ClusterMigration(Record):
    """A cluster's migration settings."""

    compression: str | None
    compression_threads: int
    downtime_s: float
    rounds: int
    sent_share: float
    no_convergence: str | None
    skip_hot: bool
    floor_bps: float | None
    step_bps: float | None
    ceiling_bps: float | None
    #: Maximum concurrent migrations.
    per_host: int
    per_cluster: int | None
    #: Highest payload rate of one migration; None without a limit.
    stream_bps: float | None
    #: Time before the first page is sent.
    overhead_s: float


class ClusterDetails(ClusterSummary):
    """A cluster with its settings and its hosts."""

    migration: ClusterMigration
    host_names: list[str]


class Cluster(ClusterFields, Handle):
    """A cluster of hosts."""

    _of_outages = "vms_up", "vms_down"

    async def _read(self, connection: Connection) -> Row:
        return cluster_row(only(await connection.clusters([self._key]), "cluster", self._name))

    def to_dict(self) -> dict[str, Json]:
        """Return the object as its command prints it with ``--json``."""
        found = self._driver.read(lambda it: checked_clusters(it, self._key))
        return cluster_row(only(found, "cluster", self._name))

    @property
    def members(self) -> Records[Host]:
        """Its hosts."""
        found = self._driver.read(lambda it: it.hosts(cluster=self._key))
        return Records(Host(self._driver, host_row(each)) for each in found)

    def details(self) -> ClusterDetails:
        """Return the cluster with its settings and the names of its hosts."""
        found = self._driver.read(lambda it: cluster_with_hosts(it, self._key))
        return ClusterDetails(cluster_details(*found))


class Clusters(Collection[Cluster]):
    """A datacenter's clusters, by name."""

    _handle, _noun = Cluster, "cluster"
    _counted = "cluster"

    async def _read(self, connection: Connection) -> list[Row]:
        return [cluster_row(each) for each in await connection.clusters()]

    async def _read_named(self, connection: Connection, name: str) -> list[Row]:
        return [cluster_row(each) for each in await connection.clusters([name])]

    def to_dicts(self) -> list[dict[str, Json]]:
        """Return all objects as their command lists them with ``--json``."""
        return [cluster_row(each) for each in self._driver.read(checked_clusters)]


class WithClusters(Driven):
    """Part of ``Datacenter``."""

    @property
    def clusters(self) -> Clusters:
        """Its host clusters."""
        return Clusters(self._driver)


COMMANDS: dict[str, str] = {
    "cluster list": "Datacenter.clusters",
    "cluster show": "Cluster.details",
}
