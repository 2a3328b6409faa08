"""Processes of hosts that have only their bandwidth: ports, uplinks and bulk transfers."""

from __future__ import annotations

import asyncio
from collections import Counter
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field, replace
from types import SimpleNamespace
from typing import Any

from cluster.roles.agent.host.background import Background
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.notices import NoticeQueue
from cluster.roles.agent.networks.parts import NetworkContext
from cluster.roles.agent.networks.port_rates import PortRates
from cluster.rpc.services import Services
from cluster.rpc.v1 import network_pb2 as pb
from cluster.runtime.hooks import Event
from cluster.simulated.network.fabric import Fabric
from cluster.simulated.network.wires import Quality, Wires
from cluster.simulated.time.clock import SimulatedClock
from cluster.simulated.time.trace import Trace
from cluster.simulated.world.process import SimulatedProcess
from cluster.simulated.world.stores import MemoryDisk
from fusion.networks.shaping.settings import UNSHAPED, PortShaping
from fusion.networks.switching.config import DistributedSwitch, Mirror, NetworkConfig, PortGroup
from fusion.networks.switching.ports import Port
from fusion.settings.traffic import Traffic, TransferSpec
from fusion.spec import Dom0, Nic
from tests.support.worlds.agent_world import host, vm
from tests.support.worlds.virtual_time import virtual_loop

GBIT = 1e9
INTERVAL_S = 1.0


def transfer(sender: str, receiver: str, **settings: float) -> TransferSpec:
    return TransferSpec("bulk", sender, receiver, 80, **settings)  # type: ignore[arg-type]


@dataclass
class Place:
    """Present place of a VM; ``number`` is permanent."""

    number: int
    host: str = ""


class Switches:
    """Switches of one process, as the world has configured them."""

    enabled = True

    @property
    def version(self) -> int:
        return self._world.version

    def __init__(self, world: TransferWorld, process: str) -> None:
        self._world = world
        self._process = process
        self.states: list[Any] = []
        self.changed = Event[[]]()
        self.peers = SimpleNamespace(
            changed=Event(),
            request=lambda name: None,
            host_of=lambda name: world.places[name].host,
            process_of=lambda name: world.process_of.get(name, ""),
        )

    @property
    def config(self) -> NetworkConfig:
        return self._world.config

    def ports(self, vm: int) -> list[Port]:
        name, place = self._world.by_number(vm)
        return [Port(f"{name}.0", name, name, "", host=place.host)]

    def messages(self, vm: int) -> list[pb.Port]:
        name, _ = self._world.by_number(vm)
        return [pb.Port(vm_number=vm, kind=self._world.kinds.get(name, ""))]

    def uplink(self, vm: int, vnic: int) -> str:
        """Return the only working uplink, or one by the number of the VM."""
        _, place = self._world.by_number(vm)
        up = [nic for nic in ("eth0", "eth1") if (place.host, nic) not in self._world.down]
        return up[vm // 2 % len(up)] if up else ""

    def carries(self, sender: str, receiver: str, port: int) -> bool:
        places = self._world.places
        return bool(places[sender].host and places[receiver].host) and not (
            {sender, receiver} & self._world.closed
        )


@dataclass
class Hosts:
    """Process of hosts without an agent."""

    group: HostGroup
    rates: PortRates
    services: Services
    background: Background
    process: SimulatedProcess

    async def run(self, serving: Callable[[], None]) -> None:
        await self.process.network.serve(self.process.name, self.services.register)
        async with asyncio.TaskGroup() as loops:
            self.background.run_in(loops)
            self.background.keep_running("keeping time", self.group.keep_time)
            self.rates.keep_running()
            serving()


@dataclass
class TransferWorld:
    """Processes with their hosts, and transfers between VMs. Ports have the settings in ``shaping``
    by VM.
    """

    hosts: Mapping[str, Sequence[str]]  # by process
    transfers: Sequence[TransferSpec]
    shaping: Mapping[str, PortShaping] = field(default_factory=dict)
    dom0: Dom0 = field(default_factory=lambda: Dom0(vcpus=8))
    vms: Sequence[str] = ()  # beside those with transfers
    planes: tuple[str, ...] = ()  # that each network card carries beside the VMs
    mirrors: Mapping[str, Mirror] = field(default_factory=dict)
    kinds: Mapping[str, str] = field(default_factory=dict)  # of network cards, by VM

    def __post_init__(self) -> None:
        loop = virtual_loop()
        self.wires = Wires(loop, 1, Quality())
        self.fabric = Fabric(loop, self.wires, Trace())
        self.clock = SimulatedClock(loop)
        self.process_of = {each: name for name, hosts in self.hosts.items() for each in hosts}
        ends = [name for each in self.transfers for name in (each.sender, each.receiver)]
        names = [*ends, *self.vms]
        self.places = {name: Place(1 + row) for row, name in enumerate(dict.fromkeys(names))}
        self.traffic = Traffic(transfers=tuple(self.transfers))
        self.processes: dict[str, Hosts] = {}
        self.down: set[tuple[str, str]] = set()
        self.closed: set[str] = set()
        self.set_shaping(self.shaping)

    def set_shaping(self, shaping: Mapping[str, PortShaping]) -> None:
        """Replace the settings of all ports."""
        groups = {
            name: PortGroup(name, "switch", shaping=shaping.get(name, UNSHAPED))
            for name in self.places
        }
        self.config = NetworkConfig(
            switches={"switch": DistributedSwitch("switch")},
            port_groups=groups,
            mirrors=self.mirrors,
        )
        self._inform()

    def by_number(self, vm: int) -> tuple[str, Place]:
        return next((name, each) for name, each in self.places.items() if each.number == vm)

    async def start(self, *names: str) -> None:
        """Start processes, by default all."""
        for name in names or self.hosts:
            process = SimulatedProcess(name, self.fabric, MemoryDisk())
            await process.start(self._make)

    def _make(self, process: SimulatedProcess) -> Hosts:
        nics = tuple(Nic(name, 10 * GBIT, self.planes) for name in ("eth0", "eth1"))
        specs = [
            (replace(host(name, 1 << 40), nics=nics, dom0=self.dom0, sockets=8), 1)
            for name in self.hosts[process.name]
        ]
        group = HostGroup(specs, tick_s=1.0, clock=process.clock)
        background = Background(group, NoticeQueue(Counter()), process.clock, interval_s=INTERVAL_S)
        surroundings: Any = SimpleNamespace(traffic=self.traffic, process_of=self.process_of)
        switches: Any = Switches(self, process.name)
        services = Services()
        rates = PortRates(
            NetworkContext(
                party=process.name,
                surroundings=surroundings,
                host_group=group,
                switches=switches,
                network=process.network,
                clock=process.clock,
                background=background,
                services=services,
                interval_s=INTERVAL_S,
            )
        )
        made = self.processes[process.name] = Hosts(group, rates, services, background, process)
        return made

    # VMs

    def run_vm(self, name: str, on: str, states: Sequence[pb.PortState] = ()) -> None:
        """Let a VM run on a host from now on."""
        place, hosts = self.places[name], self.processes[self.process_of[on]]
        with hosts.group.change() as fleet:
            fleet.start(on, place.number, vm(name), seed=1)
            place.host = on
            hosts.rates.restore(place.number, states)
        self._inform()

    def stop_vm(self, name: str) -> None:
        place = self.places[name]
        if hosts := self.processes.get(self.process_of[place.host]):
            with hosts.group.change() as fleet:
                fleet.stop(place.host, place.number, force=True)
                fleet.forget(place.host, place.number)
        place.host = ""
        self._inform()

    def move_vm(self, name: str, to: str) -> None:
        """Migrate a VM, with the state of its port."""
        place, states = self.places[name], [pb.PortState(vnic=0)]
        self.processes[self.process_of[place.host]].rates.export(place.number, states)
        self.stop_vm(name)
        self.run_vm(name, to, states)

    def kill(self, process: str) -> None:
        """Kill a process; its VMs are nowhere."""
        self.processes.pop(process).process.kill()
        for place in self.places.values():
            if self.process_of.get(place.host) == process:
                place.host = ""
        self._inform()

    def set_closed(self, *names: str) -> None:
        """Let the network carry no traffic of these VMs."""
        self.closed = {*names}
        self._inform()

    def set_uplink(self, host: str, nic: str, share: float) -> None:
        (self.down.discard if share else self.down.add)((host, nic))
        self.processes[self.process_of[host]].rates.set_uplink(host, nic, share)

    def _inform(self) -> None:
        self.version = getattr(self, "version", 0) + 1
        for hosts in getattr(self, "processes", {}).values():
            hosts.rates._context.switches.changed()

    # Figures

    def rates(self, process: str) -> dict[int, float]:
        """Return the rates of all transfers at a process, in bit/s."""
        traffic = self.processes[process].rates._traffic
        return dict(zip(traffic.flows, traffic.division().rate_bps.tolist(), strict=True))

    def carried(self, name: str) -> tuple[float, float]:
        """Return the bytes that the port of a VM has sent and received on its present host."""
        place = self.places[name]
        vms, _, sent, received = self.processes[self.process_of[place.host]].rates.bulk_bytes()
        for row, number in enumerate(vms.tolist()):
            if number == place.number:
                return float(sent[row]), float(received[row])
        return 0.0, 0.0
