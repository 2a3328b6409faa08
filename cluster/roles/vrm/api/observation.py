"""Immutable view of the VRM for metrics and service discovery, published once per interval."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.failover_log import Failover, FailoverLog
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.migration_log import Migration, MigrationLog
from cluster.roles.vrm.inventory.records import name_of
from cluster.runtime.parties import VRM
from cluster.runtime.role import Endpoint
from cluster.telemetry.metrics.discovery import Target
from cluster.telemetry.metrics.vrm import VrmView
from cluster.telemetry.metrics.vrm_entities import (
    LATEST_MIGRATIONS,
    EndedMigration,
    KnownHost,
    MovingVm,
    RestartedVm,
)
from fusion.hosts.states import HostState
from fusion.vms.states import VmState


@dataclass(frozen=True, slots=True)
class Census:
    """Numbers of hosts and VMs by state, and the scrape targets, at one revision."""

    revision: int
    hosts: Mapping[tuple[str, str], int]  # (cluster, state)
    hosts_standby: Mapping[str, int]  # cluster
    vms: Mapping[tuple[str, str], int]
    known_hosts: tuple[KnownHost, ...]
    host_rows: list[int]  # of the known hosts; removed hosts keep their rows
    targets: tuple[Target, ...]


class RestartedVms:
    """Restarted VMs for metrics; each is built once, since ended failovers do not change."""

    def __init__(self, failovers: FailoverLog) -> None:
        self._failovers = failovers
        self._seen: dict[Failover, RestartedVm] = {}

    def vms(self) -> Sequence[RestartedVm]:
        """Return all VMs that ran again after a failover."""
        seen = self._seen
        self._seen = {
            failover: seen.get(failover) or _restarted(failover)
            for failover in self._failovers.restarts()
        }
        return tuple(self._seen.values())


class EndedMigrations:
    """The latest migrations for metrics: most are too short for a scrape to see them under way."""

    def __init__(self, migrations: MigrationLog) -> None:
        self._migrations = migrations
        self._ends_s: dict[EndedMigration, float] = {}
        self._total = -1  # of ended migrations, when ``_ends_s`` was built

    def ends_s(self) -> Mapping[EndedMigration, float]:
        """Return the instants of their ends; of those with equal labels, the last."""
        if self._total != (total := self._migrations.totals.total()):
            ended = (each for each in self._migrations.all() if each.ended)
            latest = sorted(ended, key=lambda each: each.ended_s)[-LATEST_MIGRATIONS:]
            self._total, self._ends_s = total, {_ended(each): each.ended_s for each in latest}
        return self._ends_s


class Observation:
    """Present figures of the VRM, for scrapes."""

    def __init__(self, core: Core, endpoint: Endpoint) -> None:
        self._core = core
        self._endpoint = endpoint
        self._started_s = core.clock.now()
        self._census = self._take_census()
        self._restarted = RestartedVms(core.failovers)
        self._ended = EndedMigrations(core.migrations)

    def view(self) -> VrmView:
        """Return the metrics and scrape targets as they are now."""
        core, events = self._core, self._core.events
        failovers, migrations = core.failovers, core.migrations
        if self._census.revision != core.inventory.revisions.total:
            self._census = self._take_census()
        census = self._census
        return VrmView(
            generation=core.generation,
            now_s=core.clock.now(),
            started_s=self._started_s,
            known_hosts=census.known_hosts,
            heard_s=core.inventory.host_figures.last_report_s[census.host_rows].tolist(),
            restarted_vms=self._restarted.vms(),
            moving_vms=[_moving(each) for each in migrations.under_way()],
            hosts=census.hosts,
            hosts_standby=census.hosts_standby,
            vms=census.vms,
            tasks={(kind, status.value): n for (kind, status), n in core.tasks.totals.items()},
            events={severity.value: count for severity, count in events.totals.items()},
            failovers=dict(failovers.totals),
            failovers_under_way=len(failovers.under_way()),
            phases_s=dict(failovers.spent_s),
            migrations=dict(migrations.totals),
            migrations_waiting=len(migrations.waiting()),
            migrations_under_way=len(migrations.under_way()),
            migrations_ended_s=self._ended.ends_s(),
            declared=core.published.figures(),
            targets=census.targets,
        )

    def _take_census(self) -> Census:
        """Count all hosts and VMs; needed only after a new revision of the inventory."""
        inventory = self._core.inventory
        return Census(
            inventory.revisions.total,
            _hosts(inventory),
            _hosts_standby(inventory),
            _vms(inventory),
            _known_hosts(inventory),
            [host.row for host in inventory.present_hosts],
            targets(self._endpoint, inventory),
        )


def targets(endpoint: Endpoint, inventory: Inventory) -> tuple[Target, ...]:
    """Return the targets: the VRM, and each process of agents that is not switched off."""
    hosts_at: dict[str, list[str]] = {}
    for host in inventory.present_hosts:
        if host.metrics_url:
            hosts_at.setdefault(host.metrics_url, []).append(host.name)
    on = {
        host.metrics_url
        for host in inventory.present_hosts
        if host.state is not HostState.POWERED_OFF
    }
    agents = (
        Target("agent", hosts[0] if len(hosts) == 1 else f"{hosts[0]}..{hosts[-1]}", url)
        for url, hosts in hosts_at.items()
        if url in on
    )
    return (Target(VRM, endpoint.name, endpoint.metrics_url), *agents)


def _hosts(inventory: Inventory) -> dict[tuple[str, str], int]:
    """Count hosts by cluster and state, with zeros: alerts do not see a missing series."""
    counts = {(cluster, state.value): 0 for cluster in inventory.clusters for state in HostState}
    counts.update(Counter((host.spec.cluster, host.state) for host in inventory.present_hosts))
    return counts


def _hosts_standby(inventory: Inventory) -> dict[str, int]:
    counts = dict.fromkeys(inventory.clusters, 0)
    counts.update(Counter(host.spec.cluster for host in inventory.present_hosts if host.standby))
    return counts


def _vms(inventory: Inventory) -> dict[tuple[str, str], int]:
    counts = {(cluster, state.value): 0 for cluster in inventory.clusters for state in VmState}
    # A state equals its value, so its count replaces the zero.
    counts.update(Counter((vm.spec.cluster, vm.state) for vm in inventory.vms.values()))
    return counts


def _known_hosts(inventory: Inventory) -> tuple[KnownHost, ...]:
    return tuple(
        KnownHost(host.spec.cluster, host.spec.rack, host.name, host.state.value)
        for host in inventory.present_hosts
    )


def _restarted(failover: Failover) -> RestartedVm:
    return RestartedVm(
        vm=failover.vm.id,
        vm_name=failover.vm.name,
        host=name_of(failover.to_host),
        cause=failover.cause.value,
        at_s=failover.running_s,
        source=name_of(failover.from_host),
    )


def _ended(migration: Migration) -> EndedMigration:
    hosts = name_of(migration.source), name_of(migration.destination)
    return EndedMigration(migration.vm.id, migration.vm.name, *hosts, migration.state)


def _moving(migration: Migration) -> MovingVm:
    progress = migration.progress
    return MovingVm(
        vm=migration.vm.id,
        vm_name=migration.vm.name,
        source=migration.source.name,
        destination=migration.target.name,
        round=progress.round,
        remaining_bytes=progress.remaining_bytes,
        rate_bytes_s=progress.rate_bytes_s,
        dirty_bytes_s=progress.dirty_bytes_s,
        throttle_share=progress.throttle_share,
    )
