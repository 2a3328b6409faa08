"""Whether a wait that no timer of the platform ends really needs a repair or an operator."""

from __future__ import annotations

import math
from collections.abc import Collection
from dataclasses import replace

from fusion.availability.guest_record.entries import DownCause
from fusion.health.accounts.causes import Ending, WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.outage_account import OutageAccount
from fusion.health.accounts.waits import Wait
from fusion.health.faults import WITNESS, InjectedFault
from fusion.storage.pairs import PAIR_LEASE

#: Causes after whose end a VM may still have to be started by hand.
_UNCERTAIN = (WaitCause.SITE_DOWN, WaitCause.BOOT_NEEDS)
#: Causes that the guest record shows before the VRM has decided what to do about them.
_SEEN_EARLY = (WaitCause.HOST_DOWN, WaitCause.NO_STORAGE)
#: Waits at whose end a guest on a silent host is given up.
_OF_LOST_HOST = (WaitCause.DETECTION, WaitCause.FENCING, WaitCause.STANDBY_TAKEOVER)
_BY_ITSELF = (Ending.TIMER, Ending.UNKNOWN)


def with_array_takeover(wait: Wait, arrays: Collection[str], facts: Facts) -> Wait:
    """Return an open wait for an array as one for its takeover, if only one node has failed.

    Unless the wait is for one array, it may be for any of the ``arrays`` of its VM.
    The VRM learns of a takeover only afterwards. One that is overdue isn't expected any more.
    """
    if wait.cause is not WaitCause.NO_STORAGE or wait.detail or not wait.is_open:
        return wait
    faults = _acting_faults(facts, until_s=facts.now_s)
    named = [it for it in facts.datacenter.arrays if it.name == wait.subject]
    for array in named or [it for it in facts.datacenter.arrays if it.name in arrays]:
        own = [it for it in faults if {array.name, *array.nodes, WITNESS} & {*it.targets}]
        failed = {target for fault in own for target in fault.targets}
        if array.standby:
            takeover_s = max(array.takeover_s, PAIR_LEASE * facts.datacenter.heartbeat_interval_s)
            due_s = max([wait.from_s, *(fault.from_s for fault in own)]) + takeover_s
            has_lost_one = len(failed) == 1 and failed <= {*array.nodes}
            if (has_lost_one or not facts.faults) and facts.now_s < due_s + facts.notice_s:
                cause = WaitCause.ARRAY_TAKEOVER
                return replace(wait, cause=cause, subject=array.name, due_s=due_s)
    return wait


def with_prospects(account: OutageAccount, facts: Facts) -> OutageAccount:
    """Return ``account`` with what is known about the ends of its waits without a timer."""
    if account.awaited and (hang := _short_hang(account.awaited[0], facts)):
        others = (it for it in account.awaited if it.vm != hang.vm or it.cause not in _OF_LOST_HOST)
        account = replace(account, awaited=(hang, *others))
    ends_s = [_cause_ends_s(it, facts) for it in account.awaited if it.returns_s == math.inf]
    if not ends_s or math.inf in ends_s:
        return account
    known_s = [at_s for at_s in ends_s if at_s is not None]
    return replace(account, healed_s=None if None in ends_s else max(known_s))


def _short_hang(wait: Wait, facts: Facts) -> Wait | None:
    """Return the hang of a VM's host, if that ends before ``wait`` or a watchdog ends the guest."""
    outages = (facts.guests or {}).get(wait.vm, ())
    step = next((it.steps[-1] for it in outages if it.is_open), None)
    if wait.cause not in _OF_LOST_HOST or step is None or step.cause is not DownCause.HOST_HANG:
        return None
    clusters = {it.cluster for it in facts.datacenter.hosts if it.name == step.host}
    quorums = (it.quorum for it in facts.datacenter.clusters if it.name in clusters)
    lost_s = min([wait.due_s, *(step.from_s + it.watchdog_s for it in quorums if it)])
    ends_s = [it.healed_s for it in _acting_faults(facts, facts.now_s) if step.host in it.targets]
    if max(ends_s, default=math.inf) < lost_s:
        return Wait(wait.vm, WaitCause.HOST_DOWN, step.host, step.from_s, detail="hung")
    return None


def _cause_ends_s(wait: Wait, facts: Facts) -> float | None:
    """Return when the cause of the first step without a timer ends; None if that is unknown."""
    step = next(it for it in wait.expected() if not it.has_timer)
    outages = (facts.guests or {}).get(wait.vm, ())
    is_stunned = any(it.is_open and it.steps[-1].cause is DownCause.GUEST_STUN for it in outages)
    if step.cause is WaitCause.ORDER:
        return None if wait.leads_to_boot else math.inf  # it may return with its host
    if step.cause is WaitCause.VOLUME_LOST or (wait.needs_operator and not is_stunned):
        return math.inf
    # Management has no timer only if it waits for the repair of its only VM.
    is_untimed = step.cause.spec.ending in _BY_ITSELF and step.cause is not WaitCause.MANAGEMENT
    # If a host is cut off after its boot, HA may find another one.
    has_other_way = wait.leads_to(WaitCause.NO_NETWORK) and wait.leads_to(WaitCause.QUEUE)
    if is_untimed or (wait.has_timer and has_other_way) or _is_undecided(wait, facts):
        return None
    return _healed_s(step, facts)


def _is_undecided(wait: Wait, facts: Facts) -> bool:
    """Return whether the VRM has had no time to see a failure, or to take over."""
    changed_s = max([wait.from_s, *(fault.from_s for fault in facts.faults)])
    is_new = wait.cause in _SEEN_EARLY and facts.now_s < changed_s + facts.notice_s
    return is_new and not any(it.is_open and it.vm == wait.vm for it in facts.waits)


def _healed_s(wait: Wait, facts: Facts) -> float | None:
    """Return when the faults behind ``wait`` end. Those that target its subject come first."""
    faults = _acting_faults(facts, until_s=facts.now_s - facts.notice_s)
    direct = [it for it in faults if wait.subject in it.targets]
    earlier = (it for it in faults if it.from_s <= wait.from_s + facts.notice_s)
    if any(it.is_permanent for it in direct) or all(it.is_permanent for it in direct or earlier):
        return math.inf
    healed_s = max(it.healed_s for it in direct or faults)
    specs = (vm.spec for vm in facts.datacenter.vms if vm.spec.name == wait.vm)
    of_disks = wait.cause in (WaitCause.NO_STORAGE, WaitCause.POOL_BLOCKED)
    times_out = of_disks and any(0 < it.disk_timeout_s < healed_s - wait.from_s for it in specs)
    return None if healed_s == math.inf or times_out or wait.cause in _UNCERTAIN else healed_s


def _acting_faults(facts: Facts, until_s: float) -> list[InjectedFault]:
    return [fault for fault in facts.faults if fault.is_severe and fault.to_s >= until_s]
