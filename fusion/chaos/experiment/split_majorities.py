"""Majorities whose members a fault cuts off from each other, while clients still reach them.

Such members answer their clients, and so count for their service. Real ones could lose their quorum
or their leader, which nothing measures.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping, Sequence, Set

from fusion.availability.services.spec import GroupKind, ServiceGroup, ServiceSpec, groups_of
from fusion.chaos.experiment.evidence import ObservedFault, Run
from fusion.chaos.experiment.spec import Experiment, PlannedFault
from fusion.chaos.faults.drawing import GATEWAY
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import LinkFault, LinkImpairment

_CUTS = (FaultKind.PARTITION, FaultKind.FLAPPING)

#: Clients may be patient enough for these, even if their own links have them too.
_IMPAIRMENTS = (FaultKind.SLOW_LINK, FaultKind.LOSSY_LINK)

#: Least loss and delay that are assumed to act as a cut. Such a round trip takes etcd's default
#: election timeout of 1 s, and so do the retransmissions of TCP after three losses in a row.
_CUTTING_LOSS = 0.1
_CUTTING_DELAY_S = 0.5


def split_majorities(
    experiment: Experiment, services: Sequence[ServiceSpec], run: Run, host_of: Mapping[str, str]
) -> dict[str, str]:
    """Return the services with such a majority, each with the reason; ``host_of`` is at the end."""
    harmless = {each.name for each in experiment.faults if not _may_cut(each, experiment.faults)}
    cuts = [each for each in run.faults if each.name not in harmless and _is_unseen(each)]
    if not cuts:
        return {}
    hosts = _hosts_during(run, host_of)
    is_alone = len(run.faults) == 1 and not experiment.orders
    return {
        service.name: f"fault {cut.name} separates members of {group.text} that still answer "
        f"clients, so their quorum is not measured; {_remedy(cut)}"
        for cut in reversed(cuts)
        for service in services
        for group in groups_of(service.name, services)
        if group.kind is GroupKind.MAJORITY and _may_break(cut, group, hosts, is_alone=is_alone)
    }


def _is_unseen(fault: ObservedFault) -> bool:
    """Return whether ``fault`` is one of links that clients may not notice."""
    spares_clients = GATEWAY not in (*fault.targets, *fault.peers)
    return fault.kind in _IMPAIRMENTS or (fault.kind in _CUTS and spares_clients)


def _remedy(cut: ObservedFault) -> str:
    if cut.kind in _IMPAIRMENTS:
        return "only real programs show whether it holds over such links"
    return "add gateway to the peers of the smaller side"


def _may_cut(fault: PlannedFault, faults: Sequence[PlannedFault]) -> bool:
    """Impairments at the same time add up, since they may be on the same links."""
    if not isinstance(fault.parameters, LinkFault) or "service" not in fault.parameters.planes:
        return False
    if not isinstance(fault.parameters, LinkImpairment):
        return True
    together = [
        each.parameters
        for each in faults
        if isinstance(each.parameters, LinkImpairment)
        and "service" in each.parameters.planes
        and -each.lasts_s < each.at_s - fault.at_s < fault.lasts_s
    ]
    delay_s = sum(each.latency_s + each.jitter_s for each in together)
    return sum(each.loss for each in together) >= _CUTTING_LOSS or delay_s >= _CUTTING_DELAY_S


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
