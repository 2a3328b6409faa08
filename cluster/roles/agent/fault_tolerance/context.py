"""Parts and checks that both sides of a pair share."""

from __future__ import annotations

import asyncio
from dataclasses import dataclass, field

import grpc

from cluster.roles.agent.migration.context import MigrationContext
from cluster.rpc.v1 import agent_pb2 as pb
from cluster.rpc.v1 import storage_pb2
from fusion.availability.fault_tolerance.primary import Phase
from fusion.errors import FusionError
from fusion.spec import VmSpec

#: Time to resume a standby, whose devices are ready; nominal.
ACTIVATION_S = 0.02

PHASES = {phase: pb.PairPhase.Value(f"PAIR_PHASE_{phase.name}") for phase in Phase}


@dataclass(slots=True, eq=False)
class PairState:
    """Phase of a pair at one of its hosts, for the VRM; its changes can be awaited."""

    phase: Phase = Phase.COPYING
    epoch: int = 0
    reason: str = ""
    _changed: asyncio.Event = field(default_factory=asyncio.Event)

    def change(self, phase: Phase, epoch: int, reason: str = "") -> None:
        """Publish a new phase; ``reason`` is that of the end."""
        self.phase, self.epoch, self.reason = phase, epoch, reason
        self._changed.set()
        self._changed = asyncio.Event()

    async def next_change(self) -> None:
        await self._changed.wait()

    async def wait_until_ended(self) -> None:
        while not self.phase.ended:
            await self._changed.wait()


async def reaches_arrays(context: MigrationContext, vm: int, spec: VmSpec) -> bool:
    """Return whether all arrays of a VM answer this process: without one the VM could not run."""
    request = storage_pb2.ReadEpochsRequest(vm_number=[vm])

    async def answers(array: str) -> bool:
        try:
            await context.arrays[array].ReadEpochs(request, timeout=context.surroundings.renewal_s)
        except grpc.aio.AioRpcError:
            return False
        return True

    return all(await asyncio.gather(*map(answers, spec.arrays)))


class PairEnded(FusionError):
    """The pair ends through no fault of its standby.

    As after any other error, the VM stays here if its home array agrees.
    """
