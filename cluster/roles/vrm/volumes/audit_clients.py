"""Clients for the audit of volumes: requests to hosts and to arrays."""

from __future__ import annotations

from collections.abc import Sequence
from typing import NamedTuple

import grpc

from cluster.roles.vrm.agents.array_client import ArrayCalls
from cluster.roles.vrm.agents.client import AgentClient, AgentUnavailable
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.rpc.convert import volume_from_message, volume_to_message
from cluster.rpc.errors import describe_failure
from cluster.rpc.swap_files import files_from_message
from cluster.rpc.v1 import volume_audit_pb2 as pb
from cluster.rpc.v1.volume_audit_pb2_grpc import ArrayAuditStub, HostVolumesStub
from cluster.runtime.network import Network, Stubs
from fusion.base.volume_id import VolumeId
from fusion.spec import VolumeSpec
from fusion.storage.swap_files import SwapFile
from fusion.storage.volume_audit import Placed

#: Longest time limit of a question: the operator's call has to outlast it.
LONGEST_WAIT_S = 5.0


class HostCopy(NamedTuple):
    """Copy of a VM as its host lists it."""

    epoch: int
    revision: int
    volumes: tuple[VolumeSpec, ...]


class ArrayContent(NamedTuple):
    """Volumes of an array, and its swap files by VM number."""

    volumes: Sequence[Placed]
    swap_files: dict[int, SwapFile]


class AuditHosts(AgentClient):
    """Requests to hosts about the volumes that they have.

    Each is sent once: the audit comes back to a host anyway, and must not count it as lost.
    """

    numbering = "audit-"

    def __post_init__(self) -> None:
        super().__post_init__()
        self._attempt_s = min(self._attempt_s, LONGEST_WAIT_S)
        self._volumes = Stubs(self.network, HostVolumesStub)

    async def copies(self, host: Host) -> dict[int, HostCopy]:
        """Return the copies on ``host`` by VM number. Raises ``AgentUnavailable``."""
        request = pb.ListHostVolumesRequest(host=host.name)
        try:
            reply = await self._volumes[host.name].ListHostVolumes(request, timeout=self._attempt_s)
        except grpc.aio.AioRpcError as failure:
            raise AgentUnavailable(describe_failure(failure, "it")) from failure
        return {
            each.vm_number: HostCopy(
                each.epoch, each.revision, tuple(map(volume_from_message, each.volumes))
            )
            for each in reply.copies
        }

    async def restore(self, host: Host, vm: Vm, listed: HostCopy) -> bool:
        """Give a copy the stored volumes, unless it changed since it was ``listed``.

        Returns whether the host has confirmed that.
        """
        request = pb.RestoreVolumesRequest(
            command=self._command(host),
            vm=vm.id,
            epoch=listed.epoch,
            revision=listed.revision,
            volumes=map(volume_to_message, vm.spec.volumes),
        )
        try:
            await self._volumes[host.name].RestoreVolumes(request, timeout=self._attempt_s)
        except grpc.aio.AioRpcError:
            return False
        return True


class AuditArrays(ArrayCalls[ArrayAuditStub]):
    """Requests to arrays about all that they have."""

    def __init__(self, network: Network, limit_s: float) -> None:
        super().__init__(network, ArrayAuditStub, min(limit_s, LONGEST_WAIT_S))

    async def content(self, array: str) -> ArrayContent:
        request = pb.DescribeVolumesRequest()
        reply = await self._call(array, lambda stub: stub.DescribeVolumes, request)
        ids = map(VolumeId, reply.id_number, reply.id_index)
        places = reply.vm_number, reply.index, reply.attachment
        volumes = list(map(Placed, ids, *places, reply.size_bytes, reply.datastore))
        return ArrayContent(volumes, files_from_message(reply.swap_files))
