"""Downtime that the yearly forecast of a service leaves out.

The forecast adds up trials of one or two failures, and assumes that each outage ends soon after the
repair. This module finds the services for which that is too hopeful, so that reports can call their
forecast a lower bound. It also bounds the cost of the pairs of failures that were not tried.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Sequence, Set

from cluster.tools.survey.analysis.failures import DISKS, has_power_cuts
from cluster.tools.survey.analysis.open_trials import why_open
from cluster.tools.survey.analysis.pools import Pools
from cluster.tools.survey.costs.pair_costs import ByRates
from cluster.tools.survey.costs.rates import Rate
from cluster.tools.survey.survey import Survey
from cluster.tools.survey.yearly.causes import DowntimeCause
from fusion.base.names import format_names
from fusion.chaos.experiment.elections import election_in
from fusion.policy.availability.quorum import surplus_hosts
from fusion.policy.availability.restart_plan import Starter
from fusion.policy.balancing.standbys import with_hosts_for_pairs
from fusion.settings.balancing import Automation
from fusion.settings.platforms import election_s
from fusion.settings.services import Dependencies
from fusion.spec import ClusterSpec, Datacenter

#: Number of VMs that a sentence names.
_NAMED = 3


def staying_down(survey: Survey) -> dict[str, str]:
    """Return the services that can stay down after all repairs, each with the reason.

    A VM without HA stays off after its host's death. Deaths that are months apart can thus take all
    VMs of a service, which no trial of two failures shows. So the settings of VMs count as well.

    A service gets its gravest reason: lost volumes, then VMs that nothing restarts, then an outage
    that a trial has shown, then an autostart without room.
    """
    found: dict[str, str] = {}
    for measured in survey.measured:
        if measured.failures[0].is_power_cut and not has_power_cuts(survey.run.datacenter):
            continue
        text = ", then ".join(map(str, measured.failures))
        for name in (name for name, harm in measured.harms.items() if harm.needs_operator):
            found.setdefault(name, f"after '{text}', it stays down until an operator intervenes")
    off = {vm for vm, starter in survey.impact.starters.items() if starter is Starter.OPERATOR}
    without_room = _without_room_for_autostart(survey)

    def names(service: str, among: Set[str]) -> str:
        needed = survey.impact.dependencies.vms_of(service)
        return format_names([vm for vm in needed if vm in among], _NAMED)

    for name in survey.impact.broken(off | without_room) if without_room else ():
        found.setdefault(
            name,
            f"failovers can use up the capacity for {names(name, without_room)} while the host "
            "boots, so autostart fails",
        )
    for name in survey.impact.broken(off):
        found[name] = f"nothing restarts {names(name, off)} after a host failure because HA is off"
    for each in reversed(survey.findings):
        if each.harm.loses_data:
            case = each.result.case
            found[each.service] = (
                f"after '{case}', its volumes are lost, and restoring them isn't counted"
            )
    return found


def _without_room_for_autostart(survey: Survey) -> set[str]:
    """Return the VMs whose autostart can fail because failovers fill their host.

    VMs with HA that fit nowhere else take the first host that returns, before its own VMs start.
    Each host is checked for the loss of its rack, and for its death together with the fullest other
    host or rack.
    """
    impact, found = survey.impact, set[str]()
    room, specs, hosts = survey.equality.room, impact.specs, impact.datacenter.hosts
    starters = impact.starters
    unprotected = {vm for vm, starter in starters.items() if starter is not Starter.HA}
    deaths = [each for each in survey.failures if each.deadly and impact.hosts_of(each)]
    restarted = {each: set(room.vms_on(impact.hosts_of(each))) - unprotected for each in deaths}
    deaths.sort(key=lambda each: -sum(specs[vm].counted_bytes for vm in restarted[each]))
    for row, host in enumerate(hosts):
        own = [vm for vm in room.vms_on([host.name]) if starters[vm] is Starter.HOST]
        own = [vm for vm in own if not specs[vm].belongs_to_host]  # their room is kept
        if not own:
            continue
        peers = {each.name for each in hosts if each.cluster == host.cluster} - {host.name}
        # Dead hosts, by the kind of part and by whether this host is among them. ``deaths`` is
        # sorted, so the first of each kind has most memory to restart.
        worst: dict[tuple[str, bool], frozenset[str]] = {}
        for each in deaths:
            if (dead := impact.hosts_of(each)) & peers:
                worst.setdefault((each.part.role, host.name in dead), dead)
        free_bytes = host.vm_memory_bytes - sum(specs[vm].counted_bytes for vm in own)
        for dead in worst.values():
            waiting = room.homeless(dead | {host.name}) - unprotected
            coming = (specs[vm].counted_bytes for vm in waiting if impact.allowed[vm][row])
            if sum(each for each in coming if each <= host.restart_memory_bytes) > free_bytes:
                found.update(own)
    return found


def in_invalid_trials(survey: Survey) -> dict[str, str]:
    """Return the services that a doubtful trial has measured, each with the first reason."""
    trials, datacenter = list(reversed(survey.run.known.values())), survey.run.datacenter
    return {
        name: why
        for each in trials
        if (why := why_open(each, datacenter))
        for name, harm in each.harms.items()
        if harm.lost_s
    } | {
        name: f"the trial '{each.case}' cannot be trusted ({each.problem})"
        for each in trials
        if each.problem
        for name in each.harms
    }


def of_elections_s(survey: Survey, service: str, causes: Sequence[DowntimeCause]) -> ByRates:
    """Return the yearly downtime that ``service`` gains if every lost host is the HA master."""
    platform, found = survey.run.datacenter.platform, defaultdict[tuple[Rate, ...], float](float)
    if not election_s(platform):
        return found
    trials = {str(case): result for case, result in survey.run.known.items()}
    for cause in causes:
        trial = trials.get(cause.text)
        if trial is not None and service in trial.accounts:
            election = election_in(trial.accounts[service], trial.recoveries, platform)
            found[cause.rates] += cause.a_year * election.lost_s
    return found


def with_fewer_hosts(datacenter: Datacenter) -> dict[str, str]:
    """Return the services that power management can leave with fewer hosts than any trial has, each
    with the reason.
    """
    shrinking = set(shrinking_clusters(datacenter))
    clusters, found = {vm.spec.name: vm.spec.cluster for vm in datacenter.vms}, {}
    managers = datacenter.manager.vms if datacenter.manager.needed_for_ha else ()
    dependencies = Dependencies(datacenter.services)
    for service in datacenter.services if shrinking else ():
        vms = (*dependencies.vms_of(service.name), *managers)
        if own := shrinking.intersection(map(clusters.get, vms)):
            found[service.name] = (
                f"DPM can consolidate the VMs in cluster {min(own)} onto fewer hosts, so that "
                "restarts have to wait for a host to boot; survey with --now once it has, or "
                "raise least_hosts to the number of powered-on hosts"
            )
    return found


def shrinking_clusters(datacenter: Datacenter) -> list[str]:
    """Return the clusters that power management can leave with fewer hosts than any trial has."""
    return [each.name for each in datacenter.clusters if _can_shrink(datacenter, each)]


def _can_shrink(datacenter: Datacenter, cluster: ClusterSpec) -> bool:
    """Return whether power management may switch off a host that is on, at some load."""
    if cluster.power.automation is not Automation.AUTOMATIC:
        return False
    hosts = [each for each in datacenter.hosts if each.cluster == cluster.name]
    on = {each.name for each in hosts if each.start}
    vms = (vm.spec for vm in datacenter.vms if vm.lasting and vm.spec.cluster == cluster.name)
    return (
        len(on) > with_hosts_for_pairs(cluster, vms).least_hosts
        and surplus_hosts(cluster, len(hosts), len(on)) > 0
        and not on <= Pools(datacenter).hosts
    )


def untried_pairs_s(survey: Survey) -> dict[str, ByRates] | None:
    """Return an upper bound on the yearly downtime that untried pairs add to each service.

    There is no bound before all single failures are known, nor while a pair could lose volumes.
    """
    pairs = survey.untried_pairs()
    if not survey.complete or any(each.role == DISKS for pair in pairs for each in pair):
        return None
    # Services that the same failures can harm have the same bound. It is computed once for each
    # such group, since there can be thousands of services.
    sets = {each.services for pair in pairs for each in pair}
    alike = defaultdict[tuple[bool, ...], list[str]](list)
    for service in survey.run.services:
        alike[tuple(service.name in each for each in sets)].append(service.name)
    found: dict[str, ByRates] = {}
    for names in alike.values():
        most_s = defaultdict[tuple[Rate, ...], float](float)
        for (first, second), count in pairs.items():
            if count and (names[0] in first.services or names[0] in second.services):
                for rates, seconds in survey.bounds.most_s(first, second).items():
                    most_s[rates] += count * seconds
        found |= dict.fromkeys(names, most_s)
    return found
