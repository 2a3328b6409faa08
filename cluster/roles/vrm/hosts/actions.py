"""Actions on hosts, and the treatment of their VMs."""

from __future__ import annotations

from enum import StrEnum

from cluster.roles.vrm.tasks.tasks import Task
from fusion.policy.availability.restart_plan import Stop


class HostAction(StrEnum):
    """Operations on a host; the values are kinds of tasks."""

    POWER_ON = "host.power-on"
    POWER_OFF = "host.power-off"
    REBOOT = "host.reboot"
    ENTER_MAINTENANCE = "host.enter-maintenance"
    EXIT_MAINTENANCE = "host.exit-maintenance"
    ADD = "host.add"
    REMOVE = "host.remove"


class VmsOfHost(StrEnum):
    """Treatment of the VMs of a host that is powered off or enters maintenance."""

    REFUSE = "refuse"  # there must be none
    SHUT_DOWN = "shut-down"
    MIGRATE = "migrate"
    MIGRATE_WITH_DISKS = "migrate-with-disks"
    ABANDON = "abandon"

    @property
    def migrates(self) -> bool:
        return self in (VmsOfHost.MIGRATE, VmsOfHost.MIGRATE_WITH_DISKS)


def stop_by(task: Task) -> Stop:
    """Return the kind of stop for the VMs that the ``task`` of a host shuts down."""
    stops = {HostAction.REBOOT: Stop.HOST_REBOOT, HostAction.POWER_OFF: Stop.HOST_POWER_OFF}
    return stops.get(HostAction(task.kind), Stop.MAINTENANCE)
