"""Deployment of a datacenter in a simulated world."""

from __future__ import annotations

from collections.abc import Awaitable, Callable
from contextlib import AbstractAsyncContextManager, nullcontext
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any, NoReturn

import grpc

from cluster.api.connection import Connection, SiteDirectory
from cluster.api.deployment import Deployment
from cluster.api.errors import Unreachable
from cluster.rpc.v1.black_boxes_pb2 import ReadBlackBoxesReply
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network, Plane
from cluster.runtime.parties import GATEWAY, VRM, VRM_NODES, at_site
from cluster.simulated.network.names import names_of
from cluster.simulated.world.world import SimulatedWorld
from cluster.telemetry.black_boxes.journal import Source, copies_in
from cluster.telemetry.black_boxes.run_folder import read_stored
from fusion.availability.guest_record.record import GuestRecord
from fusion.base.time_status import TimeStatus
from fusion.errors import Refused
from fusion.hosts.chassis import chassis_of
from fusion.spec import PresentDatacenter


def connect_to(
    world: SimulatedWorld,
    network: Network,
    clock: Clock,
    sender: str,
    time_status: Callable[[], TimeStatus] | None = None,
    *,
    programs_folder: Callable[[], Path | None] | None = None,
) -> Connection:
    """Return a connection over a ``network`` of the first site, which leads to the second too."""
    time_status = time_status or (lambda: TimeStatus(world.loop.now_s, 1.0, 1.0))
    connections: dict[str, Connection] = {}
    sites = _Sites(connections, clock)
    for site in world.sites:
        name = site.datacenter.name
        own = network if site is world else _AtSite(network, name)
        folder = programs_folder if site is world else None
        connections[name] = Connection(
            name,
            own,
            clock,
            sender,
            deployment=_Deployment(site, own, clock, time_status, folder),
            sites=sites,
        )
    return connections[world.datacenter.name]


class _AtSite:
    """Network whose names are those of the parties of another site."""

    def __init__(self, network: Network, site: str) -> None:
        self._network = network
        self._site = site

    def channel(self, peer: str, plane: Plane = Plane.MANAGEMENT) -> grpc.aio.Channel:
        return self._network.channel(at_site(peer, self._site), plane)

    async def serve(self, *_: Any, **__: Any) -> NoReturn:
        raise NotImplementedError("operators serve nothing")


class _Deployment(Deployment):
    def __init__(
        self,
        world: SimulatedWorld,
        network: Network,
        clock: Clock,
        time_status: Callable[[], TimeStatus],
        programs_folder: Callable[[], Path | None] | None,
    ) -> None:
        self._programs_folder = programs_folder
        self._time_status = time_status
        self._world = world
        self._network = network
        self._clock = clock

    def spec(self) -> PresentDatacenter:
        return self._world.datacenter

    def has_party(self, name: str) -> bool:
        return name in names_of(self.spec())

    def may_call(self, party: str) -> bool:
        return self.has_party(party)

    @property
    def time(self) -> Clock:
        return self._clock

    @property
    def patience(self) -> Clock:
        return self._clock

    def time_status(self) -> TimeStatus:
        return self._time_status()

    def why_time_waits(self) -> str:
        return ""

    async def ask_gateways[T](
        self, question: Callable[[grpc.aio.Channel], Awaitable[T]]
    ) -> list[T]:
        if not self.spec().clients:
            return []
        try:
            return [await question(self._network.channel(GATEWAY, Plane.SERVICE))]
        except TimeoutError:
            raise Unreachable(f"the gateway of {self.spec().name} is not responding") from None

    async def guest_record(self) -> GuestRecord:
        return self._world.guests.record

    def box_files(self, host: str) -> ReadBlackBoxesReply:
        found = ReadBlackBoxesReply()
        for chassis in chassis_of(self.spec()):
            if any(each.name == host for each in chassis.hosts):
                files = self._world.disk(chassis.name).black_boxes
                journals = [(name, one) for name, some in files.items() for one in some]
                if (process := self._world.supply.process(host)) is not None:
                    journals.append((process.name, process.box_files.read()))
                for name, journal in journals:
                    found.copies.extend(copies_in(journal, (host,), Source.FILE, name))
        return found

    def stored_boxes(self, host: str) -> ReadBlackBoxesReply:
        found = ReadBlackBoxesReply()
        with TemporaryDirectory() as folder:
            for party in VRM_NODES if self.spec().standby_vrm else (VRM,):
                database = Path(folder) / f"{party}.sqlite"
                database.write_bytes(self._world.image(party, VRM))
                found.MergeFrom(read_stored(database, (host,)))
        return found

    @property
    def place_of_files(self) -> str:
        return "the simulated disks"

    @property
    def programs_folder(self) -> Path | None:
        return self._programs_folder() if self._programs_folder else None


class _Sites(SiteDirectory):
    """The sites of one file. A simulated world has no way to any other."""

    def __init__(self, connections: dict[str, Connection], clock: Clock) -> None:
        self._connections = connections
        self.clock = clock

    def names(self) -> list[str]:
        return list(self._connections)

    def connect(self, site: str) -> AbstractAsyncContextManager[Connection]:
        return nullcontext(self._connections[site])

    def check_pair(self, site: str, other: str, address: str = "") -> None:
        if address or other not in self._connections:
            raise Refused(
                f"{site} is simulated, so it can't reach {address or other}; describe both sites "
                "in one file"
            )

    def record_pair(self, site: str, other: str, bandwidth_bps: float = 0.0) -> None:
        """Do nothing: the file has both names, and the line between them."""

    async def continue_clients(self, site: str, lost: str) -> None:
        """Do nothing: the gateway is at neither site."""
