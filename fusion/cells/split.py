"""The split of a datacenter into cells, and the cells that a fault can reach."""

from __future__ import annotations

from collections.abc import Iterable
from functools import cached_property

from fusion.cells.couplings import COUPLINGS, Layout
from fusion.cells.extraction import heartbeat_arrays
from fusion.cells.fields import joins_all_clusters
from fusion.chaos.experiment.selection import Parties
from fusion.chaos.faults.kinds import PartyRole
from fusion.spec import Datacenter

#: Names of the clusters of a cell, in the order of the datacenter file.
Cell = tuple[str, ...]

#: Least time for which clients are taken to fill datastores.
LEAST_LASTS_S = 86_400.0


def cells_of(datacenter: Datacenter, lasts_s: float = 0.0) -> tuple[Cell, ...]:
    """Return the cells of ``datacenter`` for runs of up to ``lasts_s``; one if nothing splits.

    Two effects cross cells only in some runs, so callers have to watch for them: a VM of the VRM
    fails, or guests swap so much that an array becomes busy.
    """
    names = tuple(cluster.name for cluster in datacenter.clusters)
    if len(names) < 2 or joins_all_clusters(datacenter):
        return (names,)
    layout = Layout(datacenter, max(lasts_s, LEAST_LASTS_S))
    # A datacenter needs a host, so a cluster without any can't be a cell of its own.
    without_hosts = set(names).difference(layout.cluster_of_host.values())
    coupled = [without_hosts | {datacenter.hosts[0].cluster}]
    coupled += [clusters for coupling in COUPLINGS for clusters in coupling(layout)]
    cell_of = {name: {name} for name in names}
    for clusters in coupled:
        joined = set[str]().union(*(cell_of[name] for name in clusters))
        cell_of.update(dict.fromkeys(joined, joined))
    return tuple(dict.fromkeys(tuple(it for it in names if it in cell_of[name]) for name in names))


def joined_by(datacenter: Datacenter, lasts_s: float = 0.0) -> str:
    """Return what keeps clusters of ``datacenter`` together, such as ``pools and busy arrays``."""
    if joins_all_clusters(datacenter):
        return "a second site, real programs, a custom policy or added hosts"
    layout = Layout(datacenter, max(lasts_s, LEAST_LASTS_S))
    joining = (it for it in COUPLINGS if any(len(clusters) > 1 for clusters in it(layout)))
    return " and ".join(COUPLINGS[it] for it in joining) or "clusters without hosts"


class FaultReach:
    """Finds which of the ``cells`` of a datacenter a fault can affect."""

    def __init__(self, datacenter: Datacenter, cells: Iterable[Cell]) -> None:
        self.cells = tuple(cells)
        self._datacenter = datacenter

    @cached_property
    def parties(self) -> Parties:
        return Parties.of(self._datacenter)

    @cached_property
    def _layout(self) -> Layout:
        return Layout(self._datacenter, 0.0)

    def cells_with(self, role: PartyRole, names: Iterable[str]) -> tuple[Cell, ...]:
        """Return the cells that depend on any of the parties ``names``, which have ``role``."""
        clusters = {cluster for name in names for cluster in self._clusters_with(role, name)}
        return tuple(cell for cell in self.cells if not clusters.isdisjoint(cell))

    def _clusters_with(self, role: PartyRole, name: str) -> set[str]:
        layout = self._layout
        match role:
            case PartyRole.HOST:
                return layout.clusters_of_hosts([name])
            case PartyRole.UPLINK:
                return layout.clusters_of_hosts([self.parties.host_of[name]])
            case PartyRole.VM:
                return layout.clusters_of_vms([name])
            case PartyRole.DATASTORE:
                return layout.clusters_of_datastore[name]
            case PartyRole.ARRAY:
                return self._clusters_with_array(name)
            case PartyRole.ARRAY_NODE:
                array = next(it.name for it in self._datacenter.arrays if name in it.nodes)
                return self._clusters_with_array(array)
        return layout.all_clusters

    def _clusters_with_array(self, array: str) -> set[str]:
        """Return the users of ``array``. All need the only array that gets storage heartbeats."""
        is_only_one = heartbeat_arrays(self._datacenter) == [array]
        return self._layout.all_clusters if is_only_one else self._layout.clusters_of_array[array]
