"""Message with the VMs of a host, and how fast they run on its processors."""

from __future__ import annotations

from cluster.rpc.v1 import agent_pb2
from fusion.fleet.paces import GuestPaces
from fusion.fleet.view import FleetView
from fusion.vms.states import ON_HOST


def host_processors(
    host: str, view: FleetView, paces: GuestPaces | None
) -> agent_pb2.HostProcessors:
    """Return the speed of the VMs on ``host``, which is one of ``view``."""
    reply = agent_pb2.HostProcessors(host=host)
    row_of: dict[int, int] = {}
    if paces is not None:
        row_of = {number: row for row, number in enumerate(paces.vm_number.tolist())}
    host_row = view.hosts.names.index(host)
    reply.capacity_mhz = float(view.hosts.cpu_capacity_mhz[host_row])
    vms = view.vms
    first, last = view.hosts.first_vm[host_row : host_row + 2].tolist()
    for place in range(first, last):
        if vms.state_of(place) not in ON_HOST:
            continue
        number = int(vms.number[place])
        vm = reply.vms.add(
            number=number,
            name=vms.names[place],
            demand_mhz=float(vms.cpu_demand_mhz[place]),
            used_mhz=float(vms.cpu_used_mhz[place]),
            core_speed=1.0,
        )
        row = row_of.get(number)
        if paces is not None and row is not None:
            stalls = float(paces.stalls[row])
            vm.core_speed = float(paces.core_pace[row])
            vm.memory_share = stalls / (1.0 + stalls)
            vm.wake_s = float(paces.wake_s[row])
            vm.realtime = bool(paces.realtime[row])
    return reply
