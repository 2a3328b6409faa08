"""Better first hosts for the VMs of a design, by the code that places VMs in a move.

A launch places VMs in the order of the file. Nobody chose that order for the new hardware, so it
must not decide whether the VMs fit, or whether a host may fail.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from dataclasses import replace

import numpy as np

from fusion.arrays import Floats
from fusion.policy.launch import place_launch
from fusion.policy.planned_copies import PlannedCopies
from fusion.spec import Datacenter
from fusion.studies.capacity.limits import UNLIMITED
from fusion.studies.loss_results import Lack
from fusion.studies.relocation.arrivals import arrive
from fusion.studies.relocation.joined import Site
from fusion.studies.tolerance import Tolerance
from fusion.vms.guest.expected import expected_mhz

#: Lacks that depend on which VMs share a host.
_OF_PLACEMENT = Lack.RULE, Lack.HOST, Lack.MEMORY, Lack.CPU


def troubles(datacenter: Datacenter) -> dict[str, tuple[int, bool]]:
    """Return the clusters in which another placement might help, with their number of VMs without
    room, and whether a host failure is too much for them. Smaller values are better.
    """
    launch = place_launch(datacenter, {})
    tolerance = Tolerance(datacenter, launch, {}, _demand_mhz(datacenter))
    homeless = [launch.requests[vm].cluster for vm in launch.why_none]
    found = {
        name: (homeless.count(name), tolerance.of_hosts(name, _OF_PLACEMENT) is not None)
        for name in (cluster.name for cluster in datacenter.clusters if not cluster.policy)
    }
    return {name: trouble for name, trouble in found.items() if any(trouble)}


def arranged(datacenter: Datacenter, movable: Collection[str]) -> Mapping[str, str]:
    """Return a host for those ``movable`` VMs that fit, while all others stay where they start."""
    staying = tuple(vm for vm in datacenter.vms if vm.spec.name not in movable)
    before = place_launch(replace(datacenter, vms=staying), {})
    _, launch = arrive(
        Site(datacenter, _demand_mhz(datacenter)),
        before,
        {vm.spec.cluster for vm in datacenter.vms if vm.spec.name in movable},
        dict.fromkeys(movable, 0),
        UNLIMITED,
        unstored={},
        to_copies=PlannedCopies(datacenter).move_requests,
        policies={},
    )
    return {vm: launch.empty.names[row] for vm, row in launch.row_of.items() if vm in movable}


def _demand_mhz(datacenter: Datacenter) -> dict[str, Floats]:
    return {vm.spec.name: np.array([expected_mhz(vm.spec)]) for vm in datacenter.vms if vm.start}
