"""Majorities whose members a fault cuts off from each other, while clients still reach them.

Such members answer their clients, and so count for their service. Real ones could lose their quorum
or their leader, which nothing measures.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence, Set
from dataclasses import dataclass, replace
from itertools import islice

from fusion.availability.services.spec import GroupKind, ServiceGroup, ServiceSpec, groups_of
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import Run
from fusion.chaos.experiment.selection import NAMED
from fusion.chaos.experiment.spec import Experiment
from fusion.chaos.faults.drawing import GATEWAY
from fusion.chaos.faults.parameters import LinkCut, LinkFault, LinkFlapping, LinkImpairment
from fusion.chaos.faults.schedule import Fault

#: Least loss and delay that are assumed to act as a cut. Such a round trip takes etcd's default
#: election timeout of 1 s, and so do the retransmissions of TCP after three losses in a row.
_CUTTING_LOSS = 0.1
_CUTTING_DELAY_S = 0.5


@dataclass(frozen=True, slots=True)
class _UnseenFault:
    """Fault of links between VMs that clients may not notice. ``links`` has its actual peers."""

    name: str
    targets: tuple[str, ...]
    links: LinkFault
    began_s: float = 0.0
    ended_s: float = math.inf


def split_majorities(
    experiment: Experiment,
    services: Sequence[ServiceSpec],
    run: Run,
    host_of: Mapping[str, str],
    probes: Set[str],
) -> dict[str, str]:
    """Return the services with such a majority, each with the reason; ``host_of`` is at the end.

    A majority of ``probes`` is measured, since real programs do lose their quorum.
    """
    planned = {each.name: each.parameters for each in experiment.faults}
    faults = (
        _UnseenFault(it.name, it.targets, replace(links, peers=it.peers), it.began_s, it.ended_s)
        for it in run.faults
        if isinstance(links := planned.get(it.name), LinkFault)
    )
    if not (unseen := [each for each in faults if _is_unseen(each.targets, each.links)]):
        return {}
    hosts = _hosts_during(run, host_of)
    is_alone = len(run.faults) == 1 and not experiment.orders
    return {
        service: _reason(group, together)
        for service, group in _majorities(services)
        if not probes >= {*group.vms}
        for together in islice(_splitting(group, unseen, hosts, is_alone=is_alone), 1)
    }


def split_services(
    active: Sequence[Fault], services: Sequence[ServiceSpec], host_of: Mapping[str, str] | None
) -> list[str]:
    """Return the services whose majority the ``active`` faults split.

    ``host_of`` has the VMs that are on hosts, and is None if that is unknown.
    """
    unseen = [
        _UnseenFault(str(number), fault.targets, links)
        for number, fault in enumerate(active)
        if isinstance(links := fault.parameters, LinkFault) and _is_unseen(fault.targets, links)
    ]

    def is_split(group: ServiceGroup) -> bool:
        hosts = {} if host_of is None else {vm: {host_of.get(vm, "")} for vm in group.vms}
        is_alone = len(active) == 1 and {""} not in hosts.values()
        return any(_splitting(group, unseen, hosts, is_alone=is_alone))

    found = (name for name, group in _majorities(services) if is_split(group)) if unseen else ()
    return list(dict.fromkeys(found))


def why_unmeasured(services: Sequence[str]) -> str:
    """Return a clause on ``services`` whose majority is split."""
    return (
        f"the quorum of {format_names(services, NAMED)} is not measured: members that cannot reach "
        "each other still count as up while they answer clients"
    )


def _majorities(services: Sequence[ServiceSpec]) -> Iterator[tuple[str, ServiceGroup]]:
    for service in services:
        for group in groups_of(service.name, services):
            if group.kind is GroupKind.MAJORITY:
                yield service.name, group


def _is_unseen(targets: Sequence[str], links: LinkFault) -> bool:
    """Return whether a fault affects the links of VMs, and clients may not notice it.

    Clients with long time limits may not notice an impairment even on their own links.
    """
    is_cut = isinstance(links, LinkCut | LinkFlapping)
    spares_clients = GATEWAY not in (*targets, *links.peers)
    return "service" in links.planes and (
        isinstance(links, LinkImpairment) or (is_cut and spares_clients)
    )


def _splitting(
    group: ServiceGroup,
    faults: Sequence[_UnseenFault],
    hosts: Mapping[str, Set[str]],
    *,
    is_alone: bool,
) -> Iterator[list[_UnseenFault]]:
    """Yield the sets of faults that split ``group``.

    Impairments between members add up while they overlap, since they may share links.
    """
    between = [each for each in faults if _may_break(each, group, hosts, is_alone=is_alone)]
    for fault in between:
        if not isinstance(fault.links, LinkImpairment):
            yield [fault]
            continue
        together = {
            each: each.links
            for each in between
            if isinstance(each.links, LinkImpairment)
            and each.began_s <= fault.began_s < each.ended_s
        }
        loss = round(sum(each.loss for each in together.values()), 9)
        delay_s = round(sum(each.latency_s + each.jitter_s for each in together.values()), 9)
        if loss >= _CUTTING_LOSS or delay_s >= _CUTTING_DELAY_S:
            yield list(together)


def _reason(group: ServiceGroup, faults: Sequence[_UnseenFault]) -> str:
    names = ", ".join(each.name for each in faults)
    if isinstance(faults[0].links, LinkImpairment):
        return (
            f"messages between members of {group.text} are slow or lost ({names}), so their quorum "
            "is not measured; only real programs show whether it holds over such links"
        )
    return (
        f"fault {names} separates members of {group.text} that still answer clients, "
        "so their quorum is not measured; add gateway to the peers of the smaller side"
    )


def _hosts_during(run: Run, host_of: Mapping[str, str]) -> dict[str, set[str]]:
    hosts = defaultdict(set, {vm: {host} for vm, host in host_of.items()})
    for failover in run.recoveries:
        hosts[failover.vm].add(failover.from_host)
    for migration in run.migrations:
        hosts[migration.vm].add(migration.source)
    return dict(hosts)


def _may_break(
    cut: _UnseenFault, group: ServiceGroup, hosts: Mapping[str, Set[str]], *, is_alone: bool
) -> bool:
    """A cut is harmless if it leaves a majority together, there is no leader to lose, and nothing
    else takes a member. One without a known host may have been on either side.
    """
    cut_off = min(
        sum(vm not in hosts or not hosts[vm].isdisjoint(side) for vm in group.vms)
        for side in (cut.targets, cut.links.peers)
    )
    return cut_off > (len(group.vms) - group.least if is_alone and not group.led else 0)
