"""Hosts that are installed and removed while a datacenter runs, with their ports."""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Protocol

from cluster.live.launch.power_supply import PowerSupply
from cluster.live.launch.run_record import RunRecord
from cluster.live.run import ports
from cluster.live.run.layout import ChassisLayout, ProcessLayout
from cluster.live.run.port_registry import choosing_ports
from cluster.live.run.ports import LOOPBACK
from cluster.live.run.ray_ports import left_to_ray
from cluster.live.run.saved_datacenter import update_datacenter
from cluster.rpc.errors import unary
from cluster.rpc.host_changes import change_from_message
from cluster.rpc.v1 import power_pb2 as pb
from cluster.rpc.v1 import power_pb2_grpc
from fusion.errors import FusionError, Refused
from fusion.hosts.changes import changes_of, with_changes
from fusion.hosts.chassis import Chassis, chassis_of
from fusion.spec import Datacenter, PresentDatacenter


class OtherMachines(Protocol):
    """All machines of a datacenter with a supervisor."""

    async def ports_in_cluster(self) -> list[int]:
        """Return the ports of all datacenters on the same Ray cluster."""

    async def reserve(self, ports: Sequence[int], local: Sequence[int]) -> None:
        """Have each keep ``ports`` for a new host, and the ``local`` ones that only its own machine
        will serve. Raises ``Refused``.
        """

    async def install(self, datacenter: Datacenter, chassis: Sequence[ChassisLayout]) -> None:
        """Return when each has ``datacenter``, and the present record of the run."""


class Racks(power_pb2_grpc.RacksServicer):
    """Follows the changes of the VRM. ``changed`` is called with the datacenter after them.

    A removed host keeps its ports, so that no stranger answers those who still call it.
    """

    def __init__(
        self,
        datacenter: Datacenter,
        layout: ProcessLayout,
        record: RunRecord,
        supply: PowerSupply,
        changed: Callable[[PresentDatacenter], None],
        *,
        machines: OtherMachines | None = None,
    ) -> None:
        self._machines = machines
        on_ray_cluster = bool(record.state.ray_address)
        self._avoided = left_to_ray(datacenter.first_port, on_ray_cluster=on_ray_cluster)
        self._spare: list[int] = []  # ports for the next host, which all machines have reserved
        self._datacenter = PresentDatacenter(datacenter)
        self._chassis = {each.name: each for each in layout.chassis}
        self._record = record
        self._supply = supply
        self._changed = changed
        self._changing = asyncio.Lock()

    @unary
    async def ChangeHosts(self, request: pb.ChangeHostsRequest) -> pb.ChangeHostsReply:
        self._check_possible()
        async with self._changing:
            if not request.changes and self._machines is not None:
                await self._reserve_spare()  # the VRM asks before it stores a change
            if len(request.changes) > len(changes_of(self._datacenter)):
                changes = [change_from_message(each) for each in request.changes]
                await self._install(with_changes(self._datacenter, changes))
            await self.apply()
        return pb.ChangeHostsReply()

    async def apply(self) -> None:
        """Give power control the present hosts."""
        present = {host.name for host in self._datacenter.hosts}
        await self._supply.change_hosts([*self._chassis.values()], present)

    def _check_possible(self) -> None:
        state = self._record.state
        if state.cabling is not None:
            raise Refused(
                f"datacenter {state.datacenter} created each host's network namespace at launch, "
                "so you can't add or remove hosts; launch it with spare hosts that have 'start: "
                "false', and power them on later"
            )

    async def _reserve_spare(self) -> None:
        """Reserve the ports of a process, and one for libvirt if hosts have that.

        After a refusal, this machine keeps them, so that the next attempt gets others.
        """
        libvirt = self._record.state.libvirt
        count = 3 if libvirt is not None and libvirt.ports else 2
        avoided = [*self._avoided]
        if self._machines is not None and not self._spare:
            avoided += await self._machines.ports_in_cluster()
        spare = self._spare or await asyncio.to_thread(_reserve, count, avoided)
        self._spare = []
        if self._machines is not None:
            await self._machines.reserve(spare[:2], spare[2:])
        self._spare = spare

    async def _install(self, datacenter: PresentDatacenter) -> None:
        for chassis in chassis_of(datacenter):
            known = self._chassis.get(chassis.name) or await self._lay_out(chassis)
            self._chassis[chassis.name] = replace(known, hosts=chassis.hosts)
        try:
            if self._machines is None:
                update_datacenter(datacenter, self._record.folder)
            else:
                await self._machines.install(datacenter, [*self._chassis.values()])
        except OSError as error:
            raise FusionError(f"the datacenter cannot be saved ({error.strerror})") from error
        self._datacenter = datacenter
        self._changed(datacenter)

    async def _lay_out(self, chassis: Chassis) -> ChassisLayout:
        """Give the process of a new host its ports, and record them."""
        name, libvirt = chassis.name, self._record.state.libvirt
        await self._reserve_spare()
        (port, metrics_port, *tcp), self._spare = self._spare, []
        state = self._record.state
        if state.libvirt is not None and tcp:
            libvirt = replace(state.libvirt, ports={**state.libvirt.ports, name: tcp[0]})
        self._record.update(
            addresses={**state.addresses, name: f"{LOOPBACK}:{port}"},
            metrics_urls={**state.metrics_urls, name: f"http://{LOOPBACK}:{metrics_port}/metrics"},
            libvirt=libvirt,
        )
        return ChassisLayout(name, chassis.hosts, port, metrics_port, packed=False)


def _reserve(count: int, avoided: Sequence[int]) -> list[int]:
    """Return free ports, which stay reserved until this process ends."""
    with choosing_ports() as registry:
        taken = [*registry.reserved(), *avoided]
        chosen = ports.choose([str(each) for each in range(count)], None, taken)
        found = [*chosen.values()]
        registry.reserve(found)
    return found
