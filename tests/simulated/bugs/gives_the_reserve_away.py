"""Power management switches off hosts that admission control keeps for failures."""

from contextlib import AbstractContextManager, ExitStack
from typing import Any

from cluster.roles.vrm.availability.admission_control import AdmissionControl
from fusion.spec import ClusterSpec
from tests.simulated.bugs.replacing import replaced
from tests.support.placement.balanced_datacenter import often_planned_datacenter
from tests.support.worlds.trial import STORED_PLAN

SEEDS = 6
FIRST = 6
DATACENTER = often_planned_datacenter
PLAN = STORED_PLAN


def _all_but_one(_: Any) -> Any:
    def spares(admission: AdmissionControl, cluster: ClusterSpec) -> int:
        return len(admission._members(cluster)) - 1

    return spares


def planted() -> AbstractContextManager[Any]:
    bugs = ExitStack()
    bugs.enter_context(replaced(AdmissionControl, "spares", _all_but_one))
    bugs.enter_context(replaced(AdmissionControl, "check_without", lambda _: lambda *_, **__: None))
    return bugs
