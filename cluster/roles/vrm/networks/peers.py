"""Service that tells hosts where the VMs are with which their VMs exchange traffic."""

from __future__ import annotations

from collections.abc import Mapping, Sequence

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm, name_of
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.rpc import networks
from cluster.rpc.errors import unary
from cluster.rpc.v1 import network_pb2, traffic_pb2_grpc
from cluster.rpc.v1 import traffic_pb2 as pb


class PeersService(traffic_pb2_grpc.PeersServicer):
    """Answers hosts from the inventory."""

    def __init__(
        self,
        core: Core,
        switch: DistributedSwitch | None,
        partners: Mapping[str, Sequence[str]],
    ) -> None:
        """``partners`` are the VMs with which each VM exchanges traffic."""
        self._core = core
        self._switch = switch
        self._partners = partners

    @unary
    async def FindPeers(self, request: pb.FindPeersRequest) -> pb.FindPeersResponse:
        return pb.FindPeersResponse(peers=map(self.peer, request.names))

    def add_peers(self, vm: Vm, ports: network_pb2.VmPorts) -> None:
        """Add the locations of its traffic partners to the ports of a VM that is starting.

        It then finds them, and they learn where it is, even if the VRM dies right afterwards.
        """
        if vm.name in self._partners:
            peers = map(self.peer, self._partners[vm.name])
            state = pb.TrafficState(peers=[peer for peer in peers if peer.host])
            ports.traffic = state.SerializeToString()

    def peer(self, name: str) -> pb.Peer:
        """Return the location of the VM ``name``; number 0 if there is none."""
        vm = self._core.inventory.known_vm(name)
        if vm is None or self._switch is None:
            return pb.Peer(name=name)
        ports = [networks.port_to_message(port, vm.number) for port in self._switch.ports.of(vm)]
        return pb.Peer(
            name=name,
            vm_number=vm.number,
            host=name_of(vm.host),
            epoch=vm.epoch,
            ports=ports,
            works=vm.has_booted and not self._core.resume.is_resuming(vm),
        )
