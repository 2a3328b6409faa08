"""Services of the distributed switch, for operators and for hosts."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass

from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.networks import tracing
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.roles.vrm.networks.firewalls import Firewalls, Rules
from cluster.roles.vrm.networks.overview import Overview
from cluster.roles.vrm.networks.port_watch import Uplinks
from cluster.roles.vrm.networks.refusals import configured
from cluster.roles.vrm.networks.requests import port_changes, whole
from cluster.roles.vrm.networks.shown_ports import ShownPorts
from cluster.roles.vrm.networks.topology import Topology
from cluster.rpc import network_objects as objects
from cluster.rpc import networks
from cluster.rpc.errors import unary
from cluster.rpc.v1 import network_pb2 as pb
from cluster.rpc.v1 import network_pb2_grpc
from fusion.networks.switching.ports import Port
from fusion.networks.switching.tagging import Tagging, tagging_of, vlan_problem


@dataclass(frozen=True, slots=True)
class Parts:
    """Parts of the distributed switch that operators use."""

    switch: DistributedSwitch
    topology: Topology
    firewalls: Firewalls
    overview: Overview
    shown_ports: ShownPorts


class NetworksService(network_pb2_grpc.NetworksServicer):
    """Answers operators. All methods are refused in datacenters without a distributed switch."""

    def __init__(self, parts: Parts | None) -> None:
        self._optional = parts

    @property
    def _parts(self) -> Parts:
        return configured(self._optional)

    @property
    def _switch(self) -> DistributedSwitch:
        return self._parts.switch

    @unary
    async def GetNetwork(self, request: pb.GetNetworkRequest) -> pb.GetNetworkResponse:
        return self._parts.overview.read(request.parts, request.only)

    # Ports

    @unary
    async def ListPorts(self, request: pb.ListPortsRequest) -> pb.ListPortsResponse:
        ports = self._switch.ports
        if request.vms:
            return pb.ListPortsResponse(ports=self._parts.shown_ports.messages(request.vms))
        found = ports.named(request.name) if request.name else ports.all()
        if only := set(request.only):
            found = [(vm, port) for vm, port in found if port.name in only]
        return pb.ListPortsResponse(ports=self._statuses(found))

    @unary
    async def SetPort(self, request: pb.SetPortRequest) -> pb.PortStatus:
        return self._statuses([self._switch.set_port(request.name, port_changes(request))])[0]

    @unary
    async def TracePacket(self, request: pb.TracePacketRequest) -> pb.TracePacketResponse:
        # Reports lag behind the faults, which a caller that has read power control knows too.
        failed = [] if request.HasField("power") else self._parts.overview.failed_uplinks()
        return tracing.trace(request, self._parts.overview.core, self._switch, failed)

    def _statuses(self, ports: Iterable[tuple[Vm, Port]]) -> list[pb.PortStatus]:
        failed = frozenset(self._parts.overview.failed_uplinks())
        return [self._status(vm, port, failed) for vm, port in ports]

    def _status(self, vm: Vm, port: Port, failed: Uplinks) -> pb.PortStatus:
        config = self._switch.configuration.config
        usual = tagging_of(config.port_groups[port.group], config)
        return pb.PortStatus(
            port=networks.port_to_message(port, vm.number),
            vm=vm.name,
            host=port.host,
            vlans=str(usual if port.vlan is None else Tagging(port.vlan)),
            switch=config.port_groups[port.group].switch,
            state=self._switch.watch.state(vm, port, failed),
            out_of_sync=self._switch.sync.is_out_of_sync(vm.host),
        )

    # Groups of ports

    @unary
    async def PutPortGroup(self, request: pb.PutPortGroupRequest) -> pb.PortGroup:
        groups = self._switch.configuration.config.port_groups
        message = whole(request, request.port_group, groups, networks.port_group_to_message)
        group = networks.port_group_from_message(message)
        group = self._switch.put_port_group(group, replace=request.replace)
        return self._parts.overview.port_group(group)

    @unary
    async def RemovePortGroup(self, request: pb.RemovePortGroupRequest) -> pb.PortGroup:
        return networks.port_group_to_message(self._switch.remove_port_group(request.name))

    @unary
    async def PutSecurityGroup(self, request: pb.PutSecurityGroupRequest) -> pb.SecurityGroup:
        group = networks.security_group_from_message(request.security_group)
        group = self._switch.put_security_group(group, replace=request.replace)
        return networks.security_group_to_message(group)

    @unary
    async def RemoveSecurityGroup(self, request: pb.RemoveSecurityGroupRequest) -> pb.SecurityGroup:
        return networks.security_group_to_message(self._switch.remove_security_group(request.name))

    # Subnets and switches

    @unary
    async def PutSubnet(self, request: pb.PutSubnetRequest) -> pb.Subnet:
        subnets = self._switch.configuration.config.subnets
        message = whole(request, request.subnet, subnets, objects.subnet_to_message)
        subnet = objects.subnet_from_message(message)
        subnet = self._parts.topology.put_subnet(subnet, replace=request.replace)
        message, config = objects.subnet_to_message(subnet), self._switch.configuration.config
        groups = (group for group in config.port_groups.values() if group.subnet == subnet.name)
        message.problem = next(filter(None, (vlan_problem(it, config) for it in groups)), "")
        return message

    @unary
    async def RemoveSubnet(self, request: pb.RemoveSubnetRequest) -> pb.Subnet:
        return objects.subnet_to_message(self._parts.topology.remove_subnet(request.name))

    @unary
    async def PutSwitch(self, request: pb.PutSwitchRequest) -> pb.DistributedSwitch:
        switches = self._switch.configuration.config.switches
        message = whole(request, request.switch, switches, objects.switch_to_message)
        switch = objects.switch_from_message(message)
        return objects.switch_to_message(
            self._parts.topology.put_switch(switch, replace=request.replace)
        )

    @unary
    async def RemoveSwitch(self, request: pb.RemoveSwitchRequest) -> pb.DistributedSwitch:
        return objects.switch_to_message(self._parts.topology.remove_switch(request.name))

    # Mirrors and firewalls

    @unary
    async def AddMirror(self, request: pb.AddMirrorRequest) -> pb.Mirror:
        mirror = objects.mirror_from_message(request.mirror)
        return objects.mirror_to_message(self._switch.mirrors.add(mirror))

    @unary
    async def RemoveMirror(self, request: pb.RemoveMirrorRequest) -> pb.Mirror:
        return objects.mirror_to_message(self._switch.mirrors.remove(request.name))

    @unary
    async def AddFirewallRule(self, request: pb.AddFirewallRuleRequest) -> pb.Firewalls:
        (rule,) = objects.firewall_from_message(pb.Firewall(rules=[request.rule]))
        return _firewalls(self._parts.firewalls.add(request.host, rule, request.number))

    @unary
    async def RemoveFirewallRule(self, request: pb.RemoveFirewallRuleRequest) -> pb.Firewalls:
        return _firewalls(self._parts.firewalls.remove(request.host, request.number))


def _firewalls(changed: dict[str, Rules]) -> pb.Firewalls:
    return pb.Firewalls(firewalls=[objects.firewall_to_message(*each) for each in changed.items()])


class NetworkUpdatesService(network_pb2_grpc.NetworkUpdatesServicer):
    """Sends hosts the changes that they lack."""

    def __init__(self, switch: DistributedSwitch | None) -> None:
        self._switch = switch

    @unary
    async def ReadChanges(self, request: pb.ReadChangesRequest) -> pb.NetworkChanges:
        if self._switch is None:
            return pb.NetworkChanges()
        ports = self._switch.ports.changed_since(request.revision, request.vm_number)
        changes = self._switch.configuration.changes_since(request.revision, ports)
        self._switch.sync.note_fetch(request.host)
        return changes
