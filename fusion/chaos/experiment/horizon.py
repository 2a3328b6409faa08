"""The horizon: the time after which any fault or order has had its effects.

It comes from the timers of the datacenter, and has no rule for any kind of fault. Timers that only
set the length of an outage, such as boots and takeovers, are left out: an outage that has begun
shows by itself.
"""

from __future__ import annotations

import math
from collections.abc import Iterator
from fnmatch import fnmatchcase

from fusion.availability.alarms import ALARMS
from fusion.availability.services.clients import frequent
from fusion.availability.services.probed import with_probes
from fusion.chaos.experiment.downtime_figure import is_of_vms
from fusion.chaos.experiment.figures import FIGURES, FigureScope
from fusion.chaos.experiment.missing_requests import is_of_requests
from fusion.chaos.experiment.spec import Condition, Experiment
from fusion.health.accounts.causes import WaitCause
from fusion.policy.availability import failover_times
from fusion.policy.availability.restart_plan import Stop, restart_plans
from fusion.settings.guest_faults import HANG_DETECTED_S
from fusion.spec import Datacenter, Durability


def horizon_s(experiment: Experiment, datacenter: Datacenter) -> float:
    """Return the time within which an effect has begun, and the conditions can have seen it."""
    second = datacenter.second_site
    sites = (datacenter,) if second is None else (datacenter, second.datacenter)
    noticed_s = max(_longest_wait_s(experiment, site) + _notice_s(site) for site in sites)
    return noticed_s + request_s(experiment, datacenter)


def request_s(experiment: Experiment, datacenter: Datacenter) -> float:
    """Return the time within which each sender behind the conditions has ended another request."""
    datacenter = with_probes(datacenter)
    turns_s = (turn_s for each in experiment.conditions for turn_s in _turns_s(each, datacenter))
    return max(turns_s, default=0.0)


def _longest_wait_s(experiment: Experiment, site: Datacenter) -> float:
    pairs = filter(None, (vm.spec.fault_tolerance for vm in site.vms))
    quorums = filter(None, (cluster.quorum for cluster in site.clusters))
    return max(
        site.lease_s + failover_times.isolation_delay_s(site),
        site.lease_s + failover_times.storage_delay_s(site),
        failover_times.stall_s(site),
        HANG_DETECTED_S,
        *(quorum.watchdog_s + failover_times.counting_s(site) for quorum in quorums),
        *(pair.timeout_s for pair in pairs),
        *_late_disk_timeouts_s(experiment, site),
        *(wait_s for each in experiment.conditions for wait_s in _slow_waits_s(each, site)),
    )


def _late_disk_timeouts_s(experiment: Experiment, site: Datacenter) -> Iterator[float]:
    """Yield the disk timeouts that can begin an outage, and do not only lengthen one.

    That takes a lasting fault, and a guest on a blocked pool that answers without its disks.
    """
    if not any(fault.to_the_end for fault in experiment.faults):
        return
    answering = {each.vm for each in site.clients if each.durability is not Durability.DISK}
    answering.update(each.receiver for each in site.traffic.requests)
    for vm in site.vms:
        if vm.spec.name in answering and not site.pools.keys().isdisjoint(vm.spec.arrays):
            yield vm.spec.disk_timeout_s


def _slow_waits_s(condition: Condition, site: Datacenter) -> Iterator[float]:
    """Yield the waits of background work that ``condition`` is about. They can take hours."""
    if condition.figure == "copy_age_s" or _limits_alarms(condition, "site.*"):
        yield from (2 * group.every_s for group in site.site_groups)
    if condition.figure == "datastore_used_share" or _limits_alarms(condition, "datastore.*"):
        yield from (pool.rebuild_after_s for pool in site.pools.values())
    if condition.figure == "given_up" or _limits_alarms(condition, "vm.failover.gave-up"):
        yield from _start_timeouts_s(site)
    if _limits_alarms(condition, "vm.guest-fault"):
        yield from _missed_needs_s(site)
    if condition.figure in ("moves", "returns") and condition.is_upper_limit:
        yield from (cluster.balancing.interval_s for cluster in site.clusters if cluster.planned)


def _start_timeouts_s(site: Datacenter) -> Iterator[float]:
    """Yield the times after which starts are given up, with all that can come before them."""
    for plan in restart_plans(site, Stop.POWER_CUT).values():
        if plan.timeout_s < math.inf:
            first_attempt_s = plan.lasts_s(without=(WaitCause.ARRAY_BOOT, WaitCause.GUEST_BOOT))
            yield first_attempt_s + plan.timeout_s


def _missed_needs_s(site: Datacenter) -> Iterator[float]:
    """Yield the times after which guests give up waiting for their needs."""
    plans = restart_plans(site, Stop.POWER_CUT)
    for vm in (planned.spec for planned in site.vms if planned.spec.boot_needs_timeout_s):
        yield plans[vm.name].lasts_s() + vm.boot_needs_timeout_s


def _limits_alarms(condition: Condition, kinds: str) -> bool:
    """Return whether ``condition`` is an upper limit whose ``of`` selects any of these alarms."""
    selected = (kind for kind in ALARMS if fnmatchcase(kind, condition.pattern))
    is_limit = condition.figure == "alarms" and condition.is_upper_limit
    return is_limit and any(fnmatchcase(kind, kinds) for kind in selected)


def _notice_s(site: Datacenter) -> float:
    """Return the time within which the VRM has noticed a change on a host, or its silence."""
    silence_s = failover_times.timeout_s(
        site.detector, interval_s=site.heartbeat_interval_s, misses=site.heartbeat_misses
    )
    return silence_s + site.heartbeat_interval_s + site.renewal_s


def _turns_s(condition: Condition, datacenter: Datacenter) -> Iterator[float]:
    clients = list(datacenter.clients)
    traffic = list(datacenter.traffic.requests)
    pattern = condition.pattern or "*"
    if is_of_vms(condition, datacenter.services):
        return
    if FIGURES[condition.figure].by is FigureScope.SERVICE:
        clients = list(frequent(clients))
    elif is_of_requests(condition):
        clients = [each for each in clients if fnmatchcase(each.vm, pattern)]
        traffic = [each for each in traffic if fnmatchcase(each.sender, pattern)]
    else:
        return
    yield from (each.every_s + each.time_limit_s for each in clients)
    # Hosts report the requests of their guests with their heartbeats.
    reported_s = datacenter.heartbeat_interval_s
    yield from (each.every_s + each.time_limit_s + reported_s for each in traffic)
