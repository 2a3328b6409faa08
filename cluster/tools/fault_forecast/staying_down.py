"""VMs that a fault would leave down, calculated from the present state without a simulation."""

from __future__ import annotations

from collections.abc import Collection

import numpy as np

from cluster.runtime.policies import loading as policy
from cluster.tools.fault_forecast.launchable import launchable
from cluster.tools.fault_forecast.present import Present
from fusion.chaos.faults.kinds import FaultKind, PartyRole
from fusion.chaos.faults.schedule import Fault
from fusion.policy.launch import place_launch
from fusion.studies.losses import Losses


def is_calculable(kind: FaultKind) -> bool:
    """Return whether a fault takes hosts or arrays away for a time, as ``study --lose`` does."""
    spec = kind.spec
    stops_hosts = spec.stops_vms and spec.targets_only(PartyRole.HOST)
    return spec.has_duration and (stops_hosts or spec.stops_array)


def staying_down(now: Present, fault: Fault, hosts: Collection[str]) -> dict[str, str]:
    """Return the VMs that would stay down while ``fault`` lasts, with their reasons.

    ``hosts`` are all hosts that it stops. VMs that are down already are left out.
    """
    datacenter, _ = launchable(now.settled)
    policies = policy.made(policy.sources(datacenter))
    launch = place_launch(datacenter, policies)
    no_demand_mhz = dict.fromkeys(launch.row_of, np.zeros(1))  # loads decide no restart
    losses = Losses(datacenter, launch, policies, no_demand_mhz)
    rows = [row for row, name in enumerate(launch.hosts.names) if name in hosts]
    arrays = fault.targets if fault.kind.spec.stops_array else ()
    return losses.of(fault.kind, rows, arrays).staying_down
