"""The VRM forgets to let a VM go after a change that its host refused, or that took long."""

from contextlib import AbstractContextManager
from typing import Any

from cluster.roles.vrm.inventory.holds import VmHolds
from tests.simulated.bugs.replacing import replaced

SEEDS = 3


def _forgetful(true: Any) -> Any:
    def drop(holds: Any, task: Any) -> None:
        if task.number % 3:
            true(holds, task)

    return drop


def planted() -> AbstractContextManager[None]:
    return replaced(VmHolds, "drop", _forgetful)
