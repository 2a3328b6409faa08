"""Effects of a simulated fault on VMs and services."""

from __future__ import annotations

import math
from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from typing import NamedTuple

from cluster.tools.fault_forecast.accounts import waits_at_healing
from cluster.tools.fault_forecast.course import FaultInstants
from cluster.tools.fault_forecast.present import SILENT
from fusion.availability.guest_record.entries import OFF_HOST, DownCause
from fusion.availability.guest_record.record import GuestRecord
from fusion.availability.services.outages import Outage
from fusion.base.names import some_of
from fusion.chaos.experiment.evidence import HEALTHY_STATES, ObservedFailover, Run
from fusion.chaos.experiment.quorum_losses import QuorumLosses
from fusion.chaos.faults.reach import reach
from fusion.chaos.faults.schedule import Fault
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_wait
from fusion.health.host_vms import awaiting_hosts, unwatched_vms
from fusion.health.vm_fates.downtime import SiteGuests
from fusion.hosts.states import HostState
from fusion.policy.availability.lost_votes import more_votes, without_quorum
from fusion.policy.availability.overfilled_hosts import overfilling
from fusion.policy.availability.restart_plan import Starter, restart_plans
from fusion.settings.services import vms_of, with_needed
from fusion.spec import Datacenter
from fusion.storage.pool_outages import outages_of
from fusion.storage.pool_spec import Condition
from fusion.storage.replication import Pool
from fusion.units import format_duration


@dataclass(frozen=True, slots=True)
class VmEffect:
    """Effect on a VM. Times count from the beginning of the fault.

    Without a restart or a takeover by its standby, ``to_host`` is empty and ``runs_after_s`` None.
    ``silent_s`` is the time for which its clients get no answer: infinite if that does not end by
    itself, and None if it has no clients. If it stays down, it has ``waits``. ``already``: it was
    down before.
    """

    vm: str
    host: str
    to_host: str = ""
    runs_after_s: float | None = None
    silent_s: float | None = None
    waits: tuple[Wait, ...] = ()
    already: bool = False
    data_lost: bool = False  # a volume, for good

    @property
    def why(self) -> str:
        return "; ".join(map(format_wait, self.waits))


@dataclass(frozen=True, slots=True)
class ServiceEffect:
    """Time that a service loses: infinite if it does not return by itself. ``reason`` is the
    group of VMs that it lacks. ``already``: it was down before.
    """

    service: str
    lost_s: float
    degraded_s: float
    reason: str
    already: bool = False
    data_lost: bool = False  # so it stays down
    is_doubted: bool = False  # because of poor links in a majority; ``lost_s`` is the worst case


#: Time before a fault from which on a silence is not its effect: requests may be under way.
NOTICED_S = 1.0

#: Time within which a pool serves its volumes again once its hosts are back.
_JOINED_S = 30.0

#: States of hosts whose votes the others lack.
_VOTELESS = (*SILENT, HostState.BOOTING)

#: Alarms that matter even if no VM has to wait. The event of their end has the same kind.
_ALARMS = ("vrm.management-down", "datastore.blocked", "datastore.lost")


def vm_effects(
    run: Run, datacenter: Datacenter, course: FaultInstants, guests: GuestRecord
) -> Iterator[VmEffect]:
    """Yield the effect on each VM that stops, is restarted, or gives no answers."""
    restarts = {each.vm: each for each in run.recoveries if _ended_s(each) > course.began_s}
    silent_s, before = _silences(run, datacenter, course)
    waits = {
        account.name: waits_at_healing(account, run, course)
        for account in run.accounts
        if account.kind is AccountKind.VM
    }
    for cluster in datacenter.guest_clusters:  # their clients count for the active member
        waits[cluster.vms[0]] = waits.get(cluster.vms[0]) or waits.get(cluster.name, [])
    first = _down_at(run, course.began_s)
    # Only the VRM lacks the VMs of a host that is isolated, as one without the quorum is.
    cut_off = (vm for vm in datacenter.vms if first.get(vm.initial_host) == HostState.ISOLATED)
    before |= first.keys() - {
        it.spec.name for it in cut_off if first.get(it.spec.name) == "unknown"
    }
    # A host that returns before it is found dead ends its VMs without a failover.
    halted = {
        outage.vm
        for outage in run.guest_outages
        if outage.to_s > course.began_s and any(it.cause in OFF_HOST for it in outage.failures)
    }
    takeovers = _takeovers(run, datacenter, course, guests)
    starters = {vm: plan.starter for vm, plan in restart_plans(datacenter).items()}
    asked = {vm for client in datacenter.clients for vm in client.vms}
    for planned in datacenter.vms:
        vm = planned.spec.name
        restart, lost_s, already = restarts.get(vm), silent_s.get(vm), vm in before
        host = planned.initial_host if restart is None else restart.from_host
        is_lost = restart is not None or vm in halted
        if planned.at_launch and vm in takeovers and restart is None and not waits.get(vm):
            standby, paused_s, ran_s = takeovers[vm]
            if lost_s is None and vm in asked:  # the pause fell between two requests
                lost_s = ran_s - paused_s
            yield VmEffect(vm, host, standby, ran_s - course.began_s, lost_s, already=already)
            continue
        if not planned.at_launch or not (is_lost or waits.get(vm) or lost_s is not None):
            continue
        if restart is not None and (ran_s := _ended_s(restart)) <= course.ended_s:
            runs_after_s = ran_s - course.began_s
            yield VmEffect(vm, host, restart.to_host, runs_after_s, lost_s, already=already)
            continue
        is_started_by_host = is_lost and (restart is None or starters[vm] is Starter.HOST)
        if is_started_by_host and (back_s := _back_s(run, vm)) < course.ended_s:
            yield VmEffect(vm, host, host, back_s - course.began_s, lost_s, already=already)
            continue
        yield VmEffect(vm, host, silent_s=lost_s, waits=tuple(waits.get(vm, ())), already=already)


class _Takeover(NamedTuple):
    """A VM did not run from ``paused_s`` to ``ran_s``, when it continued on ``standby``."""

    standby: str
    paused_s: float
    ran_s: float


def _takeovers(
    run: Run, datacenter: Datacenter, course: FaultInstants, guests: GuestRecord
) -> dict[str, _Takeover]:
    """Return the last takeover of each VM by its standby, since the fault began."""
    site = SiteGuests(guests, run.began_s)
    found = {}
    for vm in (it.spec.name for it in datacenter.vms if it.spec.fault_tolerance is not None):
        for outage in site.outages(vm):
            has_ended = course.began_s < outage.to_s <= course.ended_s
            has_booted = any(step.cause is DownCause.BOOTING for step in outage.steps)
            if has_booted or not (has_ended and outage.failures):
                continue
            host = [place.host for place in site.places(vm) if place.from_s <= outage.to_s][-1]
            if host != outage.steps[0].host:
                found[vm] = _Takeover(host, max(outage.from_s, course.began_s), outage.to_s)
    return found


def with_volumes(
    effects: Iterable[VmEffect],
    datacenter: Datacenter,
    blocked: Mapping[str, str],
    lost: Mapping[str, str],
) -> Iterator[VmEffect]:
    """Yield ``effects`` with the VMs that are ``blocked`` or ``lost`` on datastores.

    Without clients, nothing else shows a block, nor the loss of a stopped VM.
    """
    known = {each.vm: each for each in effects}
    before = outages_of({name: Pool(spec) for name, spec in datacenter.pools.items()})
    excused = unwatched_vms(datacenter) | awaiting_hosts(datacenter)
    for planned in datacenter.vms:
        vm = planned.spec.name
        is_missed = planned.at_launch and vm not in excused
        was = before[vm].condition if vm in before else Condition.HEALTHY
        effect = known.get(vm, VmEffect(vm, planned.initial_host))
        already = effect.already or was is Condition.BLOCKED
        if vm in lost and was is not Condition.LOST:
            loss = Wait(vm, WaitCause.VOLUME_LOST, vm, 0.0, detail=f"on {lost[vm]}")
            silent_s = effect.silent_s and math.inf
            yield VmEffect(vm, effect.host, "", None, silent_s, (loss,), already, data_lost=True)
        elif vm in blocked and is_missed and effect.runs_after_s is None:
            waits = effect.waits or (Wait(vm, WaitCause.POOL_BLOCKED, blocked[vm], 0.0),)
            yield replace(effect, waits=waits, already=already)
        elif vm in known:
            yield replace(effect, already=already)


def side_effects(
    run: Run, datacenter: Datacenter, fault: Fault, course: FaultInstants
) -> Iterator[str]:
    """Yield sentences on quorums, resets, overfilled hosts, management, pools and majorities."""
    since = [each for each in run.events if each.at_s >= course.began_s]
    if text := str(QuorumLosses.of(since, float("inf"))):
        missing = {name for name, it in _down_at(run, course.began_s).items() if it in _VOTELESS}
        voters = (it for it in datacenter.hosts if not (it.joining and it.name in missing))
        hosts = (replace(it, start=it.start and it.name not in missing) for it in voters)
        now, lost = datacenter.with_hosts(hosts), reach(fault, datacenter, ()).hosts
        yield "; ".join((text, *(more_votes(now, it, lost) for it in without_quorum(now, lost))))
    if run.overfilled:
        yield overfilling(run.overfilled)
    stalls = (
        it for it in run.waits if it.cause is WaitCause.POOL_STALL and it.to_s > course.began_s
    )
    yield from dict.fromkeys(map(format_wait, stalls))
    alarms = (each for each in since if each.kind in _ALARMS and each.severity == "error")
    yield from dict.fromkeys(alarm.message for alarm in alarms)
    yield from dict.fromkeys(_split_majorities(run, course))
    yield from _blocks_after_healing(run, course)


def _blocks_after_healing(run: Run, course: FaultInstants) -> Iterator[str]:
    """Yield sentences on the VMs that the end of the fault leaves blocked, as on empty disks."""
    boots = (wait for wait in run.waits if wait.cause is WaitCause.HOST_BOOT)
    hosts_back_s = [wait.to_s for wait in boots if not wait.is_open]
    hosts_back_s += (span.to_s for span in run.states if span.state == HostState.BOOTING)
    back_s = max((course.healed_s, *hosts_back_s)) + _JOINED_S
    blocks = (it for it in run.waits if it.cause is WaitCause.POOL_BLOCKED and it.to_s > back_s)
    ends_s = {wait.vm: course.last_of(wait.to_s) for wait in blocks}
    if vms := sorted(vm for vm, at_s in ends_s.items() if at_s < math.inf):
        last = format_duration(round(max(ends_s[vm] for vm in vms) - course.began_s))
        yield f"blocked until a rebuild, up to {last} after the fault starts: {some_of(vms)}"
    if vms := sorted(ends_s.keys() - vms):
        yield f"still blocked after the fault: {some_of(vms)}"


def _split_majorities(run: Run, course: FaultInstants) -> Iterator[str]:
    for service in run.services:
        for step in service.outages:
            if step.cut_off and step.to_s > course.began_s:
                yield f"{some_of(step.cut_off)} cannot reach a majority"


def _back_s(run: Run, vm: str) -> float:
    """Return the end of the last period in which ``vm`` did not run."""
    spans = (it for it in run.states if it.entity == vm and it.state not in HEALTHY_STATES)
    return max((span.to_s for span in spans), default=float("inf"))


def service_effects(
    run: Run,
    datacenter: Datacenter,
    course: FaultInstants,
    lost: Collection[str],
) -> Iterator[ServiceEffect]:
    """Yield the effect on each service that loses time, or is degraded. Some VMs are ``lost``."""
    for service in run.services:
        outage = Outage(tuple(it for it in service.at_worst.steps if it.to_s > course.began_s))
        lost_s = outage.within(course.began_s, course.ended_s)
        lost_s += course.in_rest_s((it.from_s, it.to_s, 1.0 - it.share) for it in outage.steps)
        stays_down = any(math.isinf(course.last_of(step.to_s)) for step in outage.steps)
        needed = vms_of(with_needed(service.name, datacenter.services)) if stays_down else ()
        data_lost = any(vm in lost for vm in needed)
        if stays_down:
            lost_s = math.inf
        degraded_s = sum(
            step.to_s - max(step.from_s, course.began_s)
            for step in service.degraded
            if step.to_s > course.began_s
        )
        degraded_s += course.in_rest_s((it.from_s, it.to_s, 1.0) for it in service.degraded)
        if lost_s or degraded_s:
            already = any(step.from_s < course.began_s - NOTICED_S for step in outage.steps)
            is_doubted = any(it.cut_off and it.to_s > course.began_s for it in service.unmeasured)
            yield ServiceEffect(
                service.name, lost_s, degraded_s, outage.reason, already, data_lost, is_doubted
            )


def _silences(
    run: Run, datacenter: Datacenter, course: FaultInstants
) -> tuple[dict[str, float], set[str]]:
    """Return for how long the clients of each VM get no answer, if that is noticeable, and the VMs
    that gave none before.
    """
    every_s = {client.name: client.every_s for client in datacenter.clients}
    active = {cluster.name: cluster.vms[0] for cluster in datacenter.guest_clusters}
    found, before = dict[str, float](), set[str]()
    still_down = {it.name for it in run.accounts if it.kind is AccountKind.VM and it.is_open}
    for client in run.clients:
        vm, lost_s = active.get(client.vm, client.vm), 0.0
        for from_s, to_s in client.gaps:
            asked_s = from_s + every_s[client.name]
            if to_s > max(asked_s, course.began_s):
                # A client that asks seldom may not have seen the return of its VM yet.
                until_s = course.last_of(to_s) if client.vm in still_down else to_s
                lost_s += until_s - max(asked_s, course.began_s)
                if asked_s < course.began_s - NOTICED_S:
                    before.add(vm)
        interval_s = every_s[client.name]
        lost_s += course.in_rest_s((from_s + interval_s, to_s, 1.0) for from_s, to_s in client.gaps)
        if lost_s:
            found[vm] = max(lost_s, found.get(vm, 0.0))
    return found, before


def _down_at(run: Run, at_s: float) -> dict[str, str]:
    """Return the VMs that do not run just before an instant, with their states."""
    return {
        span.entity: span.state
        for span in run.states
        if span.state not in HEALTHY_STATES and span.from_s < at_s <= span.to_s
    }


def _ended_s(restart: ObservedFailover) -> float:
    """Return when a VM ran again; infinite if it did not."""
    if restart.outcome != "running":
        return float("inf")
    return restart.began_s + sum(lasted_s for _, lasted_s in restart.phases)
