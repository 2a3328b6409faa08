"""Take the pictures of ``docs/start/console.md`` during failures of simulated datacenters.

    PYTHONPATH=. python scripts/console_pictures.py [FOLDER]

They show the present page, so run it after changes of the page. It needs Debian's packages
``chromium`` and ``chromium-driver``, and takes about a minute.
"""

from __future__ import annotations

import sys
from collections.abc import Awaitable, Callable
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from cluster.files.datacenter import load
from cluster.rpc.v1 import balancing_pb2, balancing_pb2_grpc, vrm_pb2, vrm_pb2_grpc
from cluster.runtime.parties import VRM
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import DatastoreFill
from tests.browser import browser
from tests.browser.simulated import LiveDatacenter, launched

WIDTH, HEIGHT = 1160, 720
RACK = ("cna-05", "cna-06", "cna-07", "cna-08")


def main(folder: Path) -> None:
    folder.mkdir(exist_ok=True)
    with TemporaryDirectory() as data, browser.begun(Path(data)) as page:

        def take(live: LiveDatacenter, name: str, link: str, text: str = "") -> None:
            page.open(live.url, link, WIDTH, HEIGHT)
            page.shows(text)
            page.settle()
            page.driver.save_screenshot(str(folder / f"{name}.png"))

        page.prefer("dark")
        # The map has room for the names of VMs only in a small datacenter.
        with launched(load("tour"), for_s=45) as live:
            live.fail(FaultKind.HOST_CRASH, "cna-02")
            live.wait(13)
            take(live, "map", "map")
            page.leave()
        with launched(load(str(Path(__file__).with_suffix(".yaml"))), for_s=55) as live:
            balance(live)
            live.wait(40)
            live.fail(FaultKind.FULL_DATASTORE, "bronze", parameters=DatastoreFill(percent=93.0))
            move(live, "db-03", "cna-04")
            live.wait(12)
            take(live, "moves", "moves")
            live.wait(40)
            live.fail(FaultKind.HOST_CRASH, *RACK)
            live.wait(44)
            take(live, "failures", "failures")
            take(live, "menu", "map?host=cna-02&menu=host:cna-02&form=fault", "This affects")
            take(live, "balance", "balance?at=90")
            page.leave()


def balance(live: LiveDatacenter) -> None:
    """Make a plan for the loaded hosts, and carry it out."""
    stub = balancing_pb2_grpc.BalancingStub(live.world.network("operator").channel(VRM))
    ask(live, stub.RunBalancing, balancing_pb2.RunBalancingRequest())
    ask(live, stub.ApplyRecommendations, balancing_pb2.ApplyRecommendationsRequest(all=True))


def move(live: LiveDatacenter, vm: str, host: str) -> None:
    stub = vrm_pb2_grpc.VrmStub(live.world.network("operator").channel(VRM))
    ask(live, stub.MigrateVm, vrm_pb2.MigrateVmOrder(request_id="move", vm=vm, host=host))


def ask(live: LiveDatacenter, method: Callable[..., Awaitable[Any]], request: object) -> None:
    async def asked() -> None:
        await method(request, timeout=1.0)

    live.simulate(lambda: live.world.run(asked()))


if __name__ == "__main__":
    main(Path(sys.argv[1]) if len(sys.argv) > 1 else Path("docs/pictures"))
