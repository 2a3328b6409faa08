"""Construction of the record of waits."""

from __future__ import annotations

from collections.abc import Collection

from cluster.roles.vrm.availability.build import AvailabilityParts
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.records import Vm
from cluster.roles.vrm.inventory.wait_log import FIRST_SEEN
from cluster.roles.vrm.waits.array_waits import ArrayWaits
from cluster.roles.vrm.waits.host_boots import HostBoots
from cluster.roles.vrm.waits.restart_estimates import RestartEstimator
from cluster.roles.vrm.waits.room_estimates import RoomEstimator
from cluster.roles.vrm.waits.service import WaitsService
from cluster.roles.vrm.waits.site_power import SitePowerWatch
from cluster.roles.vrm.waits.vm_conditions import VmConditions
from cluster.roles.vrm.waits.watch import WaitWatch
from cluster.runtime.power import Power


def build(
    core: Core, power: Power, availability: AvailabilityParts, without_witness: Collection[str]
) -> None:
    """Record waits at each sweep for silent hosts, and whenever a failover takes a step.

    ``without_witness`` always has the array pairs that cannot take over for that reason.
    """
    site_power = SitePowerWatch(core, power, availability.heartbeats)
    boots = HostBoots(core, power, site_power)
    conditions = VmConditions(core, boots)
    arrays = ArrayWaits(availability.heartbeats, site_power, without_witness)

    def lost_vms() -> dict[Vm, float]:
        stopped = dict.fromkeys(conditions.stopped_vms(), FIRST_SEEN)
        return stopped | dict(availability.silent_hosts.lost_vms())

    room = RoomEstimator(core, availability.restarts.placer)
    priorities = availability.restarts.priorities
    estimator = RestartEstimator(core, boots, arrays, availability.given_up, room, priorities)
    watch = WaitWatch(core, estimator, lost_vms)
    core.hooks.declare_waits.follow(conditions.declare_waits)
    core.hooks.swept.follow(boots.poll_power)
    core.hooks.swept.follow(site_power.poll)
    core.hooks.swept.follow(watch.update)
    core.hooks.waits_changed.follow(watch.update_soon)
    core.published.serve(WaitsService(core, watch))
    text = "VMs that currently can't run or be restarted, by what they are waiting for"
    core.published.gauge("fusion_vrm_open_waits", text, watch.count_open, "cause")
