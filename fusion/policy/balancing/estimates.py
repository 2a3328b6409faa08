"""Estimates for plans of a cluster, from its settings and the sizes of its VMs."""

from __future__ import annotations

from fusion.migration.contention import duration_s
from fusion.migration.endpoints import Endpoint
from fusion.migration.forecast import Guest
from fusion.policy.balancing.load_samples import PER_INTERVAL
from fusion.policy.balancing.state import VmColumns
from fusion.policy.rules import matches
from fusion.settings.balancing import Automation
from fusion.settings.migration import HANDOVER_S, MigrationSettings
from fusion.spec import ClusterSpec, VmSpec

#: Time for which a move counts at least: its effect outlasts a short interval.
LEAST_HORIZON_S = 300.0

#: Share of an interval in which migrations can run, since plans and starts take time too.
USABLE = 0.8


def automations_of(cluster: ClusterSpec) -> set[Automation]:
    """Return the automations that apply to moves of VMs in ``cluster``."""
    exceptions = cluster.balancing.exceptions
    return {cluster.balancing.automation, *(each.automation for each in exceptions)}


def planned_automations(cluster: ClusterSpec) -> list[Automation]:
    """Return the automations that apply to anything in ``cluster``, automatic first.

    A cluster without balancing is planned only on request: for an operator.
    """
    used = {*automations_of(cluster), cluster.power.automation}
    order = [Automation.AUTOMATIC, Automation.MANUAL]
    return [each for each in order if each in used] or order[1:]


def sampled_every_s(cluster: ClusterSpec, heartbeat_s: float) -> float:
    """Return the time between two samples of loads that ``cluster`` needs."""
    return max(cluster.balancing.interval_s / PER_INTERVAL, heartbeat_s)


def automation_of(cluster: ClusterSpec, vm: str) -> Automation:
    """Return the automation that applies to the VM of that name: the first exception, if any.

    Where a cluster is not balanced, VMs move only to empty hosts that are switched off.
    """
    for exception in cluster.balancing.exceptions:
        if matches((exception.vms,), vm):
            return exception.automation
    return cluster.balancing.automation if cluster.drs else cluster.power.automation


def expected_s(vm: VmSpec, load_mhz: float, settings: MigrationSettings, host: Endpoint) -> float:
    """Return the duration of a migration of ``vm`` alone, from ``host`` to one like it."""
    # Loads are rounded, so that few forecasts serve many VMs.
    pace = vm.memory.pace(round(min(load_mhz / vm.cpu_mhz, 1.0) * 10) / 10)
    return duration_s(Guest.of(vm, pace), settings, host, host)


def pause_s(vm: VmSpec) -> float:
    """Return the downtime that a plan charges for a migration of ``vm``."""
    return HANDOVER_S + (vm.shutdown_s + vm.limited_boot_s if vm.container else 0.0)


def possible_moves(cluster: ClusterSpec, vms: VmColumns, hosts: int) -> int:
    """Return the number of migrations that can finish within an interval.

    Links are shared, so a host has one VM after the other, whatever number migrates at a time.
    """
    mean_s = float(vms.duration_s.mean()) if len(vms.names) else 1.0
    each = USABLE * cluster.balancing.interval_s / max(mean_s, HANDOVER_S)
    return max(1, int(min(each * max(hosts // 2, 1), 1e6)))
