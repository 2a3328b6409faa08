"""The list of faults is the same for each process that reads it."""

import asyncio
from unittest.mock import AsyncMock, Mock

from cluster.roles.faults.inventory import InventoryClient
from cluster.roles.faults.service import FaultService
from cluster.runtime.faults import StartedFault
from cluster.runtime.injector import Health
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from tests.support.storage.local_disks import described


def test_a_fault_of_another_process_names_the_programs_that_it_misses(tmp_path, monkeypatch):
    fault = Fault(FaultKind.FULL_DATASTORE, 0.0, 0.0, ("ssd.h1",))
    world = Mock(health=AsyncMock(return_value=Health(True, "full")))
    world.under_way.return_value = [StartedFault("fault-1", fault)]
    world.datacenter.return_value = described(tmp_path)
    monkeypatch.setattr(
        InventoryClient, "unaffected_programs", AsyncMock(return_value={"v1": "it writes"})
    )
    (listed,) = asyncio.run(FaultService(world, Mock()).under_way())
    assert listed.health.missed == ("v1",)
