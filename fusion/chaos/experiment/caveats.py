"""Assumptions and gaps of the model that could reverse a verdict.

A gap leaves out some harm, so it matters only for a pass or an observation, and only for the
figures and VMs that it concerns. A fact that the file lacks can reverse any verdict.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence, Set
from dataclasses import replace
from fnmatch import fnmatchcase
from itertools import permutations

from fusion.availability.services.spec import (
    GroupKind,
    ServiceGroup,
    format_group,
    groups_of,
    with_needed,
)
from fusion.availability.timers import timers_and_storage, whose_timers
from fusion.base.names import some_of
from fusion.base.periods import joined
from fusion.chaos.experiment.assumptions import assumed_times, explain_assumptions
from fusion.chaos.experiment.cold_starts import (
    PassedCondition,
    best_cases,
    hasty_give_up,
    unordered_boots,
)
from fusion.chaos.experiment.copy_ages import copy_age, held_up_copies
from fusion.chaos.experiment.deciding import account_for, deciding_finding
from fusion.chaos.experiment.downtime_figure import figure_of, is_of_vms
from fusion.chaos.experiment.evidence import Evidence, Finding, Judgement, Remark, Run
from fusion.chaos.experiment.figures import FIGURES, Downtime, FigureScope
from fusion.chaos.experiment.margins import margin_s
from fusion.chaos.experiment.open_questions import ANY_DOWNTIME
from fusion.chaos.experiment.patient_clients import tolerated_waits
from fusion.chaos.experiment.shortage_causes import unfelt_shortages
from fusion.chaos.experiment.spec import Condition, Hypothesis, PlannedFault, When
from fusion.chaos.experiment.storage_controllers import failed_controllers
from fusion.chaos.experiment.survivor_loads import overloaded_survivors
from fusion.chaos.experiment.unlimited_transfers import (
    copies_over_lossy_line,
    loads_over_narrow_links,
    migrations_over_poor_links,
)
from fusion.chaos.faults.drawing import GATEWAY
from fusion.chaos.faults.kinds import FaultKind, PartyRole, spec_of
from fusion.chaos.faults.parameters import BandwidthLimit, LinkFault, LinkImpairment
from fusion.chaos.faults.party_names import ARBITER
from fusion.chaos.faults.scope import scope_of_faults
from fusion.chaos.splits.ends import besides_hosts
from fusion.health.accounts.words import format_span
from fusion.spec import Datacenter
from fusion.storage.data_copies import COPYING, USUAL_MOVE_BYTES_S
from fusion.units import format_duration, format_size
from fusion.unknowns.scope import Scope, all_unknowns, unknowns_in
from fusion.unknowns.sentences import unknown_sentences
from fusion.vms.guest_faults.disk_wait import USUAL_DISK_TIMEOUT_S

_NO_TRAFFIC = (
    "Services count a VM as up while it answers clients. To measure cuts between VMs, add "
    "'traffic' to the datacenter file, and name it as 'over' in the needs of the service."
)
_MIRRORED = (
    " An array that is mirrored between rooms has standby: true; see "
    "'fusion docs array-pairs#stretched-clusters'."
)
_NO_REPLICATION = (
    "Lost data is measured on the disks of each VM. Replication between VMs is not modelled, so "
    "a real new leader may lack the last writes."
)
_ON_ITS_OWN = (
    "Each VM answers its clients without waiting for the VMs that it depends on. To measure what "
    "users see, group the VMs under 'services' in the datacenter file, and use the service "
    "figures."
)
_POOR_LINKS = (
    "A VM counts as reached while any request gets through a slow or lossy link. The figure "
    "availability counts failed requests; it needs 'clients' in the datacenter file."
)

#: Longest plausible time in which a load balancer or a client notices a failed VM.
_LONGEST_TAKEOVER_S = 30.0

_OVER_TIME = (When.CONTINUOUS, When.ON_CHAOS)
_OF_ANSWERS = ("answered_share", "latency_p95_s", "longest_gap_s", "availability", "errors")
_OF_DATA = ("lost_durable_entries", "lost_entries", "rpo_s")


def with_caveats(evidence: Evidence, site: Datacenter) -> Evidence:
    """Return ``evidence`` with all that is to say about the model of ``site``."""
    verdict = evidence.verdict
    assumed = [explain_assumptions(verdict, evidence.run, site)]
    gaps: list[str] = []
    if verdict.judgement is Judgement.OBSERVED:
        assumed.append(assumed_times(account_for(ANY_DOWNTIME, evidence.run), evidence.run, site))
    if verdict.judgement.is_success:
        findings = verdict.findings or (ANY_DOWNTIME,)
        assumed.append(_instant_takeovers(findings, evidence.run, site))
        assumed.append(_survived_storage_waits(findings, evidence.run, site))
        assumed += (text for each in findings for text in _best_cases(each, evidence.run, site))
        gaps += (gap for each in findings for gap in _gaps(each.condition, evidence, site))
        gaps += overloaded_survivors(_asked_groups(findings, site), evidence, site)
        gaps += (gap for each in findings for gap in unfelt_shortages(each, evidence.run))
    else:
        account = account_for(deciding_finding(evidence), evidence.run)
        assumed.append(hasty_give_up(account, evidence.run, site))
    assumed.append(_usual_move_rate(evidence.run, site))
    assumed += _young_copies(verdict.findings, evidence.run, site)
    caveats = [Remark("assumed", text) for text in dict.fromkeys(assumed) if text]
    caveats += (Remark("not tested", gap) for gap in dict.fromkeys(gaps))
    if evidence.experiment.random_faults:  # these can strike any part
        unknowns = all_unknowns(site.unknowns, site.arrays)
    else:
        unknowns = unknowns_in(_scope(evidence, site), site)
    caveats += (Remark("not tested", text) for text in unknown_sentences(unknowns))
    return replace(
        evidence,
        timers=timers_and_storage(site),
        whose_timers=whose_timers(site),
        caveats=tuple(caveats),
    )


def _scope(evidence: Evidence, site: Datacenter) -> Scope:
    """Return the parts that the faults and the orders of the run were about."""
    experiment = evidence.experiment
    run = evidence.run
    selectors = [side for fault in experiment.faults for side in (fault.targets, fault.peers)]
    selectors += (order.hosts for order in experiment.orders)
    by_rack = any(selector.rack for selector in selectors if selector is not None)
    with_peers = {fault.name for fault in experiment.faults if fault.peers is not None}
    struck = [
        (FaultKind(fault.kind), fault.targets + (fault.peers if fault.name in with_peers else ()))
        for fault in run.faults
    ]
    scope = scope_of_faults(struck, by_rack=by_rack)
    hosts = {order.host for order in run.orders}
    for step in experiment.orders:
        hosts.update(
            host.name for host in site.hosts if step.command.rolls_host(host.name, host.cluster)
        )
    datastores = {order.datastore for order in run.orders}
    return replace(scope, hosts=scope.hosts | hosts, storage=scope.storage | datastores)


def _young_copies(findings: Sequence[Finding], run: Run, site: Datacenter) -> Iterator[str]:
    """Yield the ages of the copies that ``run`` has met, first of all for the VMs in question."""
    vms = _vms_behind(findings, site)
    asked = [restart for restart in run.copy_restarts if restart.vm in vms]
    yield copy_age(asked or run.copy_restarts)
    for finding in findings:
        if finding.judgement is Judgement.PASS:
            yield from held_up_copies(finding.condition, run)


def _usual_move_rate(run: Run, site: Datacenter) -> str:
    if site.move_bytes_s or not any(event.kind == COPYING for event in run.events):
        return ""
    return f"volumes move at {format_size(USUAL_MOVE_BYTES_S)}/s (storage.move_rate)"


def _best_cases(finding: Finding, run: Run, site: Datacenter) -> Iterator[str]:
    """Yield the assumptions on boots, storage and users on which a passed ``finding`` rests."""
    condition = finding.condition
    if figure_of(condition, run.services).downtime is None:
        return
    groups_by_service = [groups_of(it, site.services) for it in _asked_services(condition, site)]
    vms = _asked_vms(condition, [group for own in groups_by_service for group in own], site)
    spare_s = margin_s(finding, account_for(finding, run), run)
    yield from best_cases(PassedCondition(vms, spare_s), run, site)
    yield tolerated_waits(vms, run)
    unordered = (unordered_boots([it.vms for it in own], run, site) for own in groups_by_service)
    yield next(filter(None, unordered), "")


def _instant_takeovers(findings: Sequence[Finding], run: Run, site: Datacenter) -> str:
    instant = {service.name: service.instant_takeovers for service in run.services}
    groups = {
        format_group(group): None
        for finding in findings
        if _could_fail_by_takeover(finding, run)
        for asked in _asked_services(finding.condition, site)
        for service in with_needed(asked, site.services)
        for group in instant.get(service.name, ())
    }
    if not groups:
        return ""
    return f"requests to {some_of([*groups])} move to another VM at once (services.needs.takeover)"


def _survived_storage_waits(findings: Sequence[Finding], run: Run, site: Datacenter) -> str:
    """Return the assumption on guests without a disk timeout that survived a long wait."""
    asked = _vms_behind(findings, site)
    if site.programs is not None:  # a real program has its own time limits
        asked -= {program.vm for program in site.programs.vms}
    asked -= {vm.spec.name for vm in site.vms if vm.spec.disk_timeout_s}
    waits: dict[str, list[tuple[float, float]]] = {}
    for outage in run.guest_outages:
        if outage.vm in asked:
            waits.setdefault(outage.vm, []).extend(outage.storage_waits_in_place())
    longest_s = {vm: _longest_wait_s(own, site.renewal_s) for vm, own in waits.items()}
    waits_s = {vm: wait_s for vm, wait_s in longest_s.items() if wait_s > USUAL_DISK_TIMEOUT_S}
    if not waits_s:
        return ""
    survive = "survives" if len(waits_s) == 1 else "survive"
    return (
        f"{some_of([*waits_s])} {survive} {format_span(max(waits_s.values()))} without storage; "
        "a real guest may time out, and need a reboot (vms.disk_timeout)"
    )


def _longest_wait_s(waits: Sequence[tuple[float, float]], renewal_s: float) -> float:
    """Return the length of the longest wait that has ended.

    After a migration, the new host needs a renewal to see that a wait goes on. So waits with no
    more than that between them are one.
    """
    extended = joined((from_s, to_s + renewal_s) for from_s, to_s in waits)
    lengths_s = (to_s - renewal_s - from_s for from_s, to_s in extended)
    return max(filter(math.isfinite, lengths_s), default=0.0)


def _could_fail_by_takeover(finding: Finding, run: Run) -> bool:
    is_of_one_instant = isinstance(finding.of, Hypothesis) and finding.of.when not in _OVER_TIME
    is_of_services = figure_of(finding.condition, run.services).downtime is Downtime.SERVICES
    if is_of_one_instant or not is_of_services:
        return False
    spare_s = margin_s(finding, account_for(finding, run), run)
    return spare_s is None or spare_s <= _LONGEST_TAKEOVER_S


def _asked_services(condition: Condition, site: Datacenter) -> list[str]:
    if FIGURES[condition.figure].by is not FigureScope.SERVICE:
        return []
    return [it.name for it in site.services if fnmatchcase(it.name, condition.pattern or "*")]


def _asked_groups(findings: Sequence[Finding], site: Datacenter) -> list[ServiceGroup]:
    """Return the groups of services that have any of the VMs that ``findings`` are about."""
    asked = _vms_behind(findings, site)
    groups = (group for service in site.services for group in service.groups)
    return [group for group in dict.fromkeys(groups) if not asked.isdisjoint(group.vms)]


def _vms_behind(findings: Sequence[Finding], site: Datacenter) -> set[str]:
    asked: set[str] = set()
    for finding in findings:
        services = _asked_services(finding.condition, site)
        groups = [group for name in services for group in groups_of(name, site.services)]
        asked |= _asked_vms(finding.condition, groups, site)
    return asked


def _gaps(condition: Condition, evidence: Evidence, site: Datacenter) -> Iterator[str]:
    run = evidence.run
    faults = evidence.experiment.faults
    figure = FIGURES[condition.figure]
    services = _asked_services(condition, site)
    groups = [group for name in services for group in groups_of(name, site.services)]
    vms = _asked_vms(condition, groups, site)
    if figure.downtime is not None or figure.name in _OF_DATA:
        specs = (vm.spec for vm in site.vms if vm.spec.name in vms)
        datastores = {volume.datastore for spec in specs for volume in site.volumes_of(spec)}
        yield from _spared_arrays(faults, datastores, site)
        yield from failed_controllers(datastores, run, site)
    if figure.downtime is not None or figure.name in _OF_ANSWERS:
        yield from loads_over_narrow_links(faults, vms, site)
    yield from copies_over_lossy_line(condition, run, site)
    yield from migrations_over_poor_links(faults, run)
    yield from _led_by_minorities(groups, run)
    if is_of_vms(condition, run.services) and _impairs_links_to_users(run, site):
        yield _POOR_LINKS
    if run.programs is not None:
        yield from (f"not applied to the programs: {each}" for each in run.programs.not_applied)
        return
    ignores_links = any(group.kind is not GroupKind.MAJORITY for group in groups)
    only_clients = ignores_links and not any(group.over for group in groups)
    if only_clients and _cuts_only_vms(faults, run, {host.name for host in site.hosts}):
        yield _NO_TRAFFIC
    if figure.name in _OF_DATA and _has_replaced_replica(vms, run, site):
        yield _NO_REPLICATION
    tiers = vms & {pair.sender for pair in run.traffic} & {client.vm for client in run.clients}
    if figure.name in _OF_ANSWERS and tiers and not run.services:
        yield _ON_ITS_OWN


def _asked_vms(condition: Condition, groups: Sequence[ServiceGroup], site: Datacenter) -> set[str]:
    """Return the VMs that ``condition`` is about; ``groups`` are those of its services."""
    if figure_of(condition, site.services).by is FigureScope.SERVICE:
        asked = {vm for group in groups for vm in group.vms}
    else:
        names = [*(vm.spec.name for vm in site.vms), *(it.name for it in site.guest_clusters)]
        asked = {name for name in names if fnmatchcase(name, condition.pattern or "*")}
    return asked.union(*(it.vms for it in site.guest_clusters if it.name in asked))


def _has_replaced_replica(vms: Set[str], run: Run, site: Datacenter) -> bool:
    """Return whether one of ``vms`` lost or took the lead. A guest cluster shares its disk."""
    replicas = vms - {vm for cluster in site.guest_clusters for vm in cluster.vms}
    new_leaders = {it.vm for service in run.services for it in service.leaders if it.from_s}
    groups = (set(group.vms) for service in site.services for group in service.groups if group.led)
    return any(members & new_leaders and members & replicas for members in groups)


def _led_by_minorities(groups: Sequence[ServiceGroup], run: Run) -> Iterator[str]:
    """Yield a remark on each primary of more than a pair, if half of its members were silent."""
    silent = {client.vm for client in run.clients if client.gaps}
    for group in dict.fromkeys(each for each in groups if each.kind is GroupKind.PRIMARY):
        if 2 < len(group.vms) <= 2 * len(silent.intersection(group.vms)):
            yield (
                f"Any one member of {group} is assumed to lead alone. If it needs the votes of a "
                "majority, as in MongoDB or etcd, write majority in place of primary."
            )


def _spared_arrays(
    faults: Sequence[PlannedFault], datastores: Set[str], site: Datacenter
) -> Iterator[str]:
    """Yield a remark if a rack fails without an array, which a real room may well contain."""
    used = (each for each in site.arrays if any(it.name in datastores for it in each.datastores))
    arrays = [each for each in used if not each.on_hosts]
    loss = next((it for it in faults if it.targets.rack and it.kind.spec.keeps_hosts_off), None)
    roles = (PartyRole.ARRAY, PartyRole.ARRAY_NODE)
    strikes_arrays = any(each.kind.spec.strikes_only(*roles) for each in faults)
    if loss is None or not arrays or strikes_arrays:
        return
    kind, target, more = FaultKind.ARRAY_CRASH, arrays[0].name, _MIRRORED
    if arrays[0].standby:
        kind, target = FaultKind.ARRAY_NODE_CRASH, arrays[0].nodes[0]
        more = f" Its other node is {arrays[0].nodes[1]}."
    lasts = "" if loss.to_the_end else f", lasts: {format_duration(loss.lasts_s)}"
    yield (
        f"Storage arrays are in no rack, so all stayed up. If {target} stands in "
        f"{loss.targets.rack}, add the fault "
        f"{{kind: {kind}, at: {format_duration(loss.at_s)}{lasts}, targets: {target}}}.{more}"
    )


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
