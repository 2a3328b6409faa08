"""First hosts for the VMs of a design with new hosts, if the order of the file is in the way."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from dataclasses import replace

from cluster.files.datacenter.carried import CarriedData
from cluster.files.datacenter.designs.data import with_data
from cluster.files.datacenter.expansion.expansion import expand
from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, VmPlan
from cluster.files.datacenter.expansion.storage_expansion import volumes
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.spec import Datacenter
from fusion.studies.relocation.arrangement import arranged, troubles

_NO_TROUBLE = 0, False


def with_first_hosts(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: VmPlans, data: CarriedData
) -> VmPlans:
    """Return ``vms`` with the hosts of a move, in the clusters where that beats the launch."""

    def expanded(plans: VmPlans) -> Datacenter | None:
        """Return None if the datastores lack room for the ``data`` of these ``plans``."""
        mistakes = Mistakes()
        filled = with_data(file, hosts, plans, data, mistakes)
        return None if mistakes.sentences else expand(filled, hosts, plans)

    datacenter = expanded(vms)
    if datacenter is None or not (before := troubles(datacenter)):
        return vms
    movable = {
        name
        for plan in vms
        if plan.cluster in before and _is_free(file, plan)
        for name in plan.names
    }
    host_of = arranged(datacenter, movable)
    moved = VmPlans(_on_hosts(plan, host_of) for plan in vms)
    if (rearranged := expanded(moved)) is None:
        return vms
    after = troubles(rearranged)
    improved = {name for name in before if after.get(name, _NO_TROUBLE) < before[name]}
    pairs = zip(vms, moved, strict=True)
    return VmPlans(new if old.cluster in improved else old for old, new in pairs)


def _is_free(file: DatacenterFile, plan: VmPlan) -> bool:
    """Return whether the file leaves the hosts of these VMs open, and all start at the launch."""
    group = plan.group
    has_host_of_disks = any(volume.host for volume in volumes(group.volumes, file.storage))
    has_host = group.initial_host or group.pinned_to or has_host_of_disks
    return group.start and not (has_host or any(plan.created_s))


def _on_hosts(plan: VmPlan, host_of: Mapping[str, str]) -> VmPlan:
    if not all(name in host_of for name in plan.names):
        return plan
    hosts = [host_of[name] for name in plan.names]
    group = plan.group.changed(initial_host=hosts)
    return replace(plan, group=group, disk_hosts=hosts if plan.disk_hosts else ())
