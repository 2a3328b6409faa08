"""Refusal of operations that a VM with a shared volume cannot take part in."""

from __future__ import annotations

from enum import StrEnum

from cluster.roles.vrm.inventory.records import Vm
from fusion.base.reasons import ObstacleKind, blocked_by
from fusion.errors import Refused


class NotForMembers(StrEnum):
    """Operations that are refused, each with its reason."""

    SNAPSHOT = (
        "you can't take or restore snapshots of it: older memory would overwrite newer entries"
    )
    CLONE = "it can't be cloned or become a template: a clone wouldn't be a member"
    EXPORT = "it can't be exported: an imported VM wouldn't be a member"
    STANDBY = "it can't have a standby: a takeover repeats writes, which may conflict by then"
    SITE = "it can't be copied to another site: other VMs would keep writing during the copy"


def is_member(vm: Vm) -> bool:
    """Return whether ``vm`` has a shared volume."""
    return any(volume.shared for volume in vm.spec.volumes)


def check_no_member(vm: Vm, operation: NotForMembers) -> None:
    """Raise ``Refused`` if ``vm`` has a shared volume."""
    for volume in vm.spec.volumes:
        if volume.shared:
            raise Refused(
                blocked_by(
                    ObstacleKind.DISKS,
                    f"VM {vm.title} uses shared volume {volume.name or volume.id}, so "
                    f"{operation}; detach the volume first",
                )
            )
