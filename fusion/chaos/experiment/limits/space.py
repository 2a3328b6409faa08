"""Datastores that would freeze real guests, or do so sooner."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator
from fnmatch import fnmatchcase

from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.experiment.line_loads import COPY_AGE
from fusion.chaos.faults.kinds import FailureMode, spec_of
from fusion.chaos.faults.parameters import DatastoreFill
from fusion.health.accounts.words import format_span
from fusion.spec import DatastoreSpec
from fusion.units import format_size


def full_at_launch(question: Question) -> Iterator[str]:
    thin = _with_thin_volumes(question)
    for store in _datastores(question) if question.limits_downtime else ():
        if store.is_full_at_launch and store.name in thin:
            yield f"Datastore {store.name} starts full; real VMs with thin volumes would freeze."


def thin_growth(question: Question) -> Iterator[str]:
    """Yield a remark on each datastore that disk loads would fill, if they wrote new blocks."""
    if not question.limits_downtime:
        return
    written_bytes = Counter[str]()
    for vm in (vm for vm in question.site.vms if vm.start):
        for _, volume, load in vm.spec.disk_loads():
            in_run = load.works.written_bytes_s * question.run.lasted_s
            unwritten_bytes = volume.size_bytes - volume.data_bytes if volume.thin else 0
            written_bytes[volume.datastore] += min(round(in_run), unwritten_bytes)
    for store in _datastores(question) if written_bytes else ():
        free_bytes = store.capacity_bytes - question.allocated_bytes[store.name]
        if 0 < free_bytes < written_bytes[store.name]:
            yield (
                "Disk loads don't grow thin volumes; real ones could fill the "
                f"{format_size(free_bytes)} free on {store.name}."
            )


def late_freeze(question: Question) -> Iterator[str]:
    """Yield a remark if a fill could have cost more before the hosts' next renewals showed it."""
    fills = (it for it in question.run.faults if spec_of(it.kind).mode is FailureMode.NO_SPACE)
    planned = {fault.name: fault.parameters for fault in question.faults}
    complete = (it for it in fills if planned.get(it.name, DatastoreFill()) == DatastoreFill())
    is_filled = any(_with_thin_volumes(question).intersection(it.targets) for it in complete)
    renewal_s = question.site.renewal_s
    if is_filled and question.limits_outage_length and question.could_fail_after(renewal_s):
        late = format_span(renewal_s)
        yield f"VMs freeze up to {late} after their datastore is full (storage.renewal)."


def used_data_at_second_site(question: Question) -> Iterator[str]:
    """Yield a remark if VMs have moved to the other site, or were copied there, without it."""
    site, run = question.site, question.run
    copied = {vm for it in run.site_recoveries for step in it.steps for vm in step.vms}
    if question.condition.figure == COPY_AGE:
        patterns = [pattern for group in site.site_groups for pattern in group.vms]
        copied = {vm for vm in question.vms if any(fnmatchcase(vm, it) for it in patterns)}
    volumes = (it for vm in site.vms if vm.spec.name in copied for it in vm.spec.volumes)
    data_bytes = sum(volume.data_bytes for volume in volumes)
    if site.second_site is not None and data_bytes and not copied.isdisjoint(question.vms):
        name, data = site.second_site.datacenter.name, format_size(data_bytes)
        yield f"The {data} in 'used' takes no space at site {name}, and no time to copy initially."


def _with_thin_volumes(question: Question) -> set[str]:
    return {it.datastore for spec in question.specs for it in spec.volumes if it.thin}


def _datastores(question: Question) -> list[DatastoreSpec]:
    stores = (store for array in question.site.arrays for store in array.datastores)
    return [store for store in stores if store.name in question.datastores]
