"""Construction of the switch "management is down"."""

from __future__ import annotations

from cluster.roles.vrm.availability.resync import HostResync
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.management.manager_vms import ManagerVms
from cluster.roles.vrm.management.refusals import Refusals
from cluster.roles.vrm.management.switch import ManagementFaults, ManagementSwitch
from cluster.roles.vrm.placement.placer import Placer
from fusion.spec import Datacenter


def build(
    core: Core, datacenter: Datacenter, resync: HostResync, placer: Placer, faults: ManagementFaults
) -> None:
    """Add the switch, unless management can only go down with the process of the VRM."""
    manager, hooks = datacenter.manager, core.hooks
    text = "1 while management is down even though the VRM process is running"
    core.published.gauge(
        "fusion_vrm_management_down", text, lambda: float(bool(core.management.why_down()))
    )
    if manager.needed_for_ha and not manager.vms:
        return
    vms = ManagerVms(core, datacenter, resync)
    switch = ManagementSwitch(core, vms, faults, needed_for_ha=manager.needed_for_ha)
    core.published.wraps.append(Refusals(core, switch, placer).guard)
    hooks.serving.follow(lambda: core.spawn(switch.run()))
    hooks.check_deletable.follow(vms.check_deletable)
    hooks.add_skip_conditions.follow(vms.add_skip_conditions)
    core.management = switch
