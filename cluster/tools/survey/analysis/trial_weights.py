"""Relative cost of the trials of single failures, for an estimate of the time that is left."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable

from cluster.tools.survey.analysis.equality import carrier_of
from cluster.tools.survey.analysis.failures import Failure
from cluster.tools.survey.analysis.outlook import Outlook, Room


def trial_weights(failures: Iterable[Failure], outlook: Outlook, room: Room) -> list[int]:
    """Return for each failure the number of hosts and running VMs in the clusters that it hits.

    A part that belongs to no cluster, such as the VRM or a switch, counts as hitting all.
    """
    cluster_of_host = {host.name: host.cluster for host in outlook.datacenter.hosts}
    sizes = Counter(cluster_of_host[host] for host in (*cluster_of_host, *room.placement.values()))

    def weight(failure: Failure) -> int:
        part = carrier_of(failure.part)
        vms = [part.name] if part.role == "VM" else outlook.vms_on(part, room)
        clusters = {outlook.specs[vm].cluster for vm in vms}
        clusters.update(cluster_of_host[host] for host in outlook.hosts_in(part))
        return sum(sizes[cluster] for cluster in clusters) or sizes.total()

    return [weight(each) for each in failures]
