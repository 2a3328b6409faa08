"""Live migrations of VMs."""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import Literal, Self, overload

from cluster.api import values
from cluster.api.handles.hosts import Host
from cluster.api.handles.names import name_in, optional_name
from cluster.api.handles.records import Record, Records
from cluster.api.handles.tasks import MigrationProgress, Task
from cluster.api.handles.vm_life_cycle import VmHandle
from cluster.api.operations import migrations as operations
from cluster.api.operations.arguments import several
from cluster.api.values import Duration
from fusion.settings.migration import Compression, NoConvergence

__all__ = [
    "Compression",
    "Migration",
    "MigrationForecast",
    "MigrationPlan",
    "MigrationResult",
    "MigrationRound",
    "MigrationSettings",
    "NoConvergence",
    "PlanCheck",
]


class MigrationSettings(Record):
    """Migration settings."""

    compression: Compression | None
    compression_threads: int
    #: Longest planned pause of the guest.
    downtime_s: float
    #: Maximum number of copy rounds.
    rounds: int
    #: How much can be sent, as a multiple of the VM's memory, before ``no_convergence`` applies.
    sent_share: float
    no_convergence: NoConvergence | None
    #: Whether pages that are dirtied again before they are sent wait for the next round.
    skip_hot: bool
    #: Limits and step size of the adaptive rate; None if the rate isn't adaptive.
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


class MigrationForecast(Record):
    """Expected results of a migration."""

    duration_s: float
    rounds: int
    raw_bytes: int
    wire_bytes: int
    #: Size of the local volumes, which are sent before the memory.
    disk_bytes: int
    downtime_s: float
    #: Whether the pause meets the downtime target, perhaps only because the guest is slowed down.
    converges: bool
    #: Peak throttling of the guest, as a fraction.
    throttle_share: float
    #: Slowest stage: ``link``, ``stream``, ``rate``, ``threads``, ``processors`` or ``zero-pages``.
    bottleneck: str | None
    #: Forecast inputs: the VM's memory, how much of it is in use, and its write profile.
    memory_bytes: int | None
    used_bytes: int | None
    profile: str | None
    #: Whether ``used_bytes`` comes from the VM's ``memory_used`` instead of its profile's share.
    has_memory_used: bool


class MigrationResult(Record):
    """Measurements of a migration that moved its VM."""

    duration_s: float
    #: None if the destination never confirmed that the VM is running.
    downtime_s: float | None
    #: Number of rounds, including the last one, in which the guest is paused.
    rounds: int
    #: Size of the zero pages, which were skipped.
    zero_bytes: int
    #: Bytes sent over the network, not counting local volumes.
    wire_bytes: int
    compression: Compression
    #: Ratio that the codec achieved on the pages that aren't zero; None without compression.
    compression_ratio: float | None


class MigrationRound(Record):
    """One round of a migration. It copies the memory that changed during the previous round."""

    #: Time since the migration began.
    began_s: float
    #: None while the round is in progress.
    duration_s: float | None
    #: Memory to copy in this round.
    due_bytes: int
    #: Size of the zero pages, which were skipped; None if version 0.5 or older recorded the round.
    zero_bytes: int | None
    #: Bytes sent over the network.
    wire_bytes: int
    #: Whether the guest is paused during this round (stop-and-copy).
    is_paused: bool


class Migration(Record):
    """A requested migration. Values that aren't available yet are None."""

    number: int
    #: ID of the VM.
    vm: str
    vm_name: str
    source: str
    destination: str | None
    #: ID of its task.
    task: str
    #: Such as ``moved``; any reason follows a colon.
    outcome: str
    queued_s: float
    started_s: float | None
    ended_s: float | None
    settings: MigrationSettings
    forecast: MigrationForecast | None
    progress: MigrationProgress | None
    #: None unless the source host reported that the VM has moved.
    result: MigrationResult | None
    rounds: Records[MigrationRound]


class PlanCheck(Record):
    """A precondition for migrating or protecting a VM."""

    name: str
    passed: bool
    reason: str | None


class Plan(Record):
    """Result of a dry run."""

    #: ID of the VM.
    vm: str
    vm_name: str
    checks: Records[PlanCheck]

    @property
    def passed(self) -> bool:
        """Whether all checks passed, meaning that the operation would be accepted."""
        return all(check.passed for check in self.checks)


class MigrationPlan(Plan):
    """Checks and forecast from a dry run of ``Vm.migrate``."""

    source: str
    #: None if no host can take the VM.
    destination: str | None
    settings: MigrationSettings
    forecast: MigrationForecast | None


class MigratableVm(VmHandle):
    """Part of ``Vm``."""

    @overload
    def migrate(
        self,
        to: Host | str | None = ...,
        *,
        compression: Compression | str | None = ...,
        threads: int | None = ...,
        downtime: Duration | None = ...,
        rounds: int | None = ...,
        no_convergence: NoConvergence | str | None = ...,
        together: Iterable[Self | str] = ...,
        with_disks: bool = ...,
        dry_run: Literal[False] = ...,
        wait: bool = ...,
    ) -> Task: ...

    @overload
    def migrate(
        self,
        to: Host | str | None = ...,
        *,
        compression: Compression | str | None = ...,
        threads: int | None = ...,
        downtime: Duration | None = ...,
        rounds: int | None = ...,
        no_convergence: NoConvergence | str | None = ...,
        together: Iterable[Self | str] = ...,
        with_disks: bool = ...,
        dry_run: Literal[True],
    ) -> MigrationPlan: ...

    def migrate(
        self,
        to: Host | str | None = None,
        *,
        compression: Compression | str | None = None,
        threads: int | None = None,
        downtime: Duration | None = None,
        rounds: int | None = None,
        no_convergence: NoConvergence | str | None = None,
        together: Iterable[Self | str] = (),
        with_disks: bool = False,
        dry_run: bool = False,
        wait: bool = True,
    ) -> Task | MigrationPlan:
        """Live-migrate the VM, by default to the best host and with its cluster's settings.

        Placement rules take into account the VMs that you migrate ``together`` with it. A
        ``dry_run`` returns the checks and the forecast, even if a check fails. A VM on local
        datastores migrates only if you pass ``with_disks``.
        """
        host = optional_name(self._driver, to, Host, "to")
        others = [name_in(self._driver, each, type(self), "together") for each in several(together)]
        others = [each for each in others if each != self._name]
        settings = operations.migration_settings(
            compression=compression,
            threads=threads,
            downtime=downtime,
            rounds=rounds,
            no_convergence=no_convergence,
            with_disks=with_disks,
        )
        if values.switch(dry_run, "dry_run"):
            plan = partial(operations.plan_migration, to=host, settings=settings, together=others)
            return MigrationPlan(self._ask(plan))
        order = partial(operations.migrate_vm, to=host, settings=settings, together=others)
        return self._order(order, wait)

    @property
    def migrations(self) -> Records[Migration]:
        """Its migrations, oldest first."""
        return Records(map(Migration, self._ask(operations.list_migrations)))


COMMANDS = {
    "vm migrate": "Vm.migrate",
    "migration list": "Datacenter.migrations",
    "migration show": "Datacenter.migrations",
}
