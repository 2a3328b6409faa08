"""Hosts that take a VM of the VRM with them when they go out of use."""

from __future__ import annotations

from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.records import Desired, Host, Vm
from fusion.base.reasons import ObstacleKind, blocked_by, with_brief


def vrm_vms_of(inventory: Inventory, host: Host) -> list[Vm]:
    """Return the VMs of the VRM that are to run, and that stop with ``host``."""
    names = inventory.datacenter.manager.vms
    own = (vm for vm in inventory.own_vms.of(host) if vm.name in names)
    return [vm for vm in own if vm.desired is Desired.RUNNING]


def successors(inventory: Inventory, host: Host) -> list[Vm]:
    """Return the other VMs of the VRM that are to run. One of them has to take over."""
    vms = filter(None, map(inventory.vm_named, inventory.datacenter.manager.vms))
    own = inventory.own_vms.of(host)
    return [vm for vm in vms if vm.desired is Desired.RUNNING and vm not in own]


def why_only_vrm(inventory: Inventory, host: Host) -> str:
    """Return the refusal for a ``host`` that has the only VRM; empty if it does not."""
    own = vrm_vms_of(inventory, host)
    if not own or successors(inventory, host):
        return ""
    remedy = "run a second VRM VM on another host (vrm.vms)"
    text = (
        f"the VRM runs only in {own[0].name}, which stops with host {host.name}, so management "
        f"would be down; {remedy}, or accept the outage with --shut-down on this host alone"
    )
    return with_brief(blocked_by(ObstacleKind.SETTING, text), "runs the only VRM", remedy)


def why_no_takeover(inventory: Inventory, host: Host) -> str:
    """Return why no other VM could take over now from the VRM on ``host``; empty if one could."""
    others = successors(inventory, host) if vrm_vms_of(inventory, host) else []
    if not others or any(vm.serves for vm in others):
        return ""
    return f"the VRM in {others[0].name} is not ready to take over"
