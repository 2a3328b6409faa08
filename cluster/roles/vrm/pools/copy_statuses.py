"""Ages of the copies of replicated VMs, for the status and for metrics."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.interfaces.disk_copies import DiskCopies
from cluster.roles.vrm.inventory.records import Vm
from cluster.rpc.v1.pools_pb2 import CopyStatus
from cluster.runtime.clock import calendar_s
from fusion.storage.local_copies import Replicas


def publish_copies(core: Core, copies: DiskCopies) -> None:
    core.published.gauge(
        "fusion_datastore_copy_age_seconds",
        "Worst-case data loss, as time, if a VM on a replicated local datastore restarted from "
        "its copy",
        lambda: {each.datastore: each.age_s for each in copies.statuses() if each.oldest_vm},
        "datastore",
    )
    core.published.gauge(
        "fusion_datastore_uncopied_vms",
        "VMs on a replicated local datastore that have no copy on any other host",
        lambda: {each.datastore: each.uncopied_vms for each in copies.statuses()},
        "datastore",
    )


def copy_statuses(core: Core, replicas: Replicas) -> Iterator[CopyStatus]:
    vms_of: dict[str, list[Vm]] = {}
    for vm in core.inventory.vms.values():
        first = vm.spec.volumes[0].datastore if vm.spec.volumes else ""
        if first in replicas.every_s and not vm.spec.belongs_to_host:
            vms_of.setdefault(first, []).append(vm)
    for name, vms in sorted(vms_of.items()):
        newest_s = {vm.name: max(vm.disk_copies.values()) for vm in vms if vm.disk_copies}
        status = CopyStatus(
            datastore=name,
            every_s=replicas.every_s[name],
            vms=len(vms),
            uncopied_vms=len(vms) - len(newest_s),
        )
        if newest_s:
            status.oldest_vm = min(newest_s, key=newest_s.__getitem__)
            status.copied_s = newest_s[status.oldest_vm]
            status.age_s = max(calendar_s(core.clock) - status.copied_s, 0.0)
        yield status
