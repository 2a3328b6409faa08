"""GPUs of hosts, and what each VM gets of them."""

from __future__ import annotations

from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.rpc.v1 import devices_pb2 as pb
from cluster.rpc.v1.devices_pb2_grpc import DevicesStub


async def list_gpus(connection: Connection, host: str = "") -> list[Row]:
    """Return a row for ``host``, or for all hosts, as far as they have GPUs."""
    stub = DevicesStub(connection.channel)
    answer = await connection.call(stub.ListGpus, pb.ListGpusQuery(host=host))
    return [_row(each) for each in answer.hosts]


def _row(host: pb.GpusOfHost) -> Row:
    gpus = host.gpus
    return {
        "host": host.host,
        "model": gpus.model or None,
        "passthrough": gpus.passthrough,
        "shared": gpus.shared,
        "users": [
            {
                "vm": user.vm,
                "shared": user.shared,
                "wanted_percent": user.wanted_percent if user.shared else None,
                "used_percent": user.used_percent if user.shared else None,
            }
            for user in host.users
        ],
    }
