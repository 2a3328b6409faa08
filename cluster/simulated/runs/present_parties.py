"""Nodes and the second site of a simulated world, for readers that must leave no trace in a run."""

from __future__ import annotations

from cluster.rpc.v1 import replicas_pb2
from cluster.simulated.runs.present_vrm import PresentVrm
from cluster.simulated.world.world import SimulatedWorld
from fusion.availability.guest_record.record import GuestRecord


class PresentParties:
    """``PartySource`` of a simulated world. Parties that died or hang give no answer."""

    def __init__(self) -> None:
        self._world: SimulatedWorld | None = None
        self._second = PresentVrm()

    def follow(self, world: SimulatedWorld) -> None:
        self._world = world

    async def role(self, node: str) -> replicas_pb2.NodeRole | None:
        assert self._world is not None
        for pair in (self._world.vrm_pair, *self._world.storage.pairs.values()):
            if pair is not None and node in pair.nodes and pair.is_up(node):
                return None if pair.processes[node].party.frozen else pair.nodes[node].describe()
        return None

    async def guest_record(self) -> GuestRecord:
        assert self._world is not None
        return self._world.guests.record

    def site(self, name: str) -> PresentVrm | None:
        second = self._world.second_site if self._world is not None else None
        if second is None or second.vrm_process is None or second.vrm_process.party.frozen:
            return None
        self._second.follow(second)
        return self._second
