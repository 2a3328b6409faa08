"""Snapshots of VMs."""

from __future__ import annotations

from collections.abc import Mapping

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import snapshots_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub


async def list_snapshots(connection: Connection, vm: str) -> list[Row]:
    """Return the snapshots of a VM, the oldest first."""
    stub = VmSnapshotsStub(connection.channel)
    reply = await connection.call(stub.ListVmSnapshots, pb.ListVmSnapshotsRequest(vm=vm))
    name_of = {snapshot.number: snapshot.name for snapshot in reply.snapshots}
    return [_row(snapshot, name_of) for snapshot in reply.snapshots]


async def create_snapshot(
    connection: Connection, vm: str, name: str, *, memory: bool = False, consistent: bool = False
) -> vrm.Task:
    """Take a snapshot of a running or stopped VM."""
    order = pb.SnapshotOrder(
        request_id=connection.request_id(),
        vm=vm,
        name=name,
        memory=values.switch(memory, "--memory"),
        consistent=values.switch(consistent, "--consistent"),
    )
    return await connection.call(VmSnapshotsStub(connection.channel).CreateSnapshot, order)


async def restore_snapshot(
    connection: Connection, vm: str, name: str, *, without_memory: bool = False
) -> vrm.Task:
    """Return a VM to a snapshot."""
    order = pb.SnapshotOrder(
        request_id=connection.request_id(),
        vm=vm,
        name=name,
        without_memory=values.switch(without_memory, "--without-memory"),
    )
    return await connection.call(VmSnapshotsStub(connection.channel).RestoreSnapshot, order)


async def delete_snapshot(connection: Connection, vm: str, name: str) -> vrm.Task:
    """Delete a snapshot; the VM and its other snapshots stay as they are."""
    order = pb.SnapshotOrder(request_id=connection.request_id(), vm=vm, name=name)
    return await connection.call(VmSnapshotsStub(connection.channel).DeleteSnapshot, order)


def _row(snapshot: pb.VmSnapshot, name_of: Mapping[int, str]) -> Row:
    """Return a snapshot as ``--json`` prints it; a size that is not known is null."""
    return {
        "name": snapshot.name,
        "state": pb.SnapshotState.Name(snapshot.state).removeprefix("SNAPSHOT_STATE_").lower(),
        "taken_s": snapshot.taken_s,
        "stored_bytes": snapshot.stored_bytes if snapshot.HasField("stored_bytes") else None,
        "parent": name_of.get(snapshot.parent),
        "memory": snapshot.memory,
        "consistent": snapshot.consistent,
        "current": snapshot.current,
    }
