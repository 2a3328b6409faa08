"""Checks of balancing, power management and rules together with the hosts and VMs of the file."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import zip_longest

from cluster.files.datacenter.expansion.balancing_expansion import rule
from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, VmPlan
from cluster.files.datacenter.schema.schema import Cluster, DatacenterFile
from fusion.policy.rule_checks import Members, rule_violations
from fusion.policy.rule_contradictions import contradictions


def check_balancing(
    file: DatacenterFile, hosts: Sequence[HostPlan], vms: Sequence[VmPlan], mistakes: Mistakes
) -> None:
    """Add all violations to ``mistakes``."""
    if len(hosts) < len(file.hosts) or len(vms) < len(file.vms):
        return  # the names of an invalid group are unknown
    cluster_of = {name: plan.cluster for plan in hosts for name in plan.names}
    if len(cluster_of) < sum(len(plan.names) for plan in hosts):
        return  # hosts that share a name have no certain cluster and rack
    cluster_of |= {name: plan.cluster for plan in vms for name in plan.names}
    for index, cluster in enumerate(file.clusters):
        members = Members(
            cluster.name,
            [name for plan in hosts if plan.cluster == cluster.name for name in plan.names],
            {
                name: plan.group.pinned_to or host
                for plan in vms
                if plan.cluster == cluster.name
                for name, host in zip_longest(plan.names, plan.disk_hosts, fillvalue="")
            },
            cluster_of,
            {
                name: plan.group.rack
                for plan in hosts
                if plan.cluster == cluster.name
                for name in plan.names
            },
            {name for plan in vms if plan.disk_hosts for name in plan.names},
            {name for plan in vms if not plan.group.start for name in plan.names},
        )
        _check_settings(f"clusters[{index}]", cluster, members, mistakes)
        _check_rules(f"clusters[{index}].rules", cluster, members, mistakes)


def _check_settings(place: str, cluster: Cluster, members: Members, mistakes: Mistakes) -> None:
    for row, exception in enumerate(cluster.drs.exceptions):
        for column, vm in enumerate(exception.vms):
            sentence = members.not_a_vm(vm)
            if sentence:
                mistakes.add(f"{place}.drs.exceptions[{row}].vms[{column}]", sentence)
    least, count = cluster.power_management.least_hosts, len(members.hosts)
    if least > max(count, 1):
        mistakes.add(
            f"{place}.power_management.least_hosts",
            f"{least} hosts must stay on, but cluster {cluster.name} has only {count}; use at "
            f"most {max(count, 1)}",
        )


def _check_rules(place: str, cluster: Cluster, members: Members, mistakes: Mistakes) -> None:
    rules, names = [], dict[str, int]()
    for row, entry in enumerate(cluster.rules):
        found = list(rule_violations(rule(entry), members))
        first = names.setdefault(entry.name, row)
        if first != row:
            mistakes.add(
                f"{place}[{row}].name",
                f"{entry.name!r} is already used by rules[{first}]; rename one of them",
            )
        elif not found:
            rules.append(rule(entry))
        for violation in found:
            mistakes.add(f"{place}[{row}].{violation.field}", violation.sentence)
    for contradiction in contradictions(rules, members):
        last = max((names[each.name] for each in contradiction.rules), default=0)
        mistakes.add(f"{place}[{last}]", contradiction.sentence)
