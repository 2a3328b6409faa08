"""Migrations, recoveries and copies that had not ended with a run: their figures can still rise."""

from __future__ import annotations

from dataclasses import replace

from fusion.chaos.experiment.evidence import (
    EVACUATION,
    REQUEST,
    UNDER_WAY,
    ObservedMigration,
    OperatorRequest,
    OrderOutcome,
    Run,
)
from fusion.chaos.experiment.line_loads import why_copies_fall_behind
from fusion.chaos.experiment.spec import Condition

#: Outcomes of a migration that has not ended.
_OPEN = ("waiting", UNDER_WAY)


def why_unfinished(condition: Condition, run: Run) -> str:
    """Return a clause on an operation whose end could still break ``condition``; else empty."""
    migrations = [each for each in run.migrations if each.outcome in _OPEN]
    unreported = [each for each in run.migrations if each.is_unreported]
    match condition.figure:
        case "migration_downtime_s":
            migrations += [each for each in unreported if not _ended_in_failover(each, run)]
            return _of_migrations(migrations) or _of_evacuations(run)
        case "migration_throttle_share":
            return _of_migrations(migrations + unreported) or _of_evacuations(run)
        case "migrations_moved":
            return _of_count(condition, run, migrations) or _of_evacuations(run)
        case "moves":
            return _of_count(condition, run, [it for it in migrations if _is_of_balancing(it)])
        case "site_rto_s" | "site_overrun_s" | "starts_out_of_order":
            return _of_orders([each for each in _open_orders(run) if each.group])
    return ""


def without_open_moves(run: Run) -> Run:
    """Return ``run`` without the unfinished migrations of balancing."""
    kept = (it for it in run.migrations if not (it.outcome in _OPEN and _is_of_balancing(it)))
    return replace(run, migrations=tuple(kept))


def why_copy_ages(condition: Condition, run: Run) -> str:
    """Return a clause if a lasting fault or a slow line lets the age of copies pass its limit.

    ``run`` has to reach the horizon, which leaves time for a copy after the last fault.
    """
    if condition.figure != "copy_age_s" or not condition.is_upper_limit:
        return ""
    measured = (sample for sample in run.samples if condition.figure in sample.values)
    copied_s = max(
        (sample.at_s - sample.values[condition.figure] for sample in measured), default=0.0
    )
    for fault in run.faults:
        if fault.to_the_end and copied_s <= fault.began_s:
            return f"a group hasn't been copied since the fault {fault.name} started"
    return why_copies_fall_behind(condition, run)


def _is_of_balancing(migration: ObservedMigration) -> bool:
    return migration.cause not in (REQUEST, EVACUATION)


def _ended_in_failover(migration: ObservedMigration, run: Run) -> bool:
    """Return whether the guest was lost with its source. That is an outage, and no pause."""
    return any(
        (failover.vm, failover.from_host) == (migration.vm, migration.source)
        and failover.began_s <= migration.ended_s <= failover.began_s + failover.lasted_s
        for failover in run.recoveries
    )


def _of_migrations(unfinished: list[ObservedMigration]) -> str:
    return f"{unfinished[0].vm}'s migration was never reported as finished" if unfinished else ""


def _of_count(condition: Condition, run: Run, unfinished: list[ObservedMigration]) -> str:
    at_most = run.outcomes.get(condition.figure, 0.0) + len(unfinished)
    return "" if condition.holds(at_most) else _of_migrations(unfinished)


def _of_evacuations(run: Run) -> str:
    """Return a clause on an order for hosts that may have migrations to come."""
    return _of_orders([each for each in _open_orders(run) if each.command.migrates_vms])


def _open_orders(run: Run) -> list[OperatorRequest]:
    return [each for each in run.orders if each.outcome is OrderOutcome.UNDER_WAY]


def _of_orders(unfinished: list[OperatorRequest]) -> str:
    return f"the operation '{unfinished[0]}' hasn't finished" if unfinished else ""
