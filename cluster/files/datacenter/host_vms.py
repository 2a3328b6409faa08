"""Groups of VMs that belong to their hosts: the host of each VM, and keys that contradict that."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace

from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, VmPlan
from cluster.files.datacenter.expansion.storage_expansion import volumes
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.units import format_count


def with_own_hosts(
    file: DatacenterFile, hosts: Sequence[HostPlan], plan: VmPlan, mistakes: Mistakes
) -> VmPlan:
    """Return a group with ``belongs_to_host``, whose ``initial_host`` has the hosts of its VMs."""
    for key, sentence in _contradictions(plan):
        mistakes.add(f"{plan.place}.{key}", f"a VM that belongs to its host {sentence}")
    owners = _given_hosts(file, plan)
    if not owners:
        owners = [name for each in hosts if each.cluster == plan.cluster for name in each.names]
        span = plan.span_of("belongs_to_host")
        if len(owners) == span.total:
            owners = span.in_turn(owners)
        else:
            mistakes.add(
                f"{plan.place}.belongs_to_host",
                f"the group has {format_count(span.total, 'VM')}, but its cluster has "
                f"{format_count(len(owners), 'host')}; list the VMs' hosts in initial_host, or "
                "use one VM per host",
            )
    return replace(plan, group=plan.group.changed(initial_host=owners, ha=False, autostart=True))


def _given_hosts(file: DatacenterFile, plan: VmPlan) -> list[str]:
    group = plan.group
    if group.initial_host:
        return group.initial_host
    if group.pinned_to:
        return [group.pinned_to]
    return [volume.host for volume in volumes(group.volumes, file.storage) if volume.host][:1]


def _contradictions(plan: VmPlan) -> Iterator[tuple[str, str]]:
    group = plan.group
    if "ha" in group.given and group.ha:
        yield "ha", "can't restart on another host; remove this key"
    if "autostart" in group.given and not group.autostart:
        yield "autostart", "always starts with the host; remove this key"
    if group.fault_tolerance:
        yield "fault_tolerance", "can't have a standby on another host; remove this key"
    for key in ("created_at", "deleted_at", "hibernation"):
        if key in group.given:
            yield key, "runs for as long as the host does; remove this key"
