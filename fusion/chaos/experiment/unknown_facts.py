"""The unknown facts of a datacenter on which the verdict of an experiment depends."""

from __future__ import annotations

import math
from collections import Counter
from collections.abc import Iterator, Set
from dataclasses import replace

from fusion.chaos.experiment.evidence import Evidence, Judgement, Remark, Run
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.scope import FaultReach, scope_of_faults
from fusion.health.accounts.causes import WaitCause
from fusion.hosts.states import HostState
from fusion.policy.launch import place_launch
from fusion.settings.unknowns import UnknownKind
from fusion.spec import Datacenter
from fusion.storage.data_copies import ANY_COPYING
from fusion.unknowns.questions import unknowns_of_failures
from fusion.unknowns.scope import Scope, clusters_of, clusters_of_vms, unknowns_in
from fusion.unknowns.sentences import unknown_sentences

#: Kinds that describe what the run has used, and not a variant that it has left out.
_ASSUMED = (UnknownKind.MEASURED_DOM0,)

#: Kinds that can only make the real outcome worse, and so cannot reverse a failure.
_BEST_CASES = (UnknownKind.REPLICA_RULE,)


def remarks_on_unknowns(evidence: Evidence, site: Datacenter, asked: Set[str]) -> Iterator[Remark]:
    """Yield a remark for each kind of fact that matters to the ``asked`` VMs."""
    unknowns = unknowns_in(replace(_scope(evidence, site), asked=asked or None), site)
    if evidence.experiment.random_faults:  # these can target any part
        unknowns += unknowns_of_failures(site)
    if not evidence.verdict.judgement.is_success:
        unknowns = [each for each in unknowns if each.kind not in _BEST_CASES]
    for text in unknown_sentences(each for each in unknowns if each.kind in _ASSUMED):
        yield Remark("assumed", text)
    for text in unknown_sentences(each for each in unknowns if each.kind not in _ASSUMED):
        yield Remark("not tested", text)


def _scope(evidence: Evidence, site: Datacenter) -> Scope:
    """Return the parts that the faults and the orders of the run were about."""
    experiment, run = evidence.experiment, evidence.run
    selectors = [side for fault in experiment.faults for side in (fault.targets, fault.peers)]
    selectors += (order.hosts for order in experiment.orders)
    by_rack = any(selector.rack for selector in selectors if selector is not None)
    with_peers = {fault.name for fault in experiment.faults if fault.peers is not None}
    reaches = [
        FaultReach(
            FaultKind(fault.kind),
            fault.targets + (fault.peers if fault.name in with_peers else ()),
            fault.planes,
        )
        for fault in run.faults
    ]
    scope = scope_of_faults(reaches, by_rack=by_rack)
    evacuated = {order.host for order in run.orders}
    for step in experiment.orders:
        evacuated.update(
            host.name for host in site.hosts if step.command.rolls_host(host.name, host.cluster)
        )
    residents = {vm for fault in run.faults for vm in fault.vms}
    residents.update(failover.vm for failover in run.recoveries)
    residents.update(wait.vm for wait in run.waits if wait.cause is WaitCause.HA_OFF)
    judgement = evidence.verdict.judgement
    return replace(
        scope,
        storage=scope.storage | {order.datastore for order in run.orders},
        evacuated=evacuated,
        hosts_return=_has_returning_host(run),
        residents=residents,
        copies_data=any(event.kind in ANY_COPYING for event in run.events),
        full_clusters=set() if judgement is Judgement.PASS else _full_clusters(run, site),
        spare_bytes=_spare_bytes(run, site) if judgement.is_success else {},
    )


def _has_returning_host(run: Run) -> bool:
    first_fault_s = min((fault.began_s for fault in run.faults), default=math.inf)
    return any(
        span.state == HostState.NORMAL and first_fault_s < span.from_s < run.lasted_s
        for span in run.states
    )


def _full_clusters(run: Run, site: Datacenter) -> set[str]:
    """Return the clusters in which a restart or an operation lacked room, or overfilled a host."""
    refused = [order for order in run.orders if order.lacks_room and not order.datastore]
    vms = {wait.vm for wait in run.waits if wait.cause is WaitCause.NO_ROOM}
    vms.update(order.vm for order in refused)
    hosts = {*run.overfilled, *(order.host for order in refused)}
    return clusters_of(hosts, site) | clusters_of_vms(vms, site)


def _spare_bytes(run: Run, site: Datacenter) -> dict[str, int]:
    """Return the least memory that was left on each host that took a VM during the run."""
    moves = [(it.began_s, it.vm, it.to_host) for it in run.recoveries if it.to_host]
    moves += ((it.began_s, it.vm, it.destination) for it in run.migrations if it.destination)
    may_lack_memory = site.pools or any(each.memory_bytes for each in site.unknowns)
    if not (moves and may_lack_memory):
        return {}
    launch = place_launch(site, {})
    host_of = {vm: launch.hosts.names[row] for vm, row in launch.row_of.items()}
    needs = {vm.spec.name: vm.spec.counted_bytes for vm in site.vms}
    free = Counter({host.name: host.vm_memory_bytes for host in site.hosts})
    for vm, host in host_of.items():
        free[host] -= needs[vm]
    least: dict[str, int] = {}
    for _, vm, host in sorted(moves):
        free[host_of.get(vm, "")] += needs.get(vm, 0)
        free[host] -= needs.get(vm, 0)
        host_of[vm] = host
        least[host] = min(least.get(host, free[host]), free[host])
    return least
