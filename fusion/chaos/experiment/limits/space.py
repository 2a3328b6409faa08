"""Datastores that would freeze real guests, or do so sooner."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator

from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.faults.kinds import FailureMode, spec_of
from fusion.health.accounts.words import format_span
from fusion.spec import DatastoreSpec
from fusion.storage.used_data import first_volumes
from fusion.units import format_size

#: Time within which a guest is expected to freeze on a full datastore.
FREEZES_WITHIN_S = 10.0


def full_at_launch(question: Question) -> Iterator[str]:
    thin = {it.datastore for spec in question.specs for it in spec.volumes if it.thin}
    for store in _datastores(question) if question.limits_downtime else ():
        if store.starts_full and store.name in thin:
            yield f"Datastore {store.name} starts full; real VMs with thin volumes would freeze."


def thin_growth(question: Question) -> Iterator[str]:
    """Yield a remark on each datastore that disk loads would fill, if they wrote new blocks."""
    if not question.limits_downtime:
        return
    taken_bytes, written_bytes = Counter[str](), Counter[str]()
    for volume in first_volumes(question.site):
        taken_bytes[volume.datastore] += 0 if volume.thin else volume.size_bytes
    for vm in (vm for vm in question.site.vms if vm.start):
        for _, volume, load in vm.spec.disk_loads():
            in_run = load.works.bytes_s * (1.0 - load.works.read_share) * question.run.lasted_s
            unwritten_bytes = volume.size_bytes - volume.data_bytes if volume.thin else 0
            written_bytes[volume.datastore] += min(round(in_run), unwritten_bytes)
    for store in _datastores(question):
        free_bytes = store.capacity_bytes - store.other_bytes - taken_bytes[store.name]
        if 0 < free_bytes < written_bytes[store.name]:
            yield (
                f"Disk loads don't grow thin volumes; real ones could fill the free "
                f"{format_size(free_bytes)} of {store.name}."
            )


def late_freeze(question: Question) -> Iterator[str]:
    renewal_s = question.site.renewal_s
    is_filled = any(
        spec_of(fault.kind).mode is FailureMode.NO_SPACE
        and not question.datastores.isdisjoint(fault.targets)
        for fault in question.run.faults
    )
    is_late = renewal_s > FREEZES_WITHIN_S and question.could_fail_after(renewal_s)
    if is_filled and is_late and question.limits_outage_length:
        late = format_span(renewal_s)
        yield f"VMs freeze up to {late} after their datastore is full (storage.renewal)."


def room_at_second_site(question: Question) -> Iterator[str]:
    second = question.site.second_site
    moved = {vm for it in question.run.site_recoveries for step in it.steps for vm in step.vms}
    has_own_storage = second is not None and second.datacenter.arrays != question.site.arrays
    if second is None or not has_own_storage or moved.isdisjoint(question.vms):
        return
    volumes = (it for vm in question.site.vms if vm.spec.name in moved for it in vm.spec.volumes)
    data_bytes = sum(volume.data_bytes for volume in volumes)
    stores = (store for array in second.datacenter.arrays for store in array.datastores)
    if data_bytes > sum(store.capacity_bytes - store.other_bytes for store in stores):
        site, data = second.datacenter.name, format_size(data_bytes)
        yield f"Copies leave out the {data} of 'used', which wouldn't fit at site {site}."


def _datastores(question: Question) -> list[DatastoreSpec]:
    stores = (store for array in question.site.arrays for store in array.datastores)
    return [store for store in stores if store.name in question.datastores]
