"""A datacenter without the routine that a long fault would meet."""

from __future__ import annotations

import math
from dataclasses import replace

from cluster.tools.chaos.simulated.stability_watch import NEVER_S
from fusion.policy.site_groups import LONGEST_S as RAREST_COPIES_S
from fusion.settings.hibernation import NO_PLAN
from fusion.spec import Datacenter, PlannedVm

#: Longest time between two requests of a sender in a run that has to skip.
_LONGEST_INTERVAL_S = 60.0


def without_plans(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` without plans that make, stop or copy VMs after the launch.

    They would be taken for effects of a fault, and its run would never come to rest.
    """

    def unplanned(vm: PlannedVm) -> PlannedVm:
        spec = replace(vm.spec, hibernation=NO_PLAN)
        return replace(vm, spec=spec, created_s=vm.created_s and NEVER_S, deleted_s=math.inf)

    groups = tuple(replace(group, every_s=RAREST_COPIES_S) for group in datacenter.site_groups)
    return replace(datacenter, vms=tuple(map(unplanned, datacenter.vms)), site_groups=groups)


def without_rare_requests(datacenter: Datacenter) -> Datacenter:
    """Return ``datacenter`` in which each client and each VM sends at least once a minute.

    Time is skipped only after several requests of each sender. With one an hour, a run would reach
    its guard first.
    """
    clients = tuple(
        replace(client, every_s=min(client.every_s, _LONGEST_INTERVAL_S))
        for client in datacenter.clients
    )
    requests = tuple(
        replace(request, every_s=min(request.every_s, _LONGEST_INTERVAL_S))
        for request in datacenter.traffic.requests
    )
    traffic = replace(datacenter.traffic, requests=requests)
    return replace(datacenter, clients=clients, traffic=traffic)
