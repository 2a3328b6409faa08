"""Snapshots of VMs and of single volumes."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import grpc

from cluster.rpc.v1 import snapshots_pb2, volumes_pb2, vrm_pb2
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.telemetry.state_history.sections.pace import Pace, Slow, refused
from cluster.telemetry.state_history.sections.section import Channel, Patch, word

#: VMs whose snapshots are measured at once: arrays are asked for each VM.
_MOST_MEASURED = 20


class Snapshots:
    """The table ``snapshots``. Sizes follow, since arrays know them."""

    def __init__(self, channel: Channel) -> None:
        self._vms = VmSnapshotsStub(channel)
        self._volumes = VolumesStub(channel)
        self._pace = Pace(soonest=2, latest=30)
        self._rows: dict[str, dict[str, Any]] = {}
        self._unmeasured: list[str] = []  # VMs; an empty name stands for all single volumes
        self._sizes = Slow(self._measure)

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        if self._pace.is_time((states.generation, states.task_changes)):
            await self._list(states.now_s, patch)
        if self._unmeasured or self._sizes.waits:
            for key, size in (await self._sizes.answer() or {}).items():
                if key in self._rows:
                    self._put(key, {**self._rows[key], "size": size}, patch)

    async def _list(self, now_s: float, patch: Patch) -> None:
        of_vms = await self._vms.ListVmSnapshots(snapshots_pb2.ListVmSnapshotsRequest())
        query = volumes_pb2.ListVolumeSnapshotsQuery(without_sizes=True)
        of_volumes = await self._volumes.ListVolumeSnapshots(query)
        found = {str(each.number): _row(each, vm=each.vm) for each in of_vms.snapshots}
        for single in of_volumes.snapshots:
            found[_key(single)] = _row(single, volume=single.volume_name or single.volume)
        for key, row in found.items():
            self._put(key, {**row, "size": self._rows.get(key, {}).get("size")}, patch)
        for key in self._rows.keys() - found.keys():
            self._put(key, {**self._rows[key], "ended": round(now_s, 1)}, patch)
            del self._rows[key]
        self._unmeasured = list(dict.fromkeys(row["vm"] for row in found.values()))

    def _put(self, key: str, row: dict[str, Any], patch: Patch) -> None:
        if self._rows.get(key) != row:
            self._rows[key] = row
            patch.tables.setdefault("snapshots", {})[key] = row

    async def _measure(self) -> Mapping[str, int]:
        """Return the space of some snapshots, as far as arrays answer."""
        some = self._unmeasured[:_MOST_MEASURED]
        del self._unmeasured[:_MOST_MEASURED]
        found: dict[str, int] = {}
        for vm in some:
            try:
                found |= await self._sizes_of(vm)
            except grpc.aio.AioRpcError as error:
                if not refused(error):  # the VM was deleted meanwhile
                    raise
        return found

    async def _sizes_of(self, vm: str) -> dict[str, int]:
        if vm:
            request = snapshots_pb2.ListVmSnapshotsRequest(vm=vm)
            of_vm = (await self._vms.ListVmSnapshots(request)).snapshots
            return {
                str(each.number): each.stored_bytes
                for each in of_vm
                if each.HasField("stored_bytes")
            }
        query = volumes_pb2.ListVolumeSnapshotsQuery()
        of_volumes = (await self._volumes.ListVolumeSnapshots(query)).snapshots
        return {
            _key(each): each.stored_bytes for each in of_volumes if each.HasField("stored_bytes")
        }


def _key(snapshot: volumes_pb2.VolumeSnapshotEntry) -> str:
    return f"volume-{snapshot.number}"


def _row(
    snapshot: snapshots_pb2.VmSnapshot | volumes_pb2.VolumeSnapshotEntry,
    vm: str = "",
    volume: str = "",
) -> dict[str, Any]:
    return {
        "vm": vm,
        "volume": volume,
        "name": snapshot.name,
        "state": word(snapshots_pb2.SnapshotState, snapshot.state, "SNAPSHOT_STATE_"),
        "taken": round(snapshot.taken_s, 1),
        "memory": isinstance(snapshot, snapshots_pb2.VmSnapshot) and snapshot.memory,
        "ended": None,
    }
