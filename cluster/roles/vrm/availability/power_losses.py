"""Instants at which hosts lost their power, from the record of their power control."""

from __future__ import annotations

import grpc

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Host
from cluster.roles.vrm.tasks.joint_calls import JointCalls
from cluster.runtime.power import Power
from fusion.errors import FusionError

#: An incarnation of a host.
type _Life = tuple[Host, int]


class LossInstants:
    """Asks power control when lost hosts lost their power, once for all VMs of a host.

    An answer that takes longer than ``limit_s`` counts as none, so that failovers do not wait.
    """

    def __init__(self, core: Core, *, power: Power, limit_s: float) -> None:
        self._power = power
        self._clock = core.clock
        self._limit_s = limit_s
        self._calls = JointCalls[_Life, None, float | None](
            lambda life, _: self._read(*life), at_most=0, spawn=core.spawn
        )

    async def of(self, host: Host, incarnation: int) -> float | None:
        """Return the instant at which the host lost its power, ``None`` if it is not on record."""
        return await self._calls.ask((host, incarnation), ()) if incarnation else None

    async def _read(self, host: Host, incarnation: int) -> float | None:
        try:
            async with self._clock.timeout(self._limit_s):
                ago_s = await self._power.lost_ago_s(host.name, incarnation)
        except TimeoutError, FusionError, grpc.aio.AioRpcError:
            return None
        return None if ago_s is None else self._clock.now() - ago_s
