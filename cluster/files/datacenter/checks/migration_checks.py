"""Rules for guest memory, migration and networks together with the rest of a datacenter file."""

from __future__ import annotations

import math
from collections.abc import Mapping, Sequence

from cluster.files.datacenter.expansion.migration_expansion import memory
from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, VmPlan
from cluster.files.datacenter.schema import migration_schema as shape
from cluster.files.datacenter.schema.mistakes import MOST_NAMES, correction, did_you_mean
from cluster.files.datacenter.schema.schema import DatacenterFile
from fusion.errors import InvalidInput
from fusion.hosts.cpu_models import has_all_of
from fusion.hosts.memory.profiles import PROFILES
from fusion.units import format_rate
from fusion.vms.rules import memory_violations

#: Hosts that a hint lists.
_MOST_LISTED = 20


def check_migration(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: Sequence[VmPlan], mistakes: Mistakes
) -> None:
    """Add all violations to ``mistakes``."""
    for index, cluster in enumerate(file.clusters):
        _check_rate(f"clusters[{index}].migration.rate", cluster.migration.rate, mistakes)
    for name, profile in file.memory_profiles.items():
        _check_profile(f"memory_profiles.{name}", name, profile, mistakes)
    for plan in vms:
        _check_memory(plan, file, mistakes)
    for host_plan in hosts:
        _check_generation(host_plan, file, mistakes)
    # If a host group is invalid, its hosts are unknown.
    if len(hosts) == len(file.hosts):
        plan_of = {name: plan for plan in hosts for name in plan.names}
        with_all = {plan.cluster for plan in hosts if plan.group.networks is None}
        for plan in vms:
            _check_hosts(plan, plan_of, mistakes)
            if plan.group.pinned_to is not None or plan.cluster not in with_all:
                _check_networks(plan, hosts, mistakes)


def _check_rate(place: str, rate: shape.MigrationRate | None, mistakes: Mistakes) -> None:
    if rate is not None and rate.floor > rate.ceiling:
        mistakes.add(
            f"{place}.floor",
            f"{format_rate(rate.floor)} is above the ceiling of {format_rate(rate.ceiling)}; "
            "swap the two",
        )


def _check_profile(place: str, name: str, profile: shape.MemoryProfile, mistakes: Mistakes) -> None:
    if name in PROFILES:
        mistakes.add(place, "a packaged profile already has that name; choose another")
    mix = profile.mix
    total = mix.repetitive + mix.text + mix.code + mix.random
    if not math.isclose(total, 1.0, abs_tol=1e-6):
        mistakes.add(
            f"{place}.mix",
            f"the shares add up to {100 * total:.4g} %; they must add up to 100 % (of the "
            "non-zero pages)",
        )
    written = sum(each.set.share for each in profile.writes)
    if written > 1 - profile.zero + 1e-9:
        mistakes.add(
            f"{place}.writes",
            f"the sets cover {100 * written:.4g} % of the memory, but only "
            f"{100 * (1 - profile.zero):.4g} % is non-zero; make the sets smaller, or reduce zero",
        )


def _check_memory(plan: VmPlan, file: DatacenterFile, mistakes: Mistakes) -> None:
    place, name = f"{plan.place}.memory_profile", plan.group.memory_profile
    known = [*PROFILES, *file.memory_profiles]
    if name not in known:
        mistakes.add(
            place, f"{name!r} is not a memory profile; {did_you_mean(name, known, 'available')}"
        )
        return
    for memory_bytes in dict.fromkeys(size.memory for _, size in plan.sizes):
        try:
            guest = memory(file, plan.group, memory_bytes)
        except InvalidInput as error:
            mistakes.add(f"{plan.place}.memory_used", str(error))
            return
        for violation in memory_violations(guest, memory_bytes):
            mistakes.add(violation.place(plan.place), violation.sentence)


def _check_generation(plan: HostPlan, file: DatacenterFile, mistakes: Mistakes) -> None:
    generation = plan.group.cpu_generation
    baseline = next(each.cpu_baseline for each in file.clusters if each.name == plan.cluster)
    if generation and baseline and not has_all_of(generation, baseline):
        mistakes.add(
            f"{plan.place}.cpu_generation",
            f"{generation!r} is missing features required by cluster {plan.cluster}'s baseline "
            f"{baseline!r}, so no VM could migrate here; lower the baseline",
        )


def _check_hosts(plan: VmPlan, plan_of: Mapping[str, HostPlan], mistakes: Mistakes) -> None:
    """Check the hosts that a VM group names; ``plan_of`` has the group of each host."""
    pinned_to, initial = plan.group.pinned_to, plan.group.initial_host or []
    if pinned_to is not None:
        _check_host(pinned_to, f"{plan.place}.pinned_to", plan, plan_of, mistakes)
    for host in dict.fromkeys(initial):
        _check_host(host, f"{plan.place}.initial_host", plan, plan_of, mistakes)
    elsewhere = next((host for host in initial if pinned_to not in (None, host)), None)
    if elsewhere is not None:
        mistakes.add(
            f"{plan.place}.initial_host",
            f"the VM is pinned to {pinned_to}, so it can't start on {elsewhere}; remove one of "
            "the two keys",
        )


def _check_host(
    host: str, place: str, plan: VmPlan, plan_of: Mapping[str, HostPlan], mistakes: Mistakes
) -> None:
    its_plan = plan_of.get(host)
    if its_plan is None:
        names = [name for name, each in plan_of.items() if each.cluster == plan.cluster]
        mistakes.add(place, f"host {host!r} not found in this file; {_nearest(host, names)}")
        return
    if its_plan.cluster != plan.cluster:
        mistakes.add(
            place,
            f"{host} is in cluster {its_plan.cluster}, but the VM is in {plan.cluster}; choose a "
            "host in the VM's cluster",
        )


def _check_networks(plan: VmPlan, hosts: Sequence[HostPlan], mistakes: Mistakes) -> None:
    """Check that some host has all networks of a VM. A host without ``networks`` has all."""
    wanted = list(dict.fromkeys(nic.network for nic in plan.group.nics if nic.network))
    possible = [
        each
        for each in hosts
        if each.cluster == plan.cluster and plan.group.pinned_to in (None, *each.names)
    ]
    if not possible or any(each.group.networks is None for each in possible):
        return
    there = list(dict.fromkeys(one for each in possible for one in each.group.networks or ()))
    whose = plan.group.pinned_to or f"no host in cluster {plan.cluster}"
    for index, nic in enumerate(plan.group.nics):
        if nic.network and nic.network not in there:
            mistakes.add(
                f"{plan.place}.nics[{index}].network",
                f"{whose} is {'not ' if plan.group.pinned_to else ''}attached to network "
                f"{nic.network!r}; {did_you_mean(nic.network, there, 'available')}",
            )
            return
    if not any(set(wanted) <= set(each.group.networks or ()) for each in possible):
        mistakes.add(
            f"{plan.place}.nics",
            f"{whose} is attached to all of these networks: {', '.join(wanted)}; attach a host to "
            "all of them, or remove some",
        )


def _nearest(name: str, names: Sequence[str]) -> str:
    """Return the end of a sentence with the closest names, without a long list."""
    # With more than MOST_NAMES, ``did_you_mean`` shortens the list itself.
    if len(names) > _MOST_LISTED and len(set(names)) <= MOST_NAMES:
        return correction(name, names) or "see 'hosts'"
    return did_you_mean(name, names, "available")
