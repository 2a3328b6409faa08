"""Alarms about arrays with a standby: one has none for now, or its standby has taken over."""

from __future__ import annotations

import asyncio
from collections.abc import Sequence

import grpc

from cluster.roles.vrm.agents.storage_alarms import ObjectAlarm
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.tasks.events import Severity
from cluster.rpc.v1 import replicas_pb2, replicas_pb2_grpc
from cluster.runtime.clock import rest_of_interval_s
from cluster.runtime.network import Network, Stubs
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.policy.active_standby import ACTIVE, PairRole
from fusion.spec import ArraySpec
from fusion.storage.pairs import PAIR_INTERVAL, PAIR_LEASE, takeover_delay_s

#: Heartbeat intervals from the failure of an active node to the takeover, without its delay.
_TAKEOVER = PAIR_LEASE + 2 * PAIR_INTERVAL


async def role_of(node: replicas_pb2_grpc.VrmNodeStub, limit_s: float) -> replicas_pb2.NodeRole:
    """Return the role of ``node``; an empty one without an answer."""
    try:
        role: replicas_pb2.NodeRole = await node.GetRole(
            replicas_pb2.GetRoleRequest(), timeout=limit_s
        )
    except grpc.aio.AioRpcError:
        return replicas_pb2.NodeRole()
    return role


class ArrayPairWatch:
    """Asks the nodes of ``arrays`` for their roles every ``interval_s``.

    An array counts as alone from the second such answer on: a planned switchover is no reason to
    act.
    """

    def __init__(
        self, core: Core, arrays: Sequence[ArraySpec], network: Network, interval_s: float
    ) -> None:
        self._core = core
        self._arrays = [array for array in arrays if array.standby]
        self._stubs = Stubs(network, replicas_pb2_grpc.VrmNodeStub)
        self._interval_s = interval_s
        self._alarm = ObjectAlarm(core, "array.alone")
        self._alone = set(self._alarm.raised)  # by their last answers

    async def run(self) -> None:
        clock = self._core.clock
        asked_s = clock.now()
        while True:
            await clock.sleep(rest_of_interval_s(clock, asked_s, self._interval_s))
            asked_s = clock.now()
            before = set(self._alone)
            await asyncio.gather(*map(self._check, self._arrays))
            self._alarm.update(
                before & self._alone, "array {} has no standby", "array {} has a standby"
            )

    async def _check(self, array: ArraySpec) -> None:
        """Follow the active node of ``array``; without one, the last answer stands."""
        limit_s = self._core.interval_s
        roles = await asyncio.gather(*(role_of(self._stubs[it], limit_s) for it in array.nodes))
        # A node that was cut off may still believe in an older term.
        term = max(role.term for role in roles)
        for role in roles:
            if role.role in ACTIVE and role.term == term:
                self._note_switchover(array, role.last_switchover)
                if role.role == PairRole.PAIRED:
                    self._alone.discard(array.name)
                else:
                    self._alone.add(array.name)

    def _note_switchover(self, spec: ArraySpec, last: replicas_pb2.Switchover) -> None:
        """Report switchovers once. Their numbers are stored, for the VRM may have been on the
        machine that was lost.
        """
        events, array, interval_s = self._core.events, spec.name, self._core.interval_s
        with self._core.store.transaction():
            if self._has_risen(f"takeovers of {array}", last.total - last.total_planned):
                text = (
                    f"array {array} failed over to {last.target} because its other node stopped "
                    "responding"
                )
                events.emit(Severity.WARNING, "array.takeover", text, about=array)
                delay_s = takeover_delay_s(spec.takeover_s, interval_s=interval_s)
                from_s = last.at_s - _TAKEOVER * interval_s - delay_s
                self._core.waits.add(
                    Wait("", WaitCause.ARRAY_TAKEOVER, array, from_s, last.at_s, last.at_s)
                )
            if self._has_risen(f"switchovers of {array}", last.total_planned):
                text = f"array {array} switched over to {last.target}"
                events.emit(Severity.INFO, "array.switchover", text, about=array)

    def _has_risen(self, key: str, count: int) -> bool:
        """Raise the stored counter ``key`` to ``count``; return whether it was lower."""
        store = self._core.store
        if count <= store.counter(key):
            return False
        store.set_counter(key, count)
        return True
