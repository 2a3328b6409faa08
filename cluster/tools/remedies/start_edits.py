"""Edits that order the starts of VMs, so that none gives up before what it needs is there."""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator

from cluster.tools.remedies.changes import FileChange
from cluster.tools.remedies.edits import Edit, Weakness, in_clusters, in_vms
from cluster.tools.remedies.written_file import WrittenDatacenter
from fusion.health.accounts.words import format_span
from fusion.policy.availability.restart_plan import vms_with_ha
from fusion.spec import RestartPriority
from fusion.vms.boot_needs import all_needed

#: Times are multiples of this, with at least half of it to spare, so that other seeds pass too.
_STEP_S = 30.0

_PRIORITIES = (RestartPriority.HIGH, RestartPriority.MEDIUM, RestartPriority.LOW)


def start_after_storage(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    if math.isinf(weakness.late_s):
        return
    restarted = vms_with_ha(weakness.datacenter)
    with_ha = {vm.cluster for vm in weakness.vms if vm.name in restarted}
    changes = _later_autostarts(weakness, file)
    for cluster in weakness.clusters:
        if cluster.name in with_ha and cluster.restart_timeout_s is not None:
            timeout = _with_reserve(cluster.restart_timeout_s + weakness.late_s)
            changes += in_clusters(file, [cluster], "restart_timeout", timeout)
    yield Edit("more HA restart attempts" if with_ha else "a delayed autostart", changes)


def start_after_needs(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    if math.isfinite(weakness.late_s):
        yield Edit("a delayed autostart", _later_autostarts(weakness, file))


def restart_needs_first(weakness: Weakness, file: WrittenDatacenter) -> Iterator[Edit]:
    """Give the needs of each guest a higher priority than it has, as far as there are any."""
    specs = {vm.spec.name: vm.spec for vm in weakness.datacenter.vms}

    def needed_by(vms: Iterable[str]) -> set[str]:
        return all_needed(vms, lambda vm: specs[vm].boot_needs, specs)

    waiting = {vm.name for vm in weakness.vms} & vms_with_ha(weakness.datacenter)
    needed = needed_by(waiting)
    first = {vm for vm in needed if not specs[vm].boot_needs}
    steps = [step for step in (first, needed - first, waiting - needed) if step]
    changes = in_clusters(file, weakness.clusters, "restart_in_steps", True)
    for place, (priority, step) in enumerate(zip(_PRIORITIES, steps, strict=False)):
        is_last = place == len(steps) - 1
        fitting = _PRIORITIES[place:] if is_last else (priority,)
        vms = [specs[vm] for vm in sorted(step) if specs[vm].restart_priority not in fitting]
        changes += in_vms(file, vms, "restart_priority", priority.value)
    if waiting:
        yield Edit("restarts in steps", changes)


def _later_autostarts(weakness: Weakness, file: WrittenDatacenter) -> list[FileChange]:
    with_ha = vms_with_ha(weakness.datacenter)
    vms = [vm for vm in weakness.vms if vm.autostart and vm.name not in with_ha]
    longest_s = max((vm.autostart_delay_s for vm in vms), default=0.0)
    return in_vms(file, vms, "autostart_delay", _with_reserve(longest_s + weakness.late_s))


def _with_reserve(seconds: float) -> str:
    return format_span((round(seconds / _STEP_S) + 1) * _STEP_S)
