"""The VRM takes VMs that are being configured for hibernating ones, and never restarts them."""

from contextlib import AbstractContextManager
from typing import Any

from cluster.roles.vrm.availability.high_availability import HighAvailability
from cluster.roles.vrm.inventory.holds import Hold
from tests.simulated.bugs.replacing import replaced
from tests.support.worlds.trial import STORED_PLAN, stored_datacenter

SEEDS, FIRST = 10, 6
PLAN, DATACENTER = STORED_PLAN, stored_datacenter


def _careless(true: Any) -> Any:
    def fail_over(parts: Any, host: Any, cause: Any, last_seen_s: float, vms: Any = None) -> None:
        found = parts.core.inventory.vms_on(host) if vms is None else vms
        true(
            parts,
            host,
            cause,
            last_seen_s,
            [vm for vm in found if vm.holds.holder(Hold.CHANGE) is None],
        )

    return fail_over


def planted() -> AbstractContextManager[None]:
    return replaced(HighAvailability, "fail_over", _careless)
