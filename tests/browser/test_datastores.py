"""The storage view while datastores grow, come and go, with shared and limited volumes."""

from __future__ import annotations

from typing import Any

from cluster.files.datacenter import load
from cluster.roles.vrm.agents.datastore_log import DatastoreLog
from cluster.rpc.v1 import common_pb2, shared_volumes_pb2, volumes_pb2
from cluster.rpc.v1.datastores_pb2 import DatastoreOrder
from cluster.rpc.v1.datastores_pb2_grpc import DatastoresStub
from cluster.rpc.v1.shared_volumes_pb2_grpc import ReservationsStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.parties import VRM
from fusion.spec import GIB
from tests.browser.browser import Page, needs_chromium
from tests.browser.simulated import LiveDatacenter, launched

pytestmark = needs_chromium


def order(live: LiveDatacenter, stub: Any, method: str, request: object) -> None:
    async def asked() -> None:
        channel = live.world.network("operator").channel(VRM)
        await getattr(stub(channel), method)(request, timeout=2.0)

    live.simulate(lambda: live.world.run(asked()))
    live.wait(2)


def share(live: LiveDatacenter) -> None:
    """Give both databases a volume with a limit, which the second one reserves."""
    new = volumes_pb2.CreateVolumeOrder(name="quorum", size_bytes=8 * GIB, thick=True, shared=True)
    order(live, VolumesStub, "CreateVolume", new)
    for vm in ("db-1", "db-2"):
        order(
            live, VolumesStub, "AttachVolume", volumes_pb2.AttachVolumeOrder(volume="quorum", vm=vm)
        )
    limit = volumes_pb2.LimitVolumeOrder(volume="quorum", qos=common_pb2.VolumeQos(write_iops=500))
    order(live, VolumesStub, "LimitVolume", limit)
    for action in ("REGISTER", "RESERVE"):
        change = shared_volumes_pb2.ChangeReservationOrder(volume="quorum", vm="db-2")
        change.command.action = shared_volumes_pb2.ReservationAction.Value(
            f"RESERVATION_ACTION_{action}"
        )
        order(live, ReservationsStub, "ChangeReservation", change)


def test_storage_follows_datastores_and_shared_volumes(page: Page) -> None:
    with launched(load("growth"), for_s=75) as live:
        page.open(live.url, "storage")
        page.shows("with the free device lun-2")
        order(
            live,
            DatastoresStub,
            "ExpandDatastore",
            DatastoreOrder(datastore="gold", devices=["lun-2"]),
        )
        order(
            live, DatastoresStub, "CreateDatastore", DatastoreOrder(datastore="tin", size_bytes=GIB)
        )
        live.wait(6)
        share(live)
        log = live.world.vrm_facts.part(DatastoreLog)
        live.simulate(lambda: log.close("silver", "it is being evacuated"))
        live.wait(12)
        for text in (
            "Expanded from 512",
            "tin",
            "closed to new volumes because it is being evacuated",
        ):
            page.shows(text, ".array")
        page.shows("reserved by db-2", "aside")
        page.shows("at most 500 writes/s per VM", "aside")
        order(live, DatastoresStub, "DeleteDatastore", DatastoreOrder(datastore="tin"))
        live.wait(6)
        page.until("the datastore to go", "document.querySelectorAll('.store').length === 2")
        page.leave()
