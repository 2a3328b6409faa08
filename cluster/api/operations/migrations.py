"""Live migrations of VMs: orders, their checks and forecasts, and their records."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import asdict

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.api.operations.tasks import progress_row
from cluster.api.values import Duration
from cluster.rpc.enumerations import (
    COMPRESSION_OF,
    COMPRESSIONS,
    NO_CONVERGENCE_OF,
    NO_CONVERGENCES,
)
from cluster.rpc.migration_results import result_of, rounds_of
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from fusion.errors import InvalidInput, NotFound
from fusion.migration.result import MigrationResult
from fusion.settings.migration import Compression, NoConvergence

MAX_THREADS = 64
MAX_ROUNDS = 1000


def migration_settings(
    *,
    compression: str | None = None,
    threads: int | None = None,
    downtime: Duration | None = None,
    rounds: int | None = None,
    no_convergence: str | None = None,
    with_disks: bool = False,
) -> common.MigrationSettings:
    """Return the settings that were given; others are the cluster's. Raises ``InvalidInput``."""
    settings = common.MigrationSettings(with_disks=values.switch(with_disks, "--with-disks"))
    if compression is not None:
        settings.compression = COMPRESSIONS[values.word(Compression, compression, "--compression")]
    if threads is not None:
        settings.compression_threads = values.whole(threads, "--threads", 1, MAX_THREADS)
    if downtime is not None:
        settings.downtime_s = values.duration(downtime, "--downtime")
        if not settings.downtime_s:
            raise InvalidInput(
                "--downtime: 0 leaves no time to send the last pages, so a migration would never "
                "finish; try 300ms"
            )
    if rounds is not None:
        settings.rounds = values.whole(rounds, "--rounds", 1, MAX_ROUNDS)
    if no_convergence is not None:
        wanted = values.word(NoConvergence, no_convergence, "--no-convergence")
        settings.no_convergence = NO_CONVERGENCES[wanted]
    return settings


async def migrate_vm(
    connection: Connection,
    vm: str,
    to: str = "",
    settings: common.MigrationSettings | None = None,
    together: Sequence[str] = (),
) -> vrm.Task:
    """Migrate a VM to a host, or to the best one.

    Rules take account of the VMs that are migrated ``together`` with it.
    """
    order = _order(vm, to, settings, together)
    order.request_id = connection.request_id()
    return await connection.call(VrmStub(connection.channel).MigrateVm, order)


async def plan_migration(
    connection: Connection,
    vm: str,
    to: str = "",
    settings: common.MigrationSettings | None = None,
    together: Sequence[str] = (),
) -> Row:
    """Return the checks and the forecast of ``migrate_vm``, and change nothing."""
    order = _order(vm, to, settings, together)
    return plan_row(await connection.call(VrmStub(connection.channel).PlanMigration, order))


def _order(
    vm: str, to: str, settings: common.MigrationSettings | None, together: Sequence[str]
) -> vrm.MigrateVmOrder:
    others = [each for each in dict.fromkeys(together) if each != vm]
    settings = settings if settings is not None and settings.ListFields() else None
    return vrm.MigrateVmOrder(vm=vm, host=to, settings=settings, together=others)


async def list_migrations(connection: Connection, vm: str = "") -> list[Row]:
    """Return the migrations of a VM or of all, the oldest first."""
    return [migration_row(record) for record in await migration_records(connection, vm)]


async def migration_records(connection: Connection, vm: str = "") -> Sequence[vrm.MigrationRecord]:
    """Return the same as ``list_migrations``, as messages."""
    stub = VrmStub(connection.channel)
    answer = await connection.call(stub.ListMigrations, vrm.ListMigrationsQuery(vm=vm))
    return answer.migrations


async def find_migration(connection: Connection, wanted: str = "") -> vrm.MigrationRecord:
    """Return the migration with the number ``wanted``, or the latest one of that VM or of any.

    Raises ``NotFound``.
    """
    records = await migration_records(connection)
    if not records:
        raise NotFound("there are no migrations yet; start one with 'fusion vm migrate VM'")
    if not wanted:
        return records[-1]
    if numbered := [each for each in records if str(each.number) == wanted]:
        return numbered[0]
    try:
        of_vm = await migration_records(connection, wanted)
    except NotFound:
        if wanted.isdecimal():
            raise NotFound(f"migration {wanted} not found; see 'fusion migration list'") from None
        raise
    if not of_vm:
        raise NotFound(f"VM {wanted} has no migrations; see 'fusion migration list'")
    return of_vm[-1]


def refusals(plan: Row, done: str) -> list[str]:
    """Return a sentence for each failed check of a plan; ``done`` is such as ``migrated``."""
    return [
        f"VM {plan['vm_name']} cannot be {done}: {check['reason'] or check['name']}"
        for check in plan["checks"]
        if not check["passed"]
    ]


def migration_row(record: vrm.MigrationRecord) -> Row:
    """Return a migration; figures that do not exist yet are null."""
    result = result_of(record.progress, record.settings)
    return {
        "number": record.number,
        "vm": record.vm,
        "vm_name": record.vm_name,
        "source": record.source,
        "destination": record.destination or None,
        "task": record.task,
        "outcome": record.outcome,
        "queued_s": record.queued_s,
        "started_s": _instant(record.started_s),
        "ended_s": _instant(record.ended_s),
        "settings": settings_row(record.settings),
        "forecast": forecast_row(record.forecast) if record.HasField("forecast") else None,
        "progress": progress_row(record.progress) if record.HasField("progress") else None,
        "result": None if result is None else _result_row(result),
        "rounds": [asdict(each) for each in rounds_of(record.progress)],
    }


def _result_row(result: MigrationResult) -> Row:
    return {
        "duration_s": result.duration_s,
        "downtime_s": result.downtime_s,
        "rounds": result.rounds,
        "zero_bytes": result.sent.zero_bytes,
        "wire_bytes": result.sent.wire_bytes,
        "compression": result.compression.value,
        "compression_ratio": result.compression_ratio,
    }


def plan_row(plan: vrm.MigrationPlan) -> Row:
    """Return the checks and the forecast of a planned migration."""
    return {
        "vm": plan.vm,
        "vm_name": plan.vm_name,
        "source": plan.source,
        "destination": plan.destination or None,
        "checks": [
            {"name": check.name, "passed": check.passed, "reason": check.reason or None}
            for check in plan.checks
        ],
        "settings": settings_row(plan.settings),
        "forecast": forecast_row(plan.forecast) if plan.HasField("forecast") else None,
    }


def forecast_row(forecast: vrm.MigrationForecast) -> Row:
    return {
        "duration_s": forecast.duration_s,
        "rounds": forecast.rounds,
        "raw_bytes": forecast.raw_bytes,
        "wire_bytes": forecast.wire_bytes,
        "disk_bytes": forecast.disk_bytes,
        "downtime_s": forecast.downtime_s,
        "converges": forecast.converges,
        "throttle_share": forecast.throttle_share,
        "bottleneck": forecast.bottleneck or None,
        "memory_bytes": forecast.memory_bytes or None,
        "used_bytes": forecast.used_bytes if forecast.memory_bytes else None,
        "profile": forecast.profile or None,
        "has_memory_used": forecast.has_memory_used,
    }


def settings_row(settings: common.MigrationSettings) -> Row:
    """Return the settings in force; those that are unknown or not set are null."""
    compression = COMPRESSION_OF.get(settings.compression)
    no_convergence = NO_CONVERGENCE_OF.get(settings.no_convergence)
    adaptive = settings.HasField("floor_bps")
    return {
        "compression": compression.value if compression else None,
        "compression_threads": settings.compression_threads,
        "downtime_s": settings.downtime_s,
        "rounds": settings.rounds,
        "sent_share": settings.sent_share,
        "no_convergence": no_convergence.value if no_convergence else None,
        "skip_hot": settings.skip_hot,
        "floor_bps": settings.floor_bps if adaptive else None,
        "step_bps": settings.step_bps if adaptive else None,
        "ceiling_bps": settings.ceiling_bps if adaptive else None,
        "per_host": settings.per_host,
        "per_cluster": settings.per_cluster or None,
        "stream_bps": settings.stream_bps or None,
        "overhead_s": settings.overhead_s,
    }


def _instant(at_s: float) -> float | None:
    return at_s if at_s >= 0 else None
