"""Faults of the service plane of a simulated world, for its real programs."""

from __future__ import annotations

import math

from cluster.programs.pace import WallPace
from cluster.programs.process import SupervisorProcess
from cluster.runtime.network import Plane
from cluster.simulated.network.wires import Wire
from cluster.simulated.world.world import SimulatedWorld
from fusion.chaos.splits.lanes import Lane


class WorldLanes:
    """Collects the changes of links, since one fault changes many."""

    def __init__(self, world: SimulatedWorld, supervisor: SupervisorProcess) -> None:
        self._world = world
        self._supervisor = supervisor
        self._changed_s: float | None = world.loop.now_s
        world.wires.changed.follow(self._note_change)
        world.wires.shaped.follow(self._note_change)

    def send(self, pace: WallPace) -> None:
        """Send the lanes, if any link has changed."""
        if self._changed_s is not None:
            links = self._world.wires.faulty(Plane.SERVICE)
            self._supervisor.set_lanes(map(self._lane, links), pace.wall_s_at(self._changed_s))
            self._changed_s = None

    def close(self) -> None:
        self._world.wires.changed.unfollow(self._note_change)
        self._world.wires.shaped.unfollow(self._note_change)

    def _note_change(self) -> None:
        self._changed_s = self._world.loop.now_s

    def _lane(self, link: Wire) -> Lane:
        quality, usual = link.quality, self._world.wires.usual
        return Lane(
            *link.key[:2],
            is_cut=link.cuts > 0,
            loss=quality.loss,
            duplication=quality.duplication,
            latency_s=max(0.0, quality.latency_s - usual.latency_s),
            jitter_s=max(0.0, quality.jitter_s - usual.jitter_s),
            bandwidth_bps=0.0 if math.isinf(quality.bandwidth_bps) else quality.bandwidth_bps,
            drops_large=quality.drops_large,
        )
