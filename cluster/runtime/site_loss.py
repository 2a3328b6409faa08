"""Loss of a whole site, as faults of its parts; both worlds apply them."""

from __future__ import annotations

from cluster.runtime.parties import VRM, VRM_NODES
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.spec import PresentDatacenter

_OF_ARRAYS = (FaultKind.ARRAY_NODE_CRASH, FaultKind.ARRAY_CRASH)


def faults_of_parts(datacenter: PresentDatacenter, lasts_s: float = 0.0) -> list[Fault]:
    """Return faults that together stop a site, with both nodes of each pair.

    The VRM is the first, so that it cannot react to the loss of the others.
    """
    paired = datacenter.standby_vrm
    targets = {
        FaultKind.VRM_CRASH: () if paired else (VRM,),
        FaultKind.VRM_NODE_CRASH: VRM_NODES if paired else (),
        FaultKind.ARRAY_NODE_CRASH: tuple(datacenter.array_nodes),
        FaultKind.ARRAY_CRASH: tuple(each.name for each in datacenter.arrays if not each.standby),
        FaultKind.HOST_CRASH: tuple(each.name for each in datacenter.hosts),
    }
    return [
        Fault(kind, 0.0, lasts_s, names, is_power_cut=kind in _OF_ARRAYS)
        for kind, names in targets.items()
        if names
    ]
