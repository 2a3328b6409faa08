"""Harm to users that clients and services, as the file describes them, do not measure."""

from __future__ import annotations

from collections.abc import Iterator, Sequence, Set
from itertools import permutations

from fusion.chaos.experiment.downtime_figure import is_of_vms
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.experiment.spec import PlannedFault
from fusion.chaos.faults.drawing import GATEWAY
from fusion.chaos.faults.kinds import spec_of
from fusion.chaos.faults.parameters import BandwidthLimit, LinkFault, LinkImpairment
from fusion.chaos.faults.party_names import ARBITER
from fusion.chaos.splits.ends import besides_hosts
from fusion.settings.services import GroupKind
from fusion.spec import Datacenter

_NO_TRAFFIC = (
    "Services count a VM as up while it responds to clients. To measure cuts between VMs, add "
    "'traffic' to the datacenter file and reference it with 'over' in the service's needs."
)
_NO_REPLICATION = (
    "Data loss is measured on each VM's disks. Replication between VMs isn't modelled, so a real "
    "new leader may be missing the latest writes."
)
_ON_ITS_OWN = (
    "Each VM responds to clients without waiting for the VMs it depends on. To measure what users "
    "see, group the VMs under 'services' in the datacenter file and use the service measurements."
)
_POOR_LINKS = (
    "A VM counts as reachable while any request gets through a slow or lossy link. To count "
    "failed requests, use availability; it needs 'clients' in the datacenter file."
)


def cuts_between_vms(question: Question) -> Iterator[str]:
    groups = question.groups
    ignores_links = any(group.kind is not GroupKind.MAJORITY for group in groups)
    only_clients = ignores_links and not any(group.over for group in groups)
    hosts = {host.name for host in question.site.hosts}
    is_modelled = question.run.programs is None
    if is_modelled and only_clients and _cuts_only_vms(question.faults, question.run, hosts):
        yield _NO_TRAFFIC


def replication_between_vms(question: Question) -> Iterator[str]:
    run = question.run
    is_modelled = run.programs is None
    if (
        is_modelled
        and question.limits_data_loss
        and _has_replaced_replica(question.vms, run, question.site)
    ):
        yield _NO_REPLICATION


def independent_tiers(question: Question) -> Iterator[str]:
    run = question.run
    senders = {pair.sender for pair in run.traffic}
    tiers = question.vms & senders & {client.vm for client in run.clients}
    if run.programs is None and question.limits_answers and tiers and not run.services:
        yield _ON_ITS_OWN


def poor_links_to_users(question: Question) -> Iterator[str]:
    run = question.run
    if is_of_vms(question.condition, run.services) and _impairs_links_to_users(run, question.site):
        yield _POOR_LINKS


def unapplied_to_programs(question: Question) -> Iterator[str]:
    programs = question.run.programs
    for each in programs.not_applied if programs else ():
        yield f"not applied to the programs: {each}"


def leading_minorities(question: Question) -> Iterator[str]:
    """Yield a remark on each primary of more than a pair, if half of its members were silent."""
    silent = {client.vm for client in question.run.clients if client.gaps}
    for group in dict.fromkeys(each for each in question.groups if each.kind is GroupKind.PRIMARY):
        if 2 < len(group.vms) <= 2 * len(silent.intersection(group.vms)):
            yield (
                f"Any member of {group} is assumed able to lead alone. If it needs a majority "
                "vote, as in MongoDB or etcd, use majority instead of primary."
            )


def _has_replaced_replica(vms: Set[str], run: Run, site: Datacenter) -> bool:
    """Return whether one of ``vms`` lost or took the lead. A guest cluster shares its disk."""
    replicas = vms - {vm for cluster in site.guest_clusters for vm in cluster.vms}
    new_leaders = {it.vm for service in run.services for it in service.leaders if it.from_s}
    groups = (set(group.vms) for service in site.services for group in service.groups if group.led)
    return any(members & new_leaders and members & replicas for members in groups)


def _impairs_links_to_users(run: Run, site: Datacenter) -> bool:
    """Return whether a fault let only some requests of users through, or delayed them."""
    without_vms = {ARBITER, *besides_hosts(site)}
    return any(
        spec_of(fault.kind).parameters in (LinkImpairment, BandwidthLimit)
        and "service" in fault.planes
        and GATEWAY in one_side
        and not without_vms.issuperset(other_side)
        for fault in run.faults
        for one_side, other_side in permutations((fault.targets, fault.peers))
    )


def _cuts_only_vms(faults: Sequence[PlannedFault], run: Run, hosts: Set[str]) -> bool:
    """Return whether a fault affects the links between VMs, and not those to their clients."""
    links = {it.name: it.parameters for it in faults if isinstance(it.parameters, LinkFault)}
    return any(
        "service" in links[each.name].planes
        and GATEWAY not in (*each.targets, *each.peers)
        and not any(hosts.isdisjoint(side) for side in (each.targets, each.peers))
        for each in run.faults
        if each.name in links
    )
