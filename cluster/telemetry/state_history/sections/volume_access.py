"""Shared volumes with their holders, and load limits of volumes."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any

import grpc

from cluster.rpc.v1.shared_volumes_pb2 import GetReservationQuery
from cluster.rpc.v1.shared_volumes_pb2_grpc import ReservationsStub
from cluster.rpc.v1.volumes_pb2 import VolumeEntry
from cluster.telemetry.state_history.sections.pace import Slow
from cluster.telemetry.state_history.sections.section import Channel, Patch
from cluster.telemetry.state_history.sections.timeline import StateTimeline

#: Shared volumes whose reservations are read; each takes a request to its array.
_MOST_ASKED = 64


class VolumeAccess:
    """The tables ``shares`` and ``limits``, with a row for each state of such a volume.

    ``holders`` of a shared volume are ``None`` until its array has answered.
    """

    def __init__(self, channel: Channel) -> None:
        self._stub = ReservationsStub(channel)
        self._reservations = Slow(self._ask)
        self._shares, self._limits = StateTimeline("shares"), StateTimeline("limits")
        self._shared: dict[str, dict[str, Any]] = {}
        self._limited: Collection[str] = ()
        self._holders: dict[str, list[str]] = {}
        self._asked: list[str] = []

    @property
    def waits(self) -> bool:
        return self._reservations.waits

    def take(self, found: Collection[VolumeEntry], now_s: float, patch: Patch) -> None:
        """Take all volumes."""
        shared = {each.id: _named(each) for each in found if each.shared}
        for identity in sorted(self._shared.keys() - shared.keys()):
            self._shares.end(identity, now_s, patch)
            self._holders.pop(identity, None)
        self._shared = shared
        limited = {
            each.id: {**_named(each), "limits": limits}
            for each in found
            if each.HasField("qos") and (limits := _limits(each))
        }
        for identity in self._limited:
            if identity not in limited:
                self._limits.end(identity, now_s, patch)
        for identity, state in limited.items():
            self._limits.put(identity, state, now_s, patch)
        self._limited = list(limited)

    async def read(self, silent: Collection[str], now_s: float, patch: Patch) -> None:
        """Read the reservations, except on the datastores that are ``silent``."""
        if not self._shared and not self.waits:
            return
        asked = [name for name, state in self._shared.items() if state["store"] not in silent]
        self._asked = asked[:_MOST_ASKED]
        self._holders |= await self._reservations.answer() or {}
        for identity, state in self._shared.items():
            holders = self._holders.get(identity)
            self._shares.put(identity, {**state, "holders": holders}, now_s, patch)

    async def _ask(self) -> Mapping[str, list[str]]:
        holders = {}
        for identity in self._asked:
            try:
                entry = await self._stub.GetReservation(GetReservationQuery(volume=identity))
            except grpc.aio.AioRpcError:
                continue  # it is gone, or keeps the holders that it had
            registered = [each.vm for each in entry.members if each.holder]
            holders[identity] = [entry.holder] if entry.holder else registered
        return holders


def _named(entry: VolumeEntry) -> dict[str, Any]:
    vms = [entry.vm] if entry.vm else [member.vm for member in entry.members]
    return {"name": entry.name, "volume": entry.id, "store": entry.datastore, "vms": vms}


def _limits(entry: VolumeEntry) -> dict[str, float]:
    return {field.name: value for field, value in entry.qos.ListFields() if field.name != "weight"}
