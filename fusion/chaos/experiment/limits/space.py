"""Datastores that would freeze real guests, or do so sooner."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Iterator

from fusion.chaos.experiment.deciding import account_for
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.faults.kinds import FailureMode, spec_of
from fusion.chaos.faults.parameters import DatastoreFill
from fusion.health.accounts.words import format_span
from fusion.spec import Datacenter, VmSpec


def full_at_launch(question: Question) -> Iterator[str]:
    if question.limits_downtime:
        yield from on_full_datastores(question.vms, question.site)


def on_full_datastores(vms: Collection[str], site: Datacenter) -> Iterator[str]:
    """Yield a clause on each datastore of ``vms`` that has no room for their next new block."""
    stores = (store for array in site.arrays for store in array.datastores)
    full = [store.name for store in stores if store.is_full_at_launch]
    thin = _with_thin_volumes(vm.spec for vm in site.vms if full and vm.spec.name in vms)
    for name in (name for name in full if name in thin):
        yield (
            f"datastore {name} starts full, which would freeze real VMs with thin volumes; raise "
            "its capacity or lower its 'used'"
        )


def late_freeze(question: Question) -> Iterator[str]:
    """Yield a clause if a fill could have cost more before the hosts' next renewals showed it."""
    fills = (it for it in question.run.faults if spec_of(it.kind).mode is FailureMode.NO_SPACE)
    planned = {fault.name: fault.parameters for fault in question.faults}
    full_shares = dict.fromkeys(_with_thin_volumes(question.specs), 1.0)
    pools = (it for it in question.site.pools.items() if it[0] in question.datastores)
    full_shares |= {name: pool.full_share for name, pool in pools if pool.full_share}
    fills_s = [
        fault.ended_s - fault.began_s
        for fault in fills
        if isinstance(fill := planned.get(fault.name, DatastoreFill()), DatastoreFill)
        if any(fill.percent / 100 >= full_shares.get(it, math.inf) for it in fault.targets)
    ]
    if not (fills_s and question.limits_outage_length):
        return
    renewal_s = question.site.renewal_s
    # A longer fill that has caused no outage would cause none if it were noticed sooner.
    counts = min(fills_s) <= renewal_s or account_for(question.finding, question.run) is not None
    if counts and question.could_fail_after(renewal_s):
        yield (
            f"VMs freeze up to {format_span(renewal_s)} after their datastore is full, and real "
            "ones at once; allow that margin, or lower storage.renewal"
        )


def _with_thin_volumes(specs: Iterable[VmSpec]) -> set[str]:
    return {it.datastore for spec in specs for it in spec.volumes if it.thin}
