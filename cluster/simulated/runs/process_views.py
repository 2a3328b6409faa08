"""Current views of all agents, with the instants since which they hold."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field

import numpy as np

from cluster.roles.agent.agent import Agent
from cluster.simulated.world.world import SimulatedWorld
from fusion.arrays import Ints
from fusion.fleet.view import FleetView
from fusion.hosts.chassis import chassis_of


def _no_vms() -> Ints:
    return np.zeros(0, dtype=np.int64)


@dataclass(slots=True, eq=False)
class ProcessView:
    """The hosts of one process, by their rows in the datacenter, and the view of their agent.

    ``view`` holds since ``since_s``, and is None while the process is dead.
    ``vm_cluster_row`` has the cluster of each VM of the view.
    """

    host: str  # any of its hosts
    rows: Ints
    cluster_row: Ints
    agent: Agent | None = None
    view: FleetView | None = None
    since_s: float = 0.0
    vm_cluster_row: Ints = field(default_factory=_no_vms)

    def show(self, view: FleetView | None, now_s: float) -> None:
        """Replace the view from now on."""
        before, self.view, self.since_s = self.view, view, now_s
        if view is None:
            self.vm_cluster_row = _no_vms()
        elif before is None or view.vms.host_row is not before.vms.host_row:
            self.vm_cluster_row = self.cluster_row[view.vms.host_row]


class ProcessViews:
    """Follows all agents of a world. ``published`` has the views that were not taken yet."""

    def __init__(self, world: SimulatedWorld, cluster_row: Ints) -> None:
        self._world = world
        self._fabric = world.fabric
        self._population = -1
        row_of = {host.name: row for row, host in enumerate(world.datacenter.all_hosts)}
        rows = [
            np.array([row_of[host.name] for host in chassis.hosts], dtype=np.int64)
            for chassis in chassis_of(world.datacenter)
        ]
        names = [host.name for host in world.datacenter.all_hosts]
        self.all = [ProcessView(names[int(of[0])], of, cluster_row[of]) for of in rows]
        self.published: dict[ProcessView, FleetView | None] = {}

    def add(self, host: str, row: int, cluster_row: int) -> None:
        """Follow a host with a process of its own, in place of a former one of its name."""
        process = next((each for each in self.all if each.host == host), None)
        rows, clusters = np.array([row]), np.array([cluster_row])
        if process is None:
            self.all.append(ProcessView(host, rows, clusters))
        else:
            process.rows, process.cluster_row = rows, clusters

    @property
    def any_changed(self) -> bool:
        """Return whether there are new views; called at the end of every instant."""
        return bool(self.published) or self._fabric.population != self._population

    def take(self) -> dict[ProcessView, FleetView | None]:
        """Return the last new view of each process, or ``None`` where the process ended."""
        if self._fabric.population != self._population:
            self._population = self._fabric.population
            for process in self.all:
                agent = self._world.agent(process.host)
                if agent is not process.agent:
                    process.agent = agent
                    self.published[process] = agent.view if agent is not None else None
                    if agent is not None:
                        agent.follow(self._follower(process, agent))
        taken, self.published = self.published, {}
        return taken

    def _follower(self, process: ProcessView, agent: Agent) -> Callable[[FleetView], None]:
        def published(view: FleetView) -> None:
            if process.agent is agent:
                self.published[process] = view

        return published
