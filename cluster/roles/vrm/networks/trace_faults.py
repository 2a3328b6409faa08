"""Failed hosts and links for a trace, including those that the VRM hasn't noticed."""

from __future__ import annotations

from cluster.roles.vrm.core import Core
from cluster.rpc.faults import fault_from_message
from cluster.rpc.v1 import network_pb2 as pb
from fusion.chaos.faults.kinds import Extent
from fusion.chaos.faults.uplinks import link_state, uplinks_of
from fusion.chaos.splits.lanes import SERVICE, Lanes
from fusion.hosts.chassis import sharing_of
from fusion.hosts.states import HostState
from fusion.networks.gateway import GATEWAY
from fusion.networks.switching.host_firewall import passes
from fusion.networks.switching.network import Network
from fusion.networks.switching.trace import Reason


def apply_faults(network: Network, request: pb.TracePacketRequest, core: Core, origin: str) -> None:
    """Break what the faults in ``request`` break, for packets from the host ``origin``."""
    datacenter, now_s = core.inventory.datacenter, core.clock.now()
    faults, sharing = [*map(fault_from_message, request.faults)], sharing_of(datacenter)
    ages = [(fault, now_s - fault.at_s) for fault in faults]
    link_state(ages, uplinks_of(datacenter), network.config.wiring).apply_to(network)
    down = set(request.power.hosts)
    for fault in (it for it in faults if it.kind.spec.stops_target and it.has_duration):
        for name in fault.targets:
            is_shared = fault.kind.spec.extent is Extent.PROCESS
            down.update(sharing.get(name, [name]) if is_shared else [name])
    incarnations = {each.host: each.incarnation for each in request.power.power_ons}
    lanes, barriers = Lanes(faults, now_s, sharing), {}
    for host in core.inventory.present_hosts:
        name, has_rebooted = host.name, incarnations.get(host.name, 0) > host.incarnation
        # The VRM also takes a host for dead that it merely can't reach, so its view comes last.
        is_lost = not request.HasField("power") and host.state is HostState.FAULTY
        if name in down or has_rebooted or is_lost:
            barriers[name] = Reason.HOST_DOWN, f"host {name} is down"
        elif (lane := lanes.between(origin, name)).is_cut or lane.loss >= 1:
            barriers[name] = Reason.NO_PATH, f"the service network from {origin} to {name} is cut"
        elif origin not in (ends := lanes.same_process(name)) and not all(
            passes(network.config.firewalls, origin, end, SERVICE) for end in ends
        ):
            barriers[name] = Reason.RULE, f"a host firewall blocks traffic from {origin} to {name}"
    if origin == GATEWAY and GATEWAY in down:
        barriers[GATEWAY] = Reason.HOST_DOWN, "it is down"
    network.barriers, network.late_ports = barriers, request.late_ports
