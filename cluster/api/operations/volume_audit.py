"""The volumes that the VRM has stored, against those of arrays and hosts."""

from __future__ import annotations

from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import volume_audit_pb2 as pb
from cluster.rpc.v1.volume_audit_pb2_grpc import VolumeAuditStub

#: Keys of a difference.
DIFFERENCE = ("party", "vm", "volume", "aspect", "stored", "found")


async def audit_volumes(connection: Connection) -> Row:
    """Compare attachments, sizes, limits and swap files at the VRM, arrays and hosts."""
    stub = VolumeAuditStub(connection.channel)
    return audit_row(await connection.call(stub.AuditVolumes, pb.AuditVolumesQuery()))


def audit_row(answer: pb.AuditVolumesAnswer) -> Row:
    return {
        "agrees": not (answer.differences or answer.silent),
        "volumes": answer.volumes,
        "hosts": answer.hosts,
        "arrays": answer.arrays,
        "differences": [
            {name: getattr(each, name) or None for name in DIFFERENCE}
            for each in answer.differences
        ],
        "silent": [{"party": each.party, "reason": each.reason} for each in answer.silent],
        "changing": list(answer.changing),
    }
