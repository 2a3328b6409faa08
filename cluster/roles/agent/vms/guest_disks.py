"""Writes without data, for which the syncs of real programs wait."""

from __future__ import annotations

from collections.abc import Callable
from contextvars import copy_context

import grpc

from cluster.roles.agent.host.core import AgentCore
from cluster.roles.agent.vms.ledgers.writer import DOUBLINGS, RETRY_GAP, WRITE_CHECK_S
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.rpc.errors import TOO_LATE
from cluster.rpc.v1.storage_pb2 import WriteRequest
from fusion.storage.entry_limits import cost_s

#: Size with which a sync counts towards the limits of its volume.
_SYNC_BYTES = 4096


class GuestDisks:
    """Writes to the first volume of a VM, with the time limits and repetitions of its ledger."""

    def __init__(self, core: AgentCore, copies: VmCopies) -> None:
        self._core = core
        self._copies = copies
        self._free_s: dict[int, float] = {}  # until which syncs use up the limits, by VM
        self._context = copy_context()  # so that a write hangs and dies with a simulated host

    def write(self, host: str, vm: int, done: Callable[[float | None], None]) -> None:
        """Call ``done`` with the duration of a write, or with None once the VM has left."""

        async def work() -> None:
            done(await self._write(host, vm))

        self._context.run(self._core.background.start, "a program's sync", work(), host=host)

    async def _write(self, host: str, vm: int) -> float | None:
        clock, limit_s = self._core.clock, self._core.surroundings.renewal_s
        began_s, late = clock.now(), 0
        while (copy := self._copies.get(host, vm)) is not None:
            if not copy.volumes:
                return 0.0
            if not copy.answers(clock.now()):
                await clock.sleep(WRITE_CHECK_S)
                continue
            volume = copy.volumes[0]
            request = WriteRequest(
                vm_number=vm, index=volume.index, epoch=copy.epoch, attachment=volume.attachment
            )
            try:
                await self._core.arrays[volume.array].Write(request, timeout=limit_s * (1 << late))
            except grpc.aio.AioRpcError as failure:
                late = min(late + (failure.code() in TOO_LATE), DOUBLINGS)
                await clock.sleep(RETRY_GAP * limit_s)
            else:
                if share_s := cost_s(volume.qos, _SYNC_BYTES):
                    self._free_s[vm] = max(self._free_s.get(vm, 0.0), began_s) + share_s
                    await clock.sleep(max(0.0, self._free_s[vm] - clock.now()))
                return clock.now() - began_s
        return None
