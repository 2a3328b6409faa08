"""A recorded run in which everything happens that the page can show."""

from __future__ import annotations

from collections.abc import Callable, Coroutine, Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import Any

from cluster.rpc.v1 import vrm_pb2, vrm_pb2_grpc
from cluster.runtime.parties import VRM
from cluster.simulated.chaos import FaultRunner
from cluster.simulated.runs.journal import silence
from cluster.simulated.runs.run import RunRequest
from cluster.simulated.runs.state_history import HistoryObserver
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.console.app import build
from cluster.tools.console.catalog import RunCatalog
from cluster.tools.console.recorded import routes
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import DatastoreFill
from fusion.chaos.faults.schedule import Fault
from fusion.spec import Datacenter
from tests.browser.server import Server

#: Instants of what happens, in emulated seconds. The page calls second 0 of ``halle`` 09:00:00.
FULL_S, MOVED_S, CRASHED_S, UNPLUGGED_S, VRM_AWAY_S, END_S = 20, 25, 40, 75, 90, 110

FAULTS = (
    Fault(FaultKind.FULL_DATASTORE, FULL_S, 200.0, ("bronze",), DatastoreFill(percent=93.0)),
    Fault(FaultKind.HOST_CRASH, CRASHED_S + 0.3, 25.0, ("cna-03", "cna-04")),
    Fault(FaultKind.UPLINK_DOWN, UNPLUGGED_S, 60.0, ("cna-06.eth0",)),
    Fault(FaultKind.VRM_CRASH, VRM_AWAY_S, 6.0, (VRM,)),
)


def record(
    folder: Path, datacenter: Datacenter, faults: tuple[Fault, ...] = FAULTS, *, moves: bool = True
) -> Path:
    """Simulate ``datacenter``, with its pictures in ``folder``. An operator ``moves`` db-01."""
    folder.mkdir()
    request = RunRequest(datacenter, for_s=float(END_S))
    with (
        silence(),
        SimulatedWorld(datacenter, seed=1) as world,
        HistoryObserver(folder, request) as pictures,
    ):
        vrm = vrm_pb2_grpc.VrmStub(world.network("operator").channel(VRM))

        async def move() -> None:
            order = vrm_pb2.MigrateVmOrder(request_id="move", vm="db-01", host="cna-02")
            await vrm.MigrateVm(order, timeout=1.0)

        orders: dict[int, Callable[[], Coroutine[Any, Any, None]]] = {}
        if moves and len(datacenter.hosts) > 1:
            orders[MOVED_S] = move
        world.launch()
        world.spawn(FaultRunner(world, faults).run())
        for second in range(1, END_S):
            if order := orders.get(second):
                world.run(order())
            world.run_until(max(second + 0.05, world.loop.now_s))
            pictures.observe(world)
    return folder


@contextmanager
def served(*folders: Path) -> Iterator[str]:
    """Serve the runs in ``folders``; yield the address of their page."""
    catalog = RunCatalog(folders)
    server = Server(lambda access: build(None, access, routes(catalog)))
    try:
        yield server.url
    finally:
        server.close()
