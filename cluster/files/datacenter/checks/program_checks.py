"""Rules for programs and probes."""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from ipaddress import IPv4Address
from urllib.parse import urlsplit

from cluster.files.datacenter.expansion import guest_cluster_expansion, service_expansion
from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.programs.data import NotWithProgram, format_invalid_guest_name
from fusion.settings.programs import MOST_VMS
from fusion.units import format_duration


def check_programs(file: DatacenterFile, vms: VmPlans, mistakes: Mistakes) -> None:
    """Add all violations to ``mistakes``."""
    for index, group in enumerate(file.vms):
        timeout_s = None if group.program is None else group.program.stop_timeout
        if timeout_s is not None and timeout_s > group.shutdown:
            mistakes.add(
                f"vms[{index}].program.stop_timeout",
                f"{format_duration(timeout_s)} is longer than the VM's shutdown time of "
                f"{format_duration(group.shutdown)}; increase shutdown as well",
            )
    for plan in vms:
        if plan.group.program is not None and not plan.names[0].isascii():
            mistakes.add(f"{plan.place}.name", format_invalid_guest_name(plan.names[0]))
        if plan.group.program is not None and plan.group.disk_timeout is not None:
            refusal = NotWithProgram.DISK_TIMEOUT.about(plan.names[0])
            mistakes.add(f"{plan.place}.disk_timeout", f"{refusal}; remove it")
    names = [name for plan in vms if plan.group.program is not None for name in plan.names]
    if len(names) > MOST_VMS:
        mistakes.add("vms", f"{len(names):,} VMs have a program; the maximum is {MOST_VMS}")
    if len(vms) == len(file.vms):  # otherwise the names of an invalid group are unknown
        _check_volumes(file, vms, names, mistakes)
    places = {name: plan.place for plan in vms for name in plan.names}  # figures name all alike
    places |= {it.name: f"guest_clusters[{row}]" for row, it in enumerate(file.guest_clusters)}
    for index, probe in enumerate(file.probes):
        place = f"probes[{index}]"
        if (first := places.setdefault(probe.name, place)) != place:
            mistakes.add(
                f"{place}.name",
                f"{probe.name!r} is already used by {first}; rename one of them",
            )
        if probe.run is None and len(vms) == len(file.vms):
            host = urlsplit(probe.http or f"//{probe.tcp}").hostname or ""
            _check_target(host, names, f"{place}.{'http' if probe.http else 'tcp'}", mistakes)


def _check_volumes(
    file: DatacenterFile, vms: VmPlans, names: Sequence[str], mistakes: Mistakes
) -> None:
    """Check that nothing separates the folder of a program from its volume."""
    copied = [service_expansion.members(group.vms, vms) for group in file.site_groups]
    sharing = [guest_cluster_expansion.members(each.vms, vms) for each in file.guest_clusters]
    for key, groups, operation in (
        ("site_groups", copied, NotWithProgram.SITE),
        ("guest_clusters", sharing, NotWithProgram.SHARE),
    ):
        for index, members in enumerate(groups):
            if vm := next((it for it in members if it in names), ""):
                mistakes.add(
                    f"{key}[{index}].vms", f"{operation.about(vm)}; remove it from this list"
                )


def _check_target(host: str, names: Sequence[str], place: str, mistakes: Mistakes) -> None:
    with suppress(ValueError):
        IPv4Address(host)
        return
    if host not in map(str.lower, names):
        hint = did_you_mean(host, names, "available")
        mistakes.add(place, f"VM {host!r} not found among those with a program; {hint}")
