"""Host failures by cluster, since a large datacenter has too many for a line each."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import dataclass

from cluster.tools.survey.analysis.services import Basis
from cluster.tools.survey.result import SingleFailure, SurveyResult
from cluster.tools.survey.terminal.words import span
from fusion.base.names import some_of
from fusion.chaos.experiment.formatting import format_count
from fusion.health.vm_fates.fates import FateKind
from fusion.health.vm_fates.words import NONE_DOWN, format_longest

#: Up to so many different hosts are listed one by one.
FEW_HOSTS = 4


@dataclass(frozen=True, slots=True)
class ClusterFailures:
    """Failures of one kind that were tried for the ``hosts`` of a cluster."""

    cluster: str
    event: str  # such as "dies"
    hosts: int
    harmless: Sequence[SingleFailure]
    harmful: Sequence[SingleFailure]

    @property
    def untried(self) -> int:
        """Number of the hosts for which neither their own failure nor an equal one was tried."""
        return self.hosts - _hosts_of(self.harmless) - _hosts_of(self.harmful)


def by_cluster(result: SurveyResult) -> list[ClusterFailures]:
    """Return the host failures of each kind and cluster; none if the hosts are few.

    Every cluster has an entry for each kind that was tried anywhere. Deaths come first.
    """
    tried: dict[tuple[str, str], list[SingleFailure]] = {}
    hosts = set[str]()
    for single in result.singles:
        if single.host is not None:
            tried.setdefault((single.host.event, single.host.cluster), []).append(single)
            hosts.add(single.host.name)
    if len(hosts) <= FEW_HOSTS:
        return []
    found = []
    for event in sorted({event for event, _ in tried}):
        for cluster, count in result.cluster_hosts.items():
            singles = sorted(tried.get((event, cluster), ()), key=lambda single: single.rank)
            harmless = [single for single in singles if single.harmless]
            harmful = [single for single in singles if not single.harmless]
            found.append(ClusterFailures(cluster, event, count, harmless, harmful))
    return found


def ungrouped(result: SurveyResult, groups: Sequence[ClusterFailures]) -> list[SingleFailure]:
    """Return the single failures that are not among the harmless ones of ``groups``."""
    grouped = {single.failure for group in groups for single in group.harmless}
    return [single for single in result.singles if single.failure not in grouped]


def harmless_hosts(group: ClusterFailures, basis: Basis) -> str:
    """Return ``any of 24 hosts, at most 20 VMs, back within 40s``; empty without such hosts."""
    if not group.harmless:
        return ""
    summary = f"{_share(group, group.harmless)}, {_returns(group.harmless)}"
    services = _services(group.harmless) if basis is Basis.FILE else ""
    overfilling = _hosts_of([single for single in group.harmless if single.overfilled])
    cases = format_count(overfilling, "case")
    memory = f"restarts overfill hosts in {cases}" if overfilling else ""
    return "; ".join(filter(None, (summary, services, memory)))


def harmful_hosts(group: ClusterFailures) -> str:
    """Return ``2 of 24 hosts, up to 19 VMs still down``; empty without such hosts."""
    if not group.harmful:
        return ""
    most = max(single.vms_down for single in group.harmful)
    down = f", up to {format_count(most, 'VM')} still down" if most else ""
    return f"{_share(group, group.harmful)}{down}"


def untried_hosts(group: ClusterFailures) -> str:
    """Return ``21 hosts not tried``; empty if all were."""
    return f"{format_count(group.untried, 'host')} not tested" if group.untried else ""


def _hosts_of(singles: Sequence[SingleFailure]) -> int:
    return sum(single.equal for single in singles)


def _share(group: ClusterFailures, singles: Sequence[SingleFailure]) -> str:
    if group.hosts == 1:
        return "its only host"
    count = _hosts_of(singles)
    return f"{'any' if count == group.hosts else format(count, ',')} of {group.hosts:,} hosts"


def _returns(singles: Sequence[SingleFailure]) -> str:
    """Return how many VMs one of ``singles`` hits at most, and when the last of them is back."""
    most = max(len(single.vms) for single in singles)
    if not most:
        return NONE_DOWN
    restarts = max(sum(fate.kind is FateKind.RESTARTED for fate in it.vms) for it in singles)
    restarted = f" affected and {restarts:,} restarted" if restarts < most else ""
    longest = format_longest(fate for single in singles for fate in single.vms)
    return f"at most {format_count(most, 'VM')}{restarted}, back within {longest}"


def _services(singles: Sequence[SingleFailure]) -> str:
    effects = [effect for single in singles for effect in single.effects]
    if not effects:
        return ""
    names = some_of(list(dict.fromkeys(effect.name for effect in effects)))
    return f"service {names} down for up to {span(max(effect.lost_s for effect in effects))}"
