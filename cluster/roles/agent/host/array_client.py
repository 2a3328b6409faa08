"""Connections of hosts to the storage arrays."""

from __future__ import annotations

from cluster.rpc.large_messages import drops_large
from cluster.rpc.v1.storage_pb2_grpc import StorageArrayStub
from cluster.runtime.network import Network, Plane, Stubs


class ArrayStubs(Stubs[StorageArrayStub]):
    """Stubs of arrays by name, on the storage plane."""

    def __init__(self, network: Network) -> None:
        super().__init__(network, StorageArrayStub, Plane.STORAGE)

    def drops_large(self, array: str) -> bool:
        """Return whether an MTU mismatch stalls all I/O to ``array``."""
        return drops_large(self.channel(array))
