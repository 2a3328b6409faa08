"""Volumes as the hosts of a process have them, for the audit of the VRM."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace

from cluster.roles.agent.host.host_group import HostGroup, PoweredOff
from cluster.roles.agent.host.requests import Requests, once
from cluster.roles.agent.vms.starter import parse_vm_number
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.agent.vms.vm_copy import VmCopy
from cluster.roles.agent.vms.volume_plugging import VolumePlugger
from cluster.rpc.convert import volume_to_message
from cluster.rpc.enumerations import VM_STATES
from cluster.rpc.errors import unary
from cluster.rpc.v1 import agent_pb2, registry_pb2
from cluster.rpc.v1 import volume_audit_pb2 as pb
from cluster.rpc.v1.volume_audit_pb2_grpc import HostVolumesServicer
from cluster.runtime.log import Logger
from fusion.errors import Refused
from fusion.settings.disk_loads import NO_QOS
from fusion.spec import VolumeSpec
from fusion.storage.volume_audit import digest

log = Logger(__name__)


class HostVolumes(HostVolumesServicer):
    """Digests for heartbeats, lists for the VRM, and its corrections."""

    def __init__(
        self, host_group: HostGroup, copies: VmCopies, plugger: VolumePlugger, requests: Requests
    ) -> None:
        self._host_group = host_group
        self._copies = copies
        self._plugger = plugger
        self.requests = requests
        self._version: object = None  # of the copies that have ``_digests``
        self._digests: dict[str, int] = {}  # by host, unless it is 0

    def add_to_report(self, request: registry_pb2.ReportRequest) -> None:
        """Bring the digests in a report up to date; that takes time only after a change."""
        version = self._copies.version()
        if version is not self._version:
            self._version, digests = version, self._compute_digests()
            if digests != self._digests:
                self._digests, request.since = digests, request.sequence
                del request.volume_digest[:]
        if self._digests and not request.volume_digest:
            request.volume_digest.extend([self._digests.get(host, 0) for host in request.host])

    def _compute_digests(self) -> dict[str, int]:
        by_host = defaultdict[str, list[tuple[int, tuple[VolumeSpec, ...]]]](list)
        for copy in self._copies.active():
            if copy.volumes:
                by_host[copy.host].append((copy.vm, copy.volumes))
        return {host: digest(vms) for host, vms in by_host.items()}

    @unary
    async def ListHostVolumes(self, request: pb.ListHostVolumesRequest) -> pb.ListHostVolumesReply:
        if not self._host_group.incarnation(request.host):
            raise PoweredOff(request.host)
        reply = pb.ListHostVolumesReply()
        for copy in self._on(request.host):
            reply.copies.add(
                vm_number=copy.vm,
                epoch=copy.epoch,
                revision=self._plugger.revision(copy.vm),
                volumes=map(volume_to_message, copy.volumes),
            )
        return reply

    @once("restore-volumes")
    async def RestoreVolumes(self, request: pb.RestoreVolumesRequest) -> agent_pb2.VmReply:
        if request.revision != self._plugger.revision(parse_vm_number(request.vm)):
            raise Refused(f"the volumes of VM {request.vm} have changed since they were listed")
        wanted = agent_pb2.SetVolumesRequest(
            command=request.command, vm=request.vm, epoch=request.epoch, volumes=request.volumes
        )
        return agent_pb2.VmReply(state=VM_STATES[await self._plugger.set_volumes(wanted)])

    # The fault

    def forget_limits(self, host: str) -> None:
        """Drop the limits and weights of all volumes on ``host``, without a word to the VRM."""
        for copy in self._limited(host):
            self._plugger.apply(copy, tuple(replace(each, qos=NO_QOS) for each in copy.volumes))
        log.warning("volume limits were lost", host=host)

    def has_limits(self, host: str) -> bool:
        return bool(self._limited(host))

    def _limited(self, host: str) -> list[VmCopy]:
        return [one for one in self._on(host) if any(each.qos != NO_QOS for each in one.volumes)]

    def _on(self, host: str) -> list[VmCopy]:
        return [copy for copy in self._copies.active() if copy.host == host]
