"""Construction of the network of the VMs on the hosts of a process."""

from __future__ import annotations

from dataclasses import dataclass
from functools import partial

from cluster.roles.agent.networks import build as host_network
from cluster.roles.agent.networks.build import HostNetwork
from cluster.roles.agent.networks.host_switches import HostSwitches
from cluster.roles.agent.networks.parts import NetworkContext
from cluster.roles.agent.networks.port_exchanges import PortExchanges
from cluster.roles.agent.traffic import build as vm_traffic
from cluster.roles.agent.traffic.build import VmTraffic
from cluster.roles.agent.traffic.context import TrafficContext
from cluster.roles.agent.vms.vm_copies import VmCopies
from cluster.roles.vm_locations import VmLocation


@dataclass(frozen=True, slots=True)
class VmNetwork:
    """The distributed switch with everything that uses it.

    ``ports`` has bandwidth, captures, counters and links, and ``traffic`` the requests between VMs,
    in datacenters that have any.
    """

    ports: HostNetwork
    exchanges: PortExchanges
    traffic: VmTraffic | None

    def keep_running(self) -> None:
        """Start all loops."""
        self.ports.keep_running()
        if self.traffic is not None:
            self.traffic.keep_running()


def build(context: NetworkContext, copies: VmCopies) -> VmNetwork:
    """Build all parts around the switches in ``context``."""
    ports = host_network.build(context)
    exchanges = PortExchanges(ports.rates, ports.counters, ports.captures)
    surroundings, host_group = context.surroundings, context.host_group
    if not surroundings.traffic:
        return VmNetwork(ports, exchanges, None)
    context.switches.peers.own.answer_with(partial(_locate, context.switches, copies))
    traffic = TrafficContext(
        party=surroundings.process_of[host_group.specs[0].name],
        surroundings=surroundings,
        host_group=host_group,
        copies=copies,
        switches=context.switches,
        network=context.network,
        clock=context.clock,
        background=context.background,
        interval_s=context.interval_s,
    )
    return VmNetwork(ports, exchanges, vm_traffic.build(traffic, exchanges, context.services))


def _locate(switches: HostSwitches, copies: VmCopies, vm: str) -> VmLocation | None:
    """Return the location of the VM named ``vm`` if it is on these hosts."""
    found = switches.place_of(vm)
    copy = None if found is None else copies.get(*found)
    if copy is None:
        return None
    return VmLocation(copy.vm, copy.host, copy.epoch, tuple(switches.ports(copy.vm)))
