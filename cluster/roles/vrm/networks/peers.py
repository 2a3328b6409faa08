"""Service that tells hosts where the VMs are with which their VMs exchange traffic."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm, name_of
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.rpc import networks
from cluster.rpc.errors import unary
from cluster.rpc.v1 import network_pb2, traffic_pb2_grpc
from cluster.rpc.v1 import traffic_pb2 as pb

#: Returns the ports of a VM for its host.
PortsOf = Callable[[Vm], network_pb2.VmPorts | None]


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

    def with_peers(self, ports_of: PortsOf) -> PortsOf:
        """Return ``ports_of`` with the locations of its partners for each VM that starts.

        So it finds them, and they learn where it is, even if the VRM dies right afterwards.
        """

        def ports(vm: Vm) -> network_pb2.VmPorts | None:
            message = ports_of(vm)
            if message is not None and vm.name in self._partners:
                peers = map(self.peer, self._partners[vm.name])
                state = pb.TrafficState(peers=[peer for peer in peers if peer.host])
                message.traffic = state.SerializeToString()
            return message

        return ports if self._partners else ports_of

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
