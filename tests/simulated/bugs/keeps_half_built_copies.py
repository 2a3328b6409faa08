"""A destination keeps memory reserved for VMs whose migration has failed."""

from collections.abc import Callable
from contextlib import AbstractContextManager
from typing import Any

from cluster.roles.agent.migration.incoming import IncomingMigration
from tests.simulated.bugs.replacing import replaced

SWEPT = "hosts are cut off"


def _sluggish(true: Callable[[IncomingMigration], None]) -> Any:
    def give_room_up(incoming: IncomingMigration) -> None:
        if incoming.deciding is not None:
            true(incoming)

    return give_room_up


def planted() -> AbstractContextManager[None]:
    return replaced(IncomingMigration, "_release_room", _sluggish)
