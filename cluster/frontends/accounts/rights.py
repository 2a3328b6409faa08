"""Rights that routes require, and the roles that every datacenter has."""

from __future__ import annotations

from enum import StrEnum


class Right(StrEnum):
    """Permission for a group of operations. Each route names the one that it requires."""

    VIEW = "view"  # all lists, details, metrics and alarms
    USE_VMS = "vm.use"  # start, stop, reboot, pause, resume, hibernate
    MANAGE_VMS = "vm.manage"  # create, change, clone, migrate, delete; snapshots and templates
    MANAGE_STORAGE = "storage.manage"  # volumes and datastores
    MANAGE_NETWORKS = "network.manage"
    MANAGE_HOSTS = "host.manage"  # hosts and clusters
    MANAGE_ALARMS = "alarm.manage"  # acknowledge, clear, thresholds
    MANAGE_USERS = "user.manage"  # users and roles


ADMINISTRATOR = "administrator"

BUILT_IN_ROLES: dict[str, frozenset[Right]] = {
    ADMINISTRATOR: frozenset(Right),
    "operator": frozenset(Right) - {Right.MANAGE_USERS},
    "viewer": frozenset({Right.VIEW}),
}
