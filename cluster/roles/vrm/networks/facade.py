"""The distributed switch, as other capabilities see it through ``core.switch``."""

from __future__ import annotations

from dataclasses import dataclass

from cluster.roles.vrm.interfaces.switch import Switch
from cluster.roles.vrm.inventory.records import Host, Vm
from cluster.roles.vrm.networks.distributed_switch import DistributedSwitch
from cluster.roles.vrm.networks.peers import PeersService
from cluster.rpc.v1.network_pb2 import VmPorts


@dataclass(frozen=True)
class SwitchFacade(Switch):
    switch: DistributedSwitch
    peers: PeersService

    def ports_for_start(self, vm: Vm) -> VmPorts:
        ports = self.switch.sync.ports_for_start(vm)
        self.peers.add_peers(vm, ports)
        return ports

    def is_out_of_sync(self, host: Host) -> bool:
        return self.switch.sync.is_out_of_sync(host)

    def change_count(self) -> int:
        return self.switch.configuration.revision + self.switch.watch.changes
