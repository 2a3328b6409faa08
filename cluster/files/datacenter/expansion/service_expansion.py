"""Expansion of services to the VMs that belong to them."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from fnmatch import fnmatchcase

from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.schema import DatacenterFile
from cluster.files.datacenter.schema.service_schema import Group
from fusion.availability.assumed_values import usual_takeover_s
from fusion.availability.guest_clusters.spec import GuestClusterSpec
from fusion.settings.services import GroupKind, ServiceGroup, ServiceSpec


def services(
    file: DatacenterFile, vms: VmPlans, guest_clusters: Sequence[GuestClusterSpec] = ()
) -> tuple[ServiceSpec, ...]:
    """Return the services of ``file``. Groups without a takeover get their default."""
    probes = [probe.name for probe in file.probes]

    def expanded(entry: Group) -> ServiceGroup:
        group = _group(entry, vms, probes)
        usual_s = usual_takeover_s(group, file.platform, guest_clusters)
        return replace(group, takeover_s=usual_s if entry.takeover is None else entry.takeover)

    return tuple(
        ServiceSpec(
            entry.name,
            tuple(map(expanded, entry.needs)),
            tuple(map(expanded, entry.wants)),
            entry.objective,
        )
        for entry in file.services
    )


def patterns(text: str) -> list[str]:
    """Return the names that ``text`` lists: ``web-*, app-01``."""
    return [part.strip() for part in text.split(",")]


def members(text: str, vms: VmPlans) -> list[str]:
    """Return the VMs of names with wildcards, or of the patterns of groups."""
    return vms.matching(patterns(text))


def probe_members(text: str, vms: VmPlans, probes: Sequence[str]) -> list[str]:
    """Return the probes of those names in ``text`` that no VM has."""
    wanted = [each for each in patterns(text) if probes and not members(each, vms)]
    return [name for name in probes if any(fnmatchcase(name, each) for each in wanted)]


def _group(group: Group, vms: VmPlans, probes: Sequence[str]) -> ServiceGroup:
    [kind] = map(GroupKind, group.kinds)
    text = str(group.of if kind is GroupKind.AT_LEAST else getattr(group, kind))
    if kind is GroupKind.SERVICE:
        return ServiceGroup(kind, text, service=text)
    ours = (*members(text, vms), *probe_members(text, vms, probes))
    least = {GroupKind.ALL: len(ours), GroupKind.MAJORITY: len(ours) // 2 + 1}.get(kind, 1)
    return ServiceGroup(kind, text, ours, group.at_least or least, over=group.over)
