"""Rules for a second site, and for the groups of VMs that are copied between both."""

from __future__ import annotations

from collections.abc import Sequence

from cluster.files.datacenter.expansion.plan import Mistakes
from cluster.files.datacenter.expansion.service_expansion import members, patterns
from cluster.files.datacenter.expansion.vm_plans import VmPlans
from cluster.files.datacenter.schema.mistakes import did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.policy.site_groups import LONGEST_S, SHORTEST_S, start_steps
from fusion.vms.boot_needs import NeedMatcher


def check_sites(file: DatacenterFile, vms: VmPlans, mistakes: Mistakes) -> None:
    """Add all violations to ``mistakes``."""
    site = file.second_site
    if site is None:
        if file.site_groups:
            mistakes.add(
                "site_groups",
                "there is no second site to copy the VMs to; add one, such as second_site: {name: "
                "lyon}",
            )
        return
    if (site.file is None) == (site.name is None):
        found = "missing" if site.file is None else "file and name can't be used together"
        mistakes.add(
            "second_site",
            f"{found}; use {{file: lyon.yaml}}, or {{name: lyon}} for a site with identical hosts",
        )
    if site.name == file.datacenter:
        mistakes.add("second_site.name", f"{site.name!r} is already the name of the first site")
    if not 0.0 <= site.loss < 1.0:
        mistakes.add(
            "second_site.loss", "a loss of 100% would cut the site link; use a lower value"
        )
    if len(vms) == len(file.vms):  # otherwise the names of an invalid group are unknown
        _check_groups(file, vms, mistakes)


def _check_groups(file: DatacenterFile, vms: VmPlans, mistakes: Mistakes) -> None:
    group_of: dict[str, str] = {}
    places: dict[str, str] = {}
    protected = {name for plan in vms if plan.group.fault_tolerance for name in plan.names}
    for index, group in enumerate(file.site_groups):
        place = f"site_groups[{index}]"
        first = places.setdefault(group.name, place)
        if first != place:
            mistakes.add(
                f"{place}.name",
                f"{group.name!r} is already used by {first}; rename one of them",
            )
        if not SHORTEST_S <= group.every <= LONGEST_S:
            mistakes.add(
                f"{place}.every", "the interval is out of range; it must be between 10s and 7d"
            )
        wanted = {"vms": patterns(group.vms), "order": group.order}
        ours = set(members(group.vms, vms))
        for key, written in wanted.items():
            for pattern in written:
                found = set(members(pattern, vms))
                if not found:
                    hint = did_you_mean(pattern, vms.names, "available")
                    mistakes.add(
                        f"{place}.{key}", f"{pattern!r} doesn't match any VM in this file; {hint}"
                    )
                elif not found & ours:
                    mistakes.add(
                        f"{place}.{key}",
                        f"{pattern!r} doesn't match any VM in this group; add it to vms",
                    )
        if problem := _need_in_later_step(sorted(ours), group.order, vms):
            mistakes.add(f"{place}.order", f"{problem}; list the VMs it needs first")
        if with_standby := sorted(ours & protected):
            mistakes.add(
                f"{place}.vms",
                f"{with_standby[0]} has fault_tolerance, so it can't be copied to another site; "
                "remove it from the group, or remove that key",
            )
        for vm in sorted(ours):
            other = group_of.setdefault(vm, group.name)
            if other != group.name:
                mistakes.add(
                    f"{place}.vms",
                    f"{vm} already belongs to group {other}, and a VM can have only one copy",
                )
                break


def _need_in_later_step(names: Sequence[str], order: Sequence[str], vms: VmPlans) -> str:
    """Return a clause if a step could never answer, since it needs a VM of a later one."""
    needs_of = {name: plan.group.boot_needs for plan in vms for name in plan.names}
    matcher = NeedMatcher(dict.fromkeys(names))
    later = set(names)
    for step in start_steps(names, order):
        later.difference_update(step)
        first_with: dict[str, str] = {}
        for vm in step:
            for need in needs_of[vm]:
                first_with.setdefault(need, vm)
        for need, vm in first_with.items():
            meeting = matcher.vms_of(need)
            if meeting and later.issuperset(meeting):
                return f"{vm} starts before {need}, but has to wait for it (vms.boot_needs)"
    return ""
