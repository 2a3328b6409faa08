"""Phrases on failures that a cluster cannot tolerate, the same in all answers of studies."""

from __future__ import annotations

from collections.abc import Mapping
from math import isfinite

from cluster.studies.resource_names import format_filling, resource_name
from fusion.base.names import format_names
from fusion.studies.capacity.local_needs import why_stranded
from fusion.studies.filling import Share
from fusion.studies.loss_results import OF_BOUND_VMS, Lack
from fusion.studies.management import ONE_HOST
from fusion.studies.tolerance import Obstacle
from fusion.units import format_count

#: Racks that a sentence names.
_MOST_NAMED = 3

_OF_ROOM = Lack.HOST, Lack.MEMORY, Lack.CPU, Lack.LIMITS


def why_no_host_may_fail(obstacle: Obstacle, loss: Share) -> str:
    """Return the reason for a cluster whose VMs need the share ``loss`` after a host failure."""
    if obstacle.lack is Lack.QUORUM:
        return "it loses quorum if any one host dies"
    resource = resource_name(loss.resource)
    without = f"without {obstacle.hosts[0]}, "
    is_too_small = obstacle.lack in _OF_ROOM and loss.share > 1
    if is_too_small and not isfinite(loss.share):
        return f"{without}no {resource} is left for its VMs"
    if is_too_small:
        restart = ", and can restart only by overfilling hosts" * (obstacle.lack is Lack.MEMORY)
        return f"{without}its VMs need {format_filling(loss.share)} of the {resource}{restart}"
    concerns_any_host = obstacle.lack in OF_BOUND_VMS
    return _what_happens(obstacle) if concerns_any_host else without + _what_happens(obstacle)


def why_racks_must_not_fail(racks: Mapping[str, Obstacle]) -> str:
    """Return a sentence on the ``racks`` of a cluster, with the reason for the first."""
    rack, obstacle = next(iter(racks.items()))
    if len(racks) == 1:
        return f"rack {rack} is critical: without it, {_what_happens(obstacle)}"
    names = format_names(list(racks), _MOST_NAMED)
    return f"racks {names} are critical: without {rack}, {_what_happens(obstacle)}"


def _what_happens(obstacle: Obstacle) -> str:
    vms = format_count(obstacle.vms, "VM")
    return {
        Lack.QUORUM: "the cluster loses quorum",
        Lack.MANAGEMENT: ONE_HOST,
        Lack.STORAGE: f"{vms} would lose disk access",
        Lack.COPY: why_stranded(obstacle),
        Lack.HA_FOR_COPY: why_stranded(obstacle),
        Lack.LOCAL_DISKS: (
            f"{obstacle.vms:,} of its VMs can run on only one host, and local volumes go down "
            "with their host; set belongs_to_host on VMs that are part of their host"
        ),
        Lack.PINNED_HOST: f"{obstacle.vms:,} of its VMs can run on only one host",
        Lack.RULE: "affinity rules leave some of its VMs without a host",
        Lack.HOST: "some of its VMs don't fit on any host",
        Lack.MEMORY: f"its VMs can restart only by overfilling {obstacle.part}",
        Lack.CPU: f"{obstacle.part} is short of CPU",
        Lack.POOL: obstacle.clause,
        Lack.LIMITS: "its VMs exceed the limits",
    }[obstacle.lack]
