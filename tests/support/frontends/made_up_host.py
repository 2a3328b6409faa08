"""Stand-in for a host that answers clients of libvirt, with VMs that obey at once."""

from __future__ import annotations

import itertools
import time
from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace

from cluster.frontends.libvirt.machines import (
    Card,
    Disk,
    Event,
    Machine,
    MachineEvent,
    MachineOrder,
    Network,
    Pool,
    Refused,
    Size,
    State,
    Unreachable,
    Volume,
    Wanted,
    WantedVolume,
)
from cluster.frontends.libvirt.uuids import uuid_named

GIB = 1 << 30
STORE = "/fusion/ds-01"


class MadeUpHost:
    """Three of four VMs run. ``others`` are hosts to which its VMs can migrate."""

    datacenter = "demo"
    sockets, cores, threads, nodes = 2, 16, 1, 2
    mhz = 2400

    manager_answers = True

    def __init__(
        self, name: str = "cna-01", vms: int = 8, others: Mapping[str, MadeUpHost] | None = None
    ) -> None:
        self.name = name
        self._others = {} if others is None else others
        self.memory_kib = max(64, 4 * vms) << 20
        self._began = time.monotonic()
        self._ids = itertools.count(1)
        self.volumes = [Volume("free", f"{STORE}/free", 10 * GIB, 0)]  # of no VM
        self._listeners: list[Callable[[MachineEvent], None]] = []
        made = [self._make(number) for number in range(1, vms + 1)]
        self._next: dict[bytes, dict[str, int]] = {}  # sizes of the next start
        self._machines = {machine.uuid: machine for machine in made}

    def _make(self, number: int) -> Machine:
        machine = Machine(
            f"web-{number:02d}",
            uuid_named(f"{self.name}/{number}"),
            vcpus=2,
            memory_kib=2 << 20,
            used_kib=900 << 10,
            disks=[
                Disk("vda", f"{STORE}/vol-{number:08d}", 20 * GIB, 5 * GIB, 1000, 1 << 24, 500, 99)
            ],
            cards=[
                Card(
                    f"vnet{number - 1}",
                    f"52:54:00:00:{number >> 8:02x}:{number & 255:02x}",
                    "default",
                    f"10.0.0.{number % 250 + 1}",
                    rx_bytes=1 << 20,
                    rx_packets=900,
                )
            ],
        )
        if number % 4:
            self._start(machine)
        return machine

    def _start(self, machine: Machine) -> None:
        machine.id, machine.state, machine.reason = next(self._ids), State.RUNNING, 1

    @property
    def busy_ns(self) -> int:
        return sum(machine.cpu_ns for machine in self.machines().values())

    @property
    def idle_ns(self) -> int:
        return int((time.monotonic() - self._began) * 1e9) * self.cores

    def machines(self) -> Mapping[bytes, Machine]:
        elapsed_ns = int((time.monotonic() - self._began) * 1e9)
        for machine in self._machines.values():
            if machine.state is State.RUNNING:
                machine.cpu_ns = elapsed_ns // 3
        return self._machines

    def named(self, name: str) -> Machine:
        return next(each for each in self._machines.values() if each.name == name)

    def networks(self) -> Sequence[Network]:
        return [Network("default", uuid_named("default"))]

    async def pools(self) -> Sequence[Pool]:
        disks = [disk for machine in self._machines.values() for disk in machine.disks]
        free = {volume.path for volume in self.volumes}
        volumes = [
            Volume(disk.path.rpartition("/")[2], disk.path, disk.bytes, disk.allocated_bytes)
            for disk in disks
            if disk.path not in free
        ]
        volumes += self.volumes
        used = sum(disk.allocated_bytes for disk in disks)
        return [Pool("ds-01", uuid_named(STORE), STORE, 4096 * GIB, used, volumes)]

    async def create_volume(self, pool: Pool, wanted: WantedVolume) -> Volume:
        if any(wanted.name == each.name for each in pool.volumes):
            raise Refused(f"volume {wanted.name} already exists")
        made = Volume(
            wanted.name,
            f"{pool.path}/vol-{len(pool.volumes):08d}-new",
            wanted.bytes,
            0 if wanted.thin else wanted.bytes,
            wanted.format,
            wanted.backing,
        )
        self.volumes.append(made)
        return made

    async def delete_volume(self, pool: Pool, volume: Volume) -> None:
        if volume not in self.volumes:
            raise Refused(f"{volume.name} is in use")
        self.volumes.remove(volume)

    async def create(self, wanted: Wanted) -> Machine:
        same = [each for each in self._machines.values() if wanted.name == each.name]
        if same and same[0].uuid != wanted.uuid:
            raise Refused(f"VM {wanted.name} already exists")
        if same:
            for size in Size:
                await self.resize(same[0], size, getattr(wanted, size), now=False, lasting=True)
            same[0].definition = wanted.definition
            return same[0]
        machine = Machine(
            wanted.name,
            wanted.uuid or uuid_named(wanted.name),
            wanted.vcpus,
            wanted.memory_kib,
            definition=wanted.definition,
        )
        names = {volume.path: volume.name for volume in self.volumes}
        machine.disks = [
            Disk(f"vd{letter}", path, 10 * GIB, volume=names.get(path, ""))
            for letter, path in zip("abcdefghijklmnopqrstuvwxyz", wanted.disks, strict=False)
        ]
        machine.cards = [
            Card(
                f"vnet-{machine.name}-{index}",
                card.mac or f"52:54:00:ff:00:{index:02x}",
                card.network or "default",
            )
            for index, card in enumerate(wanted.cards)
        ]
        self._machines[machine.uuid] = machine
        self.send(machine, Event.DEFINED)
        return machine

    async def create_running(self, wanted: Wanted) -> Machine:
        machine = await self.create(wanted)
        await self.order(machine, MachineOrder.START)
        return machine

    async def resize(
        self, machine: Machine, size: Size, value: int, *, now: bool, lasting: bool
    ) -> None:
        later = self._next.setdefault(machine.uuid, {})
        later[size] = value if lasting else later.get(size, getattr(machine, size))
        if now or not machine.active:
            setattr(machine, size, value)

    async def at_next_start(self, machine: Machine) -> Machine:
        return replace(machine, **self._next.get(machine.uuid, {}))

    async def delete(self, machine: Machine) -> None:
        if machine.active:
            raise Refused(f"{machine.name} is running")
        del self._machines[machine.uuid]
        self.send(machine, Event.UNDEFINED)

    async def set_autostart(self, machine: Machine, on: bool) -> None:
        machine.autostart = on

    def listen(self, listener: Callable[[MachineEvent], None]) -> Callable[[], None]:
        self._listeners.append(listener)
        return lambda: self._listeners.remove(listener) if listener in self._listeners else None

    def send(self, machine: Machine, event: Event, detail: int = 0) -> None:
        for listener in list(self._listeners):
            listener(MachineEvent(machine, event, detail))

    async def migrate(self, machine: Machine, destination: str) -> None:
        """The host in ``destination`` is the name of another one."""
        found = [host for name, host in self._others.items() if name in destination]
        if not found or found[0] is self:
            raise Refused(f"{destination} is not another host in this datacenter")
        del self._machines[machine.uuid]
        gone = replace(machine, id=-1)
        self.send(gone, Event.STOPPED, 3)
        self.send(gone, Event.UNDEFINED)
        found[0].receive(machine)

    def receive(self, machine: Machine) -> None:
        self._machines[machine.uuid] = machine
        self.send(replace(machine, id=-1), Event.DEFINED)
        machine.id, machine.reason = next(self._ids), 2
        self.send(machine, Event.STARTED, 1)
        self.send(machine, Event.RESUMED, 1)

    async def order(self, machine: Machine, order: MachineOrder) -> None:
        if not self.manager_answers:
            raise Unreachable("the VRM is not responding")
        match order, machine.state:
            case MachineOrder.START, State.OFF:
                self._start(machine)
                self.send(machine, Event.STARTED)
            case ((MachineOrder.STOP | MachineOrder.FORCE_STOP), (State.RUNNING | State.PAUSED)):
                forced = order is MachineOrder.FORCE_STOP
                machine.state, machine.reason = State.OFF, 2 if forced else 1
                if not forced:
                    self.send(machine, Event.SHUTDOWN)
                machine.id = -1
                for size, value in self._next.pop(machine.uuid, {}).items():
                    setattr(machine, size, value)
                self.send(machine, Event.STOPPED, int(forced))
                if machine.transient:
                    await self.delete(machine)
            case ((MachineOrder.REBOOT | MachineOrder.FORCE_REBOOT), State.RUNNING):
                self.send(machine, Event.REBOOTED)
            case MachineOrder.PAUSE, State.RUNNING:
                machine.state, machine.reason = State.PAUSED, 1
                self.send(machine, Event.SUSPENDED)
            case MachineOrder.RESUME, State.PAUSED:
                machine.state, machine.reason = State.RUNNING, 5
                self.send(machine, Event.RESUMED)
            case _:
                raise Refused(f"{order} is refused: {machine.name} is {machine.state.name.lower()}")
