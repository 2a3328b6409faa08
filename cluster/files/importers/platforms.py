"""Consequences of the platform for an inventory: its quorum, and the line on its timers."""

from __future__ import annotations

from collections.abc import Iterator

from cluster.files.importers.inventory import Cluster, ImportedInventory
from fusion.availability.timers import default_timers
from fusion.policy.availability.quorum import least_hosts
from fusion.settings.platforms import default_of
from fusion.spec import Quorum


def fit_quorums(inventory: ImportedInventory) -> None:
    """Switch the quorum off in clusters that could not launch with one.

    This happens on every platform, since other commands can replace the platform of the file.
    """
    for cluster, (on, hosts) in _votes(inventory).items():
        if on >= least_hosts(Quorum(), hosts):
            continue
        cluster.has_majority = False
        cluster.remarks.append("no majority of its hosts was online in the export")
        if default_of(inventory.platform, "clusters.quorum"):
            inventory.assume(
                "clusters",
                f"cluster {cluster.name} runs without a quorum (quorum: false), because only {on} "
                f"of its {hosts} hosts are online; the real cluster won't restart anything "
                "without a majority",
            )


def quorums(inventory: ImportedInventory) -> Iterator[tuple[str, Quorum, int, int]]:
    """Yield the name, the quorum, all hosts and those that are on of each cluster that has one."""
    for cluster, (on, hosts) in _votes(inventory).items():
        if cluster.has_majority and default_of(inventory.platform, "clusters.quorum"):
            yield cluster.name, Quorum(), hosts, on


def timers(inventory: ImportedInventory) -> str:
    """Return the line on timers that answers on the written file will have."""
    differs = {
        "clusters.quorum": not all(cluster.has_majority for cluster in inventory.clusters),
        "vms.on_guest_fault": any(vm.on_guest_fault == "restart" for vm in inventory.vms),
        "vrm.needed_for_ha": inventory.has_host_autonomy,
    }
    changed = [key for key in differs if differs[key] and default_of(inventory.platform, key)]
    return default_timers(inventory.platform, changed)


def _votes(inventory: ImportedInventory) -> dict[Cluster, tuple[int, int]]:
    """Return for each cluster how many hosts are on, and how many it has."""
    votes: dict[Cluster, tuple[int, int]] = {}
    for host in inventory.hosts:
        on, hosts = votes.get(host.cluster, (0, 0))
        votes[host.cluster] = on + host.start, hosts + 1
    return votes
