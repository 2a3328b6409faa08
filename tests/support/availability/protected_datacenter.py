"""A datacenter with a protected VM, whose client counts on entries in memory."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from cluster.rpc.v1 import agent_pb2, pairs_pb2, pairs_pb2_grpc, vrm_pb2, vrm_pb2_grpc
from cluster.runtime.network import Plane
from cluster.runtime.parties import PARTIES
from cluster.simulated.invariants import Violation, Watch
from cluster.simulated.runs.availability import measure, read_back
from cluster.simulated.world.world import SimulatedWorld
from fusion.hosts.memory.profiles import PROFILES
from fusion.settings.fault_tolerance import PairSettings
from fusion.spec import (
    GIB,
    ArraySpec,
    ClientSpec,
    ClusterSpec,
    Datacenter,
    DatastoreSpec,
    Durability,
    PlannedVm,
    VolumeSpec,
)
from tests.support.worlds.vrm_world import host, vm

EVERY_S = 0.02
SETTINGS = PairSettings()
PROTECTED = agent_pb2.PAIR_PHASE_PROTECTED


def protected_datacenter(
    settings: PairSettings | None = SETTINGS,
    *,
    hosts: int = 4,
    arrays: int = 1,
    durability: Durability = Durability.RAM,
) -> Datacenter:
    """Return hosts in racks of two, and one VM with a volume on each array."""
    stores = tuple(
        ArraySpec(f"san-{k}", (DatastoreSpec(f"ds-{k}", 100 * GIB),)) for k in range(1, arrays + 1)
    )
    spec = replace(
        vm("db-01", gib=1, boot_s=5.0),
        volumes=tuple(VolumeSpec(f"ds-{k}", f"san-{k}", GIB) for k in range(1, arrays + 1)),
        memory=PROFILES["database"].of(GIB),
        fault_tolerance=settings,
    )
    return Datacenter(
        name="protected",
        clusters=(ClusterSpec("production"),),
        hosts=tuple(
            replace(host(f"cna-{k:02d}"), rack=f"r-{k // 2}", migration_bps=1e10)
            for k in range(hosts)
        ),
        vms=(PlannedVm(spec, "db", start=True),),
        arrays=stores,
        clients=(
            ClientSpec("client", "db-01", every_s=EVERY_S, time_limit_s=2.0, durability=durability),
        ),
        seed=1,
    )


class Protected:
    """A simulated world of such a datacenter."""

    def __init__(self, world: SimulatedWorld) -> None:
        self.world = world
        self.stub = pairs_pb2_grpc.FaultToleranceStub(world.network("operator").channel("vrm"))

    @property
    def hosts(self) -> list[str]:
        return [host.name for host in self.world.datacenter.hosts]

    def pairs(self) -> list[pairs_pb2.Pair]:
        """Return all pairs as operators see them."""

        async def ask() -> pairs_pb2.ListPairsAnswer:
            return await self.stub.ListPairs(pairs_pb2.ListPairsQuery())

        return list(self.world.run(ask()).pairs)

    def pair(self) -> pairs_pb2.Pair:
        """Return the only pair."""
        (pair,) = self.pairs()
        return pair

    def pairs_begun(self) -> int:
        """Return the number of the last pair."""
        assert self.world.vrm is not None and self.world.vrm.facts is not None
        return max(pair.number for pair in self.world.vrm.facts.pairs())

    def order(self, method: str, limit_s: float = 30.0) -> vrm_pb2.Task:
        """Return the task of an order about the VM, once it has ended."""

        order = pairs_pb2.PairOrder(request_id=method, vm="db-01")
        return self._ended(lambda: getattr(self.stub, method)(order), limit_s)

    def maintain(self, host: str, limit_s: float = 60.0) -> vrm_pb2.Task:
        """Empty a host; return the task once it has ended."""
        stub = vrm_pb2_grpc.VrmStub(self.world.network("operator").channel("vrm"))
        order = vrm_pb2.MaintenanceOrder(
            request_id=host, host=host, vms=vrm_pb2.VMS_OF_HOST_MIGRATE
        )
        return self._ended(lambda: stub.EnterMaintenance(order), limit_s)

    def _ended(
        self, request: Callable[[], Awaitable[vrm_pb2.Task]], limit_s: float
    ) -> vrm_pb2.Task:
        """Repeat a request, which returns the same task each time, until that has ended."""

        async def send() -> vrm_pb2.Task:
            return await request()

        task, until_s = self.world.run(send()), self.world.loop.now_s + limit_s
        while task.status in (vrm_pb2.TASK_STATUS_PENDING, vrm_pb2.TASK_STATUS_RUNNING):
            assert self.world.loop.now_s < until_s, task
            self.run_for(0.25)
            task = self.world.run(send())
        return task

    def cut_pair(self) -> None:
        """Cut both hosts of the VM off from each other, but not from arrays, VRM and clients."""
        pair = self.pair()
        for plane in (Plane.MANAGEMENT, Plane.MIGRATION):
            self.world.wires.cut(pair.primary, pair.standby, plane)
            self.world.wires.cut(pair.standby, pair.primary, plane)

    def disconnect(self, *hosts: str, but: Sequence[str] = ()) -> Callable[[], None]:
        """Cut hosts off from everything else ``but`` some; return a function that undoes it."""
        arrays = [array.name for array in self.world.datacenter.arrays]
        others = {*self.hosts, *PARTIES, *arrays} - {*hosts, *but}
        links = [
            (*ends, plane)
            for host in hosts
            for other in sorted(others)
            for ends in ((host, other), (other, host))
            for plane in Plane
        ]
        for link in links:
            self.world.wires.cut(*link)

        def reconnect() -> None:
            for link in links:
                self.world.wires.mend(*link)

        return reconnect

    def events(self, kind: str) -> list[str]:
        """Return the messages of all events of a kind."""
        assert self.world.vrm is not None and self.world.vrm.facts is not None
        events = self.world.vrm.facts.events(["i-00000001"], 1000)
        return [event.message for event in events if event.kind == kind]

    def until_protected(self, limit_s: float = 60.0) -> pairs_pb2.Pair:
        """Run until the VM has a complete standby."""
        until_s = self.world.loop.now_s + limit_s
        while (pair := self.pair()).phase != PROTECTED:
            assert self.world.loop.now_s < until_s, pair
            self.run_for(0.25)
        return pair

    def run_for(self, duration_s: float) -> None:
        self.world.run_until(self.world.loop.now_s + duration_s)

    def lost(self) -> int:
        """Return the number of entries that the client was answered, and that are missing."""
        return measure(self.world, self.world.run(read_back(self.world))).read_back.lost

    def longest_gap_s(self) -> float:
        return measure(self.world, self.world.run(read_back(self.world))).longest_gap_s


@contextmanager
def watched(datacenter: Datacenter, found: list[Violation]) -> Iterator[Protected]:
    """Run ``datacenter`` once its VM has a standby; add violations of all invariants to
    ``found``.
    """
    with SimulatedWorld(datacenter, seed=1) as world:
        watch = Watch(world, found.append)
        world.launch()
        world.run_until(8.0)
        site = Protected(world)
        site.until_protected()
        site.run_for(1.0)
        yield site
        watch.finish()
