"""Work of a real pool that the model only calculates, or leaves out."""

from __future__ import annotations

from collections.abc import Iterator

from fusion.base.periods import Period, joined
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.faults.parameters import DatastoreFill
from fusion.health.accounts.words import format_span
from fusion.hosts.states import HostState
from fusion.storage.pool_spec import PoolKind, PoolSpec

#: Longest measured wait of Ceph's writes when a host stops cleanly, without and with a monitor.
CLEAN_STOP_S, CLEAN_MONITOR_STOP_S = 1.2, 16.0

#: Share of its capacity at which Ceph stops all writes.
CEPH_FULL_SHARE = 0.95

#: Plausible time in which a host catches up after a short absence.
CATCH_UP_S = 600.0

_OFF = (HostState.POWERED_OFF, HostState.BOOTING, HostState.FAULTY)
_STOPPING = ("host off", "host reboot", "host maintenance roll")


def clean_ceph_stop(question: Question) -> Iterator[str]:
    if not (question.limits_outage_length or question.limits_latency):
        return
    run = question.run
    if not any(order.command.name in _STOPPING for order in run.orders):
        return
    failed = {host for fault in run.faults for host in fault.targets}
    for name, pool in _pools(question):
        stopped = _absences(pool, run).keys() - failed
        has_monitor = not stopped.isdisjoint(pool.monitors)
        wait_s = CLEAN_MONITOR_STOP_S if has_monitor else CLEAN_STOP_S
        if pool.kind is PoolKind.CEPH and stopped and question.could_fail_after(wait_s):
            pause = format_span(wait_s)
            yield f"Real Ceph pauses writes to {name} for up to {pause} when a host stops."


def instant_catch_up(question: Question) -> Iterator[str]:
    """Yield a remark if a host left a pool so soon after another returned that both may lack data.

    A real rolling maintenance waits for that, so only its duration is in doubt.
    """
    is_rolled = any(it.command.name == "host maintenance roll" for it in question.run.orders)
    for name, pool in _pools(question):
        absences = [
            (host, *it) for host, own in _absences(pool, question.run).items() for it in own
        ]
        early = sum(
            any(
                0.0 <= left_s - back_s < CATCH_UP_S
                for other, _, back_s in absences
                if other != host
            )
            for host, left_s, _ in absences
        )
        if is_rolled:
            is_in_doubt = question.limits_orders and question.could_fail_after(early * CATCH_UP_S)
        else:
            is_in_doubt = question.limits_downtime or question.limits_data_loss
        if early and is_in_doubt:
            yield f"A host rejoining pool {name} is in sync immediately; a real one must resync."


def free_rebuild(question: Question) -> Iterator[str]:
    for name, pool in _pools(question) if question.limits_latency else ():
        absences = (it for own in _absences(pool, question.run).values() for it in own)
        if any(back_s - left_s > pool.rebuild_after_s for left_s, back_s in absences):
            yield f"Rebuilding pool {name} doesn't slow guests down; a real rebuild does."


def ceph_full_ratio(question: Question) -> Iterator[str]:
    if not (question.limits_downtime or question.limits_answers):
        return
    if not question.site.shared_pools:
        return
    fills = {it.name: it.parameters for it in question.faults}
    stores = (store for array in question.site.arrays for store in array.datastores)
    share_of = {
        it.name: question.allocated_bytes[it.name] / it.capacity_bytes for it in stores if it.pool
    }
    for fault in question.run.faults:
        if isinstance(fill := fills.get(fault.name), DatastoreFill):
            share_of.update(dict.fromkeys(fault.targets, fill.percent / 100))
    for name, pool in _pools(question):
        volumes = (it for spec in question.specs for it in spec.volumes if it.datastore == name)
        takes_writes = share_of[name] < 1.0 or not all(volume.thin for volume in volumes)
        if pool.kind is PoolKind.CEPH and share_of[name] >= CEPH_FULL_SHARE and takes_writes:
            yield f"Pool {name} still accepts writes; real Ceph blocks all writes at 95 % full."


def _pools(question: Question) -> list[tuple[str, PoolSpec]]:
    """Return the pools of the VMs in question."""
    names = sorted(question.datastores.intersection(question.site.shared_pools))
    return [(name, question.site.pools[name]) for name in names]


def _absences(pool: PoolSpec, run: Run) -> dict[str, list[Period]]:
    """Return the periods in which hosts of ``pool`` were off, by host."""
    found: dict[str, list[Period]] = {}
    for span in run.states:
        if span.state in _OFF and span.entity in pool.hosts:
            found.setdefault(span.entity, []).append((span.from_s, span.to_s))
    return {host: joined(periods) for host, periods in found.items()}
