"""Rules for VM groups with fault tolerance."""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence

from cluster.files.datacenter.expansion.fault_tolerance_expansion import pair_settings
from cluster.files.datacenter.expansion.plan import HostPlan, Mistakes, VmPlan
from fusion.errors import InvalidInput
from fusion.settings.fault_tolerance import pair_violations
from fusion.spec import Datacenter


def check_pairs(hosts: Sequence[HostPlan], vms: Sequence[VmPlan], mistakes: Mistakes) -> None:
    """Add the groups that cannot have standbys to ``mistakes``."""
    number = Counter[str]()
    for host_plan in hosts:
        number[host_plan.cluster] += len(host_plan.names)
    for plan in vms:
        group = plan.group
        gpu = "" if group.gpu_shared else group.gpu or ""
        pair, pinned_to = pair_settings(group.fault_tolerance), group.pinned_to or ""
        for violation in pair_violations(pair, gpu=gpu, pinned_to=pinned_to):
            mistakes.add(violation.place(plan.place), violation.sentence)
        if pair is not None and number[plan.cluster] == 1:
            mistakes.add(
                f"{plan.place}.fault_tolerance",
                f"cluster {plan.cluster} has only one host, but a standby must run on a different "
                "host; add a host",
            )


def check_pair_speed(datacenter: Datacenter) -> None:
    """Raise ``InvalidInput`` if ``datacenter`` runs too fast, in real time, for checkpoints."""
    settings = {
        each.spec.fault_tolerance: each.spec.name
        for each in reversed(datacenter.vms)
        if each.spec.fault_tolerance is not None
    }
    for pair, name in settings.items():
        for violation in pair_violations(pair, datacenter.speed):
            raise InvalidInput(f"VM {name}: {violation.field}: {violation.sentence}")


def unprotected(datacenter: Datacenter) -> Iterator[str]:
    """Yield notes on protected VMs that will have no standby, or ignore their plans."""
    protected = defaultdict(list)
    for each in datacenter.vms:
        if each.spec.fault_tolerance is not None:
            protected[each.spec.cluster].append(each.spec)
    for cluster in datacenter.clusters:
        most_vms, most_vcpus = cluster.protected_vms_per_host, cluster.protected_vcpus_per_host
        found = protected[cluster.name]
        planned = [vm.name for vm in found if vm.hibernation.at or vm.hibernation.idle_s]
        if planned:
            yield (
                f"VM {planned[0]} won't hibernate as scheduled because it has a standby; remove "
                "one of the two settings"
            )
        large = [vm.name for vm in found if vm.vcpus > most_vcpus]
        if large:
            yield (
                f"VM {large[0]} won't get a standby: it exceeds the limit of {most_vcpus} "
                f"protected vCPUs per host in cluster {cluster.name}; increase the cluster's "
                "protected_vcpus_per_host"
            )
            continue
        hosts = sum(host.cluster == cluster.name for host in datacenter.hosts)
        vcpus = sum(vm.vcpus for vm in found)
        if 2 * len(found) > hosts * most_vms or 2 * vcpus > hosts * most_vcpus:
            yield (
                f"some protected VMs in cluster {cluster.name} won't get a standby: its {hosts} "
                f"hosts are each limited to {most_vms} protected VMs or standbys and {most_vcpus} "
                "protected vCPUs; protect fewer VMs, or increase protected_vms_per_host and "
                "protected_vcpus_per_host"
            )
