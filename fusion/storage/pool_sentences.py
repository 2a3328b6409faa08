"""The state of a pool in words."""

from __future__ import annotations

from fusion.base.names import some_of
from fusion.storage.pool_spec import REBUILD_LIMIT, Departure, Disks, PoolKind
from fusion.storage.replication import Pool, Rebuild, RebuildStep
from fusion.units import format_duration

WITNESS_UP, WITNESS_MISSING = "up", "missing"


def why_not_healthy(pool: Pool) -> str:
    """Return a clause on the missing hosts and their rebuild, or else on absent votes."""
    rebuild = pool.rebuild
    if not pool.witness.answers:
        named = ", ".join(_described(pool, host) for host in pool.missing)
        witness = "its witness (arbiter)"
        return f"{named} and {witness} are missing" if named else f"{witness} is missing"
    if rebuild is None:
        absent = pool.absent_monitors
        return f"its {len(pool.monitors)} monitors are missing {some_of(absent)}" if absent else ""
    if pool.spec.kind is PoolKind.LOCAL:
        return f"host {_described(pool, rebuild.host)} is missing"
    # Those without a remark come last, so that none seems to apply to them too.
    hosts = sorted((_described(pool, it) for it in pool.missing), key=pool.missing.__contains__)
    return f"{some_of(hosts)} {'is' if len(hosts) == 1 else 'are'} missing; " + rebuild_clause(
        pool, rebuild
    )


def witness_state(pool: Pool) -> str:
    """Return a word on the witness; empty if the pool has none."""
    if not pool.spec.has_witness:
        return ""
    return WITNESS_UP if pool.witness.answers else WITNESS_MISSING


def rebuild_clause(pool: Pool, rebuild: Rebuild) -> str:
    match rebuild.step:
        case RebuildStep.RUNNING if pool.is_catching_up(rebuild.host):
            return f"{rebuild.host} is catching up on the writes that it missed"
        case RebuildStep.RUNNING:
            return f"{rebuild.host}'s data is being rebuilt"
        case RebuildStep.WAITING:
            return (
                "a rebuild starts once a host has been missing for "
                f"{format_duration(pool.spec.rebuild_after_s)}"
            )
        case RebuildStep.NO_SPACE:
            return f"the rebuild would fill the remaining disks beyond {REBUILD_LIMIT * 100:g} %"
        case RebuildStep.NO_SPARE:
            return f"there is no spare {'rack' if pool.spec.racks else 'host'} for a rebuild"
    if not pool.spec.striped:
        return "volumes without a quorum or an up-to-date copy can't be rebuilt"
    if pool.has_quorum():
        return "no up-to-date copy is available"
    return f"the monitors ({some_of(pool.monitors)}) have no quorum"


def _described(pool: Pool, host: str) -> str:
    absence = pool.absences.get(host)
    if absence is None or pool.is_catching_up(host):
        return f"{host} (stale)"
    if absence.disks in (Disks.DESTROYED, Disks.EMPTY):
        return f"{host} (disks {absence.disks})"
    return f"{host} (out of service)" if absence.departure is Departure.ANNOUNCED else host
