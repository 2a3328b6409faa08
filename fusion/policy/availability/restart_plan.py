"""Restart plans: who starts a VM after it was lost or stopped, and in which timed steps.

The VRM follows ``restart_plan``, and status, forecasts, surveys, studies and experiments read the
same plan. Code that only asks whether HA restarts a VM calls ``ha_restarts``, its first rule.
"""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from enum import Enum, IntEnum, auto
from typing import NamedTuple

from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.steps import Step
from fusion.spec import (
    ClusterSpec,
    Datacenter,
    HostSpec,
    Manager,
    RestartPriority,
    ShutdownPolicy,
    VmSpec,
)

RESTART_TIMEOUT_KEY = "clusters.restart_timeout"
AUTOSTART_TIMEOUT_KEY = "clusters.autostart_timeout"

#: Longest time for which `restart_in_steps` waits for VMs of a higher priority, as in vSphere.
PRIORITY_TIMEOUT_S = 600.0


class Starter(Enum):
    """Party that starts a VM again."""

    HA = auto()  # on any suitable host
    HOST = auto()  # its own host, once that is back
    OPERATOR = auto()


class Stop(IntEnum):
    """Event that has stopped a VM. The VRM stores these numbers."""

    FAILURE = 1  # of its host
    POWER_CUT = 2  # hosts and arrays have to boot too
    HOST_REBOOT = 3  # this and the next two: an orderly shutdown with its host
    HOST_POWER_OFF = 4
    MAINTENANCE = 5
    ORDER = 6  # an operator has stopped the VM itself


class NoHa(NamedTuple):
    """Reason why HA leaves a VM off, and the key of the file that has this effect."""

    reason: str
    key: str


@dataclass(frozen=True, slots=True, kw_only=True)
class RestartPlan:
    """The return of one VM. Each step has its longest time, given a host with room."""

    starter: Starter
    #: Steps until a start is safe and possible: fencing, and the boots of hosts and arrays.
    preparation: tuple[Step, ...]
    #: Plain timers that follow. The VRM waits them out, one after another.
    delays: tuple[Step, ...] = ()
    #: Steps from the request for a host until the guest works. The last is its boot.
    start: tuple[Step, ...]
    #: How long the start waits for an array before it gives up, and the file key that sets this.
    timeout_s: float = math.inf
    timeout_key: str = ""

    @property
    def steps(self) -> tuple[Step, ...]:
        return *self.preparation, *self.delays, *self.start

    @property
    def delay_s(self) -> float:
        return sum((step.lasts_s for step in self.delays), 0.0)

    @property
    def boot_s(self) -> float:
        return self.start[-1].lasts_s

    @property
    def is_autostart(self) -> bool:
        return self.timeout_key == AUTOSTART_TIMEOUT_KEY

    def with_delay(self, delay: Step) -> RestartPlan:
        """Return the plan with one more delay, unless that takes no time."""
        return replace(self, delays=(*self.delays, delay)) if delay.lasts_s else self

    def alone(self) -> RestartPlan:
        """Return the plan for the case that no other VM is waiting for its restart."""
        start = (
            replace(it, lasts_s=0.0) if it.cause is WaitCause.QUEUE else it for it in self.start
        )
        return replace(self, start=tuple(start))

    def lasts_s(self, *, without: Collection[WaitCause] = ()) -> float:
        """Return the time of all steps, except for those with the causes ``without``."""
        return sum((step.lasts_s for step in self.steps if step.cause not in without), 0.0)


def restart_plan(
    vm: VmSpec,
    cluster: ClusterSpec,
    datacenter: Datacenter,
    stop: Stop = Stop.FAILURE,
    host: HostSpec | None = None,
) -> RestartPlan:
    """Return how ``vm`` comes back after ``stop``. Without ``host``, the host boot takes 0 s."""
    host_boot = Step(WaitCause.HOST_BOOT, host.name if host else "", host.boot_s if host else 0.0)
    fencing = Step(WaitCause.FENCING, host_boot.subject, datacenter.lease_s)
    cold_start: tuple[Step, ...] = ()
    if stop is Stop.POWER_CUT:
        # An array that has booted knows no leases, so it fences each VM for a whole one.
        controllers = () if vm.belongs_to_host else controller_boot(vm.arrays, datacenter)
        cold_start = (host_boot, *controllers, *_array_boot(vm, datacenter), fencing)

    starter = _starter(vm, cluster, datacenter.manager, stop)
    plan = RestartPlan(
        starter=starter, preparation=cold_start or (host_boot,), start=(guest_boot(vm),)
    )
    if _is_managed_by_ha(vm, cluster, stop):
        timeout_s = _limit_s(cluster.restart_timeout_s)
        plan = replace(plan, timeout_s=timeout_s, timeout_key=RESTART_TIMEOUT_KEY)
    elif starter is Starter.HOST and not vm.belongs_to_host:
        # A controller VM may serve the storage itself, so it never times out.
        timeout_s = _limit_s(cluster.autostart_timeout_s)
        plan = replace(plan, timeout_s=timeout_s, timeout_key=AUTOSTART_TIMEOUT_KEY)
        plan = plan.with_delay(Step(WaitCause.START_DELAY, vm.name, vm.autostart_delay_s))
    if starter is Starter.HA:
        start = _queue(vm, cluster), guest_boot(vm)
        plan = replace(plan, preparation=cold_start or (fencing,), start=start)
    return plan


def autostart_turns[Vm](
    plans: Mapping[Vm, RestartPlan], cluster: ClusterSpec, host: str
) -> Iterator[tuple[Vm, Step]]:
    """Yield each autostart among the ``plans`` of one host, with its wait for the earlier ones.

    That wait is the last delay of its plan. VMs with equal delays start in the given order.
    """
    free_s = 0.0
    for vm, plan in sorted(plans.items(), key=lambda it: it[1].delay_s):
        if cluster.autostart_gap_s and plan.is_autostart:
            start_s = max(plan.delay_s, free_s)
            yield vm, Step(WaitCause.START_TURN, host, start_s - plan.delay_s)
            free_s = start_s + cluster.autostart_gap_s


def _starter(vm: VmSpec, cluster: ClusterSpec, manager: Manager, stop: Stop) -> Starter:
    if _is_managed_by_ha(vm, cluster, stop):
        return Starter.HOST if stop is Stop.HOST_REBOOT else Starter.HA
    returns_with_host = vm.autostart or vm.belongs_to_host or vm.name in manager.vms
    return Starter.HOST if returns_with_host and stop is not Stop.ORDER else Starter.OPERATOR


def waits_for_reboot(vm: VmSpec, cluster: ClusterSpec, stop: Stop) -> bool:
    """Return whether HA freezes ``vm`` as soon as ``stop`` is requested, until its host is back."""
    return stop is Stop.HOST_REBOOT and _is_managed_by_ha(vm, cluster, stop)


def _is_managed_by_ha(vm: VmSpec, cluster: ClusterSpec, stop: Stop) -> bool:
    """Return whether HA still wants ``vm`` to run after ``stop``."""
    if stop in (Stop.HOST_REBOOT, Stop.HOST_POWER_OFF):
        is_wanted = cluster.shutdown_policy is ShutdownPolicy.CONDITIONAL
    else:
        is_wanted = stop in (Stop.FAILURE, Stop.POWER_CUT)
    return is_wanted and ha_restarts(vm, cluster)


def stops_with_host(vm: VmSpec, manager: Manager) -> bool:
    """Return whether ``vm`` stops whenever its host goes out of use, instead of being moved."""
    return vm.belongs_to_host or (bool(vm.pinned_to) and vm.name in manager.vms)


def why_no_ha(vm: VmSpec, cluster: ClusterSpec) -> NoHa | None:
    """Return why HA does not restart ``vm`` after a failure; None if it does."""
    if not cluster.ha:
        return NoHa(f"HA is off for cluster {cluster.name}", "clusters.ha")
    if not vm.ha:
        return NoHa("HA is off for this VM", "vms.ha")
    if not vm.volumes:  # nothing could fence it
        return NoHa("it has no volumes", "vms.volumes")
    return None


def ha_restarts(vm: VmSpec, cluster: ClusterSpec) -> bool:
    """Return whether HA restarts ``vm`` after a failure."""
    return why_no_ha(vm, cluster) is None


def vms_with_ha(datacenter: Datacenter) -> frozenset[str]:
    """Return the names of the VMs that HA restarts after a failure."""
    clusters = {cluster.name: cluster for cluster in datacenter.clusters}
    specs = (vm.spec for vm in datacenter.vms)
    return frozenset(vm.name for vm in specs if ha_restarts(vm, clusters[vm.cluster]))


def restart_plans(
    datacenter: Datacenter, stop: Stop = Stop.FAILURE, placement: Mapping[str, str] | None = None
) -> dict[str, RestartPlan]:
    """Return the plan of each VM by its name.

    A VM without a host in ``placement`` gets the host of its cluster that boots longest. It
    takes turns with the autostarts of its initial host, or with all others that have none.
    """
    clusters = {cluster.name: cluster for cluster in datacenter.clusters}
    hosts = {host.name: host for host in datacenter.hosts}
    slowest = {host.cluster: host for host in sorted(hosts.values(), key=lambda it: it.boot_s)}
    plans = {}
    by_host: dict[tuple[str, str], dict[str, RestartPlan]] = {}
    for planned in datacenter.vms:
        vm = planned.spec
        placed = (placement or {}).get(vm.name, "")
        host = hosts.get(placed, slowest.get(vm.cluster))
        plan = plans[vm.name] = restart_plan(vm, clusters[vm.cluster], datacenter, stop, host)
        if plan.is_autostart and planned.start:
            by_host.setdefault((vm.cluster, placed or planned.initial_host), {})[vm.name] = plan
    for (cluster, host_name), own in by_host.items():
        for name, turn in autostart_turns(own, clusters[cluster], host_name):
            plans[name] = plans[name].with_delay(turn)
    return plans


def guest_boot(vm: VmSpec) -> Step:
    """Return the last step of every plan, which is also all of a reboot in place."""
    return Step(WaitCause.GUEST_BOOT, vm.name, vm.limited_boot_s)


def controller_boot(arrays: Iterable[str], datacenter: Datacenter) -> tuple[Step, ...]:
    """Return the boot of the slowest controller of the pools among ``arrays``, if they have any."""
    pools = filter(None, map(datacenter.pools.get, arrays))
    if not (names := {vm for pool in pools for _, vm in pool.controllers}):
        return ()
    vms = (each.spec for each in datacenter.vms if each.spec.name in names)
    slowest = max(vms, key=lambda vm: vm.boot_s, default=None)
    return (Step(WaitCause.CONTROLLER_BOOT, slowest.name, slowest.boot_s),) if slowest else ()


def _array_boot(vm: VmSpec, datacenter: Datacenter) -> tuple[Step, ...]:
    """Return the boot of the VM's slowest array, if any takes time."""
    arrays = (array for array in datacenter.arrays if array.boot_s and array.name in vm.arrays)
    slowest = max(arrays, key=lambda array: array.boot_s, default=None)
    return () if slowest is None else (Step(WaitCause.ARRAY_BOOT, slowest.name, slowest.boot_s),)


def _queue(vm: VmSpec, cluster: ClusterSpec) -> Step:
    """Return the wait for higher priorities. Only the VRM knows how many other VMs are waiting."""
    waits_for_others = cluster.restart_in_steps and vm.restart_priority is not RestartPriority.HIGH
    return Step(WaitCause.QUEUE, vm.name, PRIORITY_TIMEOUT_S if waits_for_others else 0.0)


def _limit_s(timeout_s: float | None) -> float:
    return math.inf if timeout_s is None else timeout_s
