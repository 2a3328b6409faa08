"""Channel to the VRM of a simulated world, for readers that must leave no trace in a run."""

from __future__ import annotations

from typing import cast

import grpc

from cluster.roles.vrm.api.inspection import VrmInspection
from cluster.roles.vrm.guest_clusters.service import GuestClustersService
from cluster.rpc.v1.guest_clusters_pb2 import ListGuestClustersRequest
from cluster.simulated.network.direct import DirectChannel
from cluster.simulated.network.serving import Handlers
from cluster.simulated.runs.array_answers import ArrayAnswers
from cluster.simulated.world.world import SimulatedWorld


class PresentVrm(DirectChannel):
    """Channel to the VRM as it is now. One that died has no handlers, unless ``reads_dead_vrm``."""

    def __init__(self, *, reads_dead_vrm: bool = False) -> None:
        super().__init__(Handlers(), {})
        self._reads_dead_vrm = reads_dead_vrm
        self._facts: VrmInspection | None = None

    def follow(self, world: SimulatedWorld) -> None:
        alive = world.vrm_process is not None and world.vrm_process.alive
        facts = world.vrm_facts if alive or self._reads_dead_vrm else None
        if facts is not self._facts:
            self._facts, handlers = facts, Handlers()
            if facts is not None:
                facts.register(cast(grpc.aio.Server, handlers))
            self._methods = handlers.methods
            self._replaced = {
                **ArrayAnswers(world, handlers).methods,
                "/fusion.v1.GuestClusters/ListGuestClusters": self._guest_clusters,
            }

    def _guest_clusters(self, request: ListGuestClustersRequest) -> object:
        assert self._facts is not None
        return self._facts.part(GuestClustersService).last_seen(request.only)
