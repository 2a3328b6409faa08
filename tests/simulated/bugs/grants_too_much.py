"""Processor sharing grants slightly more than the capacity of a contended host."""

from contextlib import AbstractContextManager
from typing import Any

from fusion.hosts.compute import processors
from fusion.hosts.compute.sharing import Sharing
from tests.simulated.bugs.replacing import replaced

SEEDS = 1


def _generous(true: Any) -> Any:
    def share_cpu(capacity_mhz: Any, host_row: Any, **vms: Any) -> Sharing:
        sharing: Sharing = true(capacity_mhz * 1.01, host_row, **vms)
        return sharing

    return share_cpu


def planted() -> AbstractContextManager[None]:
    return replaced(processors, "share_cpu", _generous)
