"""Majorities whose members a fault cuts off from each other, while clients still reach them.

Such members answer their clients, and so count for their service. Real ones could lose their quorum
or their leader, which nothing measures.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence, Set

from fusion.availability.services.spec import GroupKind, ServiceGroup, ServiceSpec, groups_of
from fusion.chaos.experiment.evidence import ObservedFault, Run
from fusion.chaos.experiment.spec import Experiment
from fusion.chaos.faults.drawing import GATEWAY
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkFault, LinkImpairment

_CUTS = (FaultKind.PARTITION, FaultKind.FLAPPING)

#: Clients with long time limits may not notice these, even on their own links.
_IMPAIRMENTS = (FaultKind.SLOW_LINK, FaultKind.LOSSY_LINK)

#: Least loss and delay that are assumed to act as a cut. Such a round trip takes etcd's default
#: election timeout of 1 s, and so do the retransmissions of TCP after three losses in a row.
_CUTTING_LOSS = 0.1
_CUTTING_DELAY_S = 0.5


def split_majorities(
    experiment: Experiment, services: Sequence[ServiceSpec], run: Run, host_of: Mapping[str, str]
) -> dict[str, str]:
    """Return the services with such a majority, each with the reason; ``host_of`` is at the end."""
    planned = {each.name: each.parameters for each in experiment.faults}
    unseen = {
        fault: parameters
        for fault in run.faults
        if isinstance(parameters := planned.get(fault.name), LinkFault)
        and _is_unseen(fault, parameters)
    }
    if not unseen:
        return {}
    hosts = _hosts_during(run, host_of)
    is_alone = len(run.faults) == 1 and not experiment.orders
    return {
        service.name: reason
        for service in services
        for group in groups_of(service.name, services)
        if group.kind is GroupKind.MAJORITY
        and (reason := _why_split(group, unseen, hosts, is_alone=is_alone))
    }


def _is_unseen(fault: ObservedFault, parameters: LinkFault) -> bool:
    """Return whether ``fault`` affects the links of VMs, and clients may not notice it."""
    spares_clients = GATEWAY not in (*fault.targets, *fault.peers)
    return "service" in parameters.planes and (
        fault.kind in _IMPAIRMENTS or (fault.kind in _CUTS and spares_clients)
    )


def _why_split(
    group: ServiceGroup,
    faults: Mapping[ObservedFault, LinkFault],
    hosts: Mapping[str, Set[str]],
    *,
    is_alone: bool,
) -> str:
    """Impairments between members add up while they overlap, since they may share links."""
    between = [each for each in faults if _may_break(each, group, hosts, is_alone=is_alone)]
    for fault in between:
        if fault.kind in _CUTS:
            return (
                f"fault {fault.name} separates members of {group.text} that still answer clients, "
                "so their quorum is not measured; add gateway to the peers of the smaller side"
            )
        together = {
            each.name: impairment
            for each in between
            if isinstance(impairment := faults[each], LinkImpairment)
            and each.began_s <= fault.began_s < each.ended_s
        }
        loss = round(sum(each.loss for each in together.values()), 9)
        delay_s = round(sum(each.latency_s + each.jitter_s for each in together.values()), 9)
        if loss >= _CUTTING_LOSS or delay_s >= _CUTTING_DELAY_S:
            return (
                f"messages between members of {group.text} are slow or lost "
                f"({', '.join(together)}), so their quorum is not measured; only real programs "
                "show whether it holds over such links"
            )
    return ""


def _hosts_during(run: Run, host_of: Mapping[str, str]) -> dict[str, set[str]]:
    hosts = defaultdict(set, {vm: {host} for vm, host in host_of.items()})
    for failover in run.recoveries:
        hosts[failover.vm].add(failover.from_host)
    for migration in run.migrations:
        hosts[migration.vm].add(migration.source)
    return dict(hosts)


def _may_break(
    cut: ObservedFault, group: ServiceGroup, hosts: Mapping[str, Set[str]], *, is_alone: bool
) -> bool:
    """A cut is harmless if it leaves a majority together, there is no leader to lose, and nothing
    else takes a member. One without a known host may have been on either side.
    """
    cut_off = min(
        sum(vm not in hosts or not hosts[vm].isdisjoint(side) for vm in group.vms)
        for side in (cut.targets, cut.peers)
    )
    return cut_off > (len(group.vms) - group.least if is_alone and not group.led else 0)
