"""The waits that explain one silence of one VM.

The VRM's waits come first, since they say why a guest stayed down. The record of guests fills their
gaps. Only time in which the guest worked can be due to the network. All else stays unexplained.
"""

from __future__ import annotations

import math
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from typing import NamedTuple

from fusion.availability.guest_record.entries import OFF_HOST, DownCause
from fusion.availability.guest_record.outages import GuestOutage
from fusion.health.accounts.causes import OF_RESTARTS, SHUTDOWN_KEY, WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.guest_waits import STUN_KEY, guest_waits
from fusion.health.accounts.network_faults import NetworkFaults
from fusion.health.accounts.prospects import with_array_takeover
from fusion.health.accounts.steps import time_of
from fusion.health.accounts.timeline import Stretch, timeline, without_slivers
from fusion.health.accounts.waits import Wait
from fusion.health.faults import InjectedFault
from fusion.policy.availability.restart_plan import (
    RestartPlan,
    Starter,
    guest_boot,
    restart_plan,
)
from fusion.settings.guest_faults import GuestFaultResponse

#: Waits after which the guest of a lost host is not restarted by HA.
_IN_PLACE_OF_RESTARTS = (
    WaitCause.STANDBY_TAKEOVER,
    WaitCause.SITE_DOWN,
    WaitCause.SITE_RECOVERY,
    WaitCause.START_TIMEOUT,
    WaitCause.ORDER,
)

#: States of a guest that only an operator ends.
_FOR_OPERATOR = (WaitCause.ORDER, WaitCause.MISSED_NEEDS, WaitCause.DISK_TIMEOUT)

#: Waits of the VRM that explain only the time in which the guest worked.
_WITH_WORKING_GUEST = (WaitCause.ISOLATED, WaitCause.NO_NETWORK)

_LAG = "an overloaded machine of the emulator could be the cause"


class Silence(NamedTuple):
    """Period in which a VM did not work, or did not answer. One that lasts ends at infinity."""

    vm: str
    from_s: float
    to_s: float

    @property
    def is_open(self) -> bool:
        return self.to_s == math.inf

    def overlaps(self, other: Wait | GuestOutage | Silence | InjectedFault) -> bool:
        return other.from_s < self.to_s and other.to_s > self.from_s


class Explanation(NamedTuple):
    """Stretches that cover a silence, and the waits that are open, the decisive one first."""

    stretches: list[Stretch]
    awaited: tuple[Wait, ...]


class VmWaits:
    """Explains silences of VMs by ``facts``."""

    def __init__(self, facts: Facts) -> None:
        self._facts = facts
        self._specs = {vm.spec.name: vm.spec for vm in facts.datacenter.vms}
        self._lasting = {vm.spec.name for vm in facts.datacenter.vms if vm.lasting}
        self._clusters = {cluster.name: cluster for cluster in facts.datacenter.clusters}
        self._cluster_of = {host.name: host.cluster for host in facts.datacenter.hosts}
        self._recorded: dict[str, list[Wait]] = {}
        for wait in facts.waits:
            self._recorded.setdefault(wait.vm, []).append(_without_overdue_boot(wait, facts))

    def explain(
        self, silence: Silence, of_others: Sequence[Wait] = (), over: str = ""
    ) -> Explanation:
        """Return why ``silence`` lasted. ``of_others`` are waits of VMs on which it depends.

        ``over`` is the traffic that found the VM silent, if its clients didn't.
        """
        facts = self._facts
        outages = [it for it in (facts.guests or {}).get(silence.vm, ()) if silence.overlaps(it)]
        of_guest = guest_waits(outages, self._specs.get(silence.vm))
        recorded = [it for it in self._recorded.get(silence.vm, ()) if silence.overlaps(it)]
        isolations = [wait for wait in recorded if wait.cause is WaitCause.ISOLATED]
        of_port = [wait for wait in recorded if wait.is_of_port]
        decided = [wait for wait in recorded if wait.cause not in _WITH_WORKING_GUEST]
        decided = [wait for wait in decided if not _is_mistaken(wait, of_guest)]
        of_guest = self._with_end_of_reboot(of_guest, decided)
        decided += self._of_many_vms(silence, decided, of_guest)
        decided += self._unnoticed_losses(decided, of_guest)
        decided = self._in_effect(silence, _with_exact_boots(decided, of_guest), outages)
        decided += self._ended_in_place(decided, of_guest, outages)
        arrays = spec.arrays if (spec := self._specs.get(silence.vm)) else ()
        decided, of_guest = (
            [with_array_takeover(it, arrays, facts) for it in self._with_cuts(waits, outages)]
            for waits in (decided, of_guest)
        )
        of_network = list(self._of_network(silence, outages))
        # The fault behind failed uplinks says more than the VRM does.
        of_network = of_network or [it for it in recorded if it.cuts_off and not it.is_of_port]
        blocking = of_port if isolations else of_port or of_network
        decided += self._outlasting(silence, blocking, [*decided, *of_guest])
        cuts = facts.cuts.get(silence.vm, ())
        of_cuts = [Wait(silence.vm, WaitCause.NO_NETWORK, silence.vm, *cut) for cut in cuts]
        unexplained = Wait(
            silence.vm, WaitCause.NO_ANSWER, silence.vm, silence.from_s, silence.to_s
        )
        if facts.guests is not None and silence.vm in self._lasting and not outages:
            unexplained = replace(unexplained, detail="its guest was running")
        if facts.faults:
            # Clients miss an array before its host does.
            suspected = Wait(silence.vm, WaitCause.NO_STORAGE, "", *silence[1:])
            if (takeover := with_array_takeover(suspected, arrays, facts)).has_timer:
                unexplained = takeover
        sources = (
            decided,
            of_guest,
            of_others,
            of_port,
            isolations,
            of_network,
            of_cuts,
            self._blocked_senders(silence, over),
            [unexplained],
        )
        stretches = timeline(sources, silence.from_s, min(silence.to_s, facts.now_s), facts.slack_s)
        awaited = self._awaited(stretches[-1].wait, decided, of_guest) if silence.is_open else ()
        awaited = _with_coming_needs(awaited, recorded)
        if facts.faults:
            awaited = tuple(map(self._network_faults.with_cut_after_boot, awaited))
        smooth = without_slivers(stretches, facts.slack_s, facts.datacenter.renewal_s)
        return Explanation(self._with_lag(silence, smooth), awaited)

    def _with_lag(self, silence: Silence, stretches: list[Stretch]) -> list[Stretch]:
        """Mark the beginning of a silence if no fault explains it, and a late process could.

        Any delay can make a request fail, but only a long one looks like a failure to the VRM.
        """
        facts = self._facts
        if not (facts.lags and stretches) or any(map(silence.overlaps, facts.faults)):
            return stretches
        first, *later = stretches
        is_unexplained = first.wait.cause is WaitCause.NO_ANSWER
        least_s = 0.0 if is_unexplained else facts.datacenter.heartbeat_interval_s
        early_s, late_s = silence.from_s - facts.slack_s, silence.from_s + facts.slack_s
        near = ((from_s, to_s) for from_s, to_s in facts.lags if from_s < late_s and to_s > early_s)
        if not any(to_s - from_s > least_s for from_s, to_s in near):
            return stretches
        return [first._replace(wait=replace(first.wait, detail=_LAG)), *later]

    @cached_property
    def _network_faults(self) -> NetworkFaults:
        return NetworkFaults(self._facts)

    def _blocked_senders(self, silence: Silence, over: str) -> list[Wait]:
        """Return the waits of the VMs whose own ports kept their requests from the silent VM."""
        requests = self._facts.datacenter.traffic.requests if over else ()
        senders = (it.sender for it in requests if (it.traffic, it.receiver) == (over, silence.vm))
        waits = (wait for sender in senders for wait in self._recorded.get(sender, ()))
        return [it for it in waits if it.cause is WaitCause.NO_NETWORK and silence.overlaps(it)]

    def _with_end_of_reboot(self, of_guest: list[Wait], decided: Sequence[Wait]) -> list[Wait]:
        """Give a timer to a shutdown under way, if the VRM expects a boot after it."""
        reboots = any(wait.is_open and wait.cause is WaitCause.GUEST_BOOT for wait in decided)
        if not (reboots and of_guest):
            return of_guest
        *earlier, last = of_guest
        spec = self._specs.get(last.vm)
        if spec is not None and last.is_open and last.key == SHUTDOWN_KEY:
            stopped_s = last.from_s + spec.shutdown_s
            last = replace(last, due_s=stopped_s, then=(guest_boot(spec),))
        return [*earlier, last]

    def _ha_plan(self, vm: str, at_s: float = math.inf) -> RestartPlan | None:
        """Return the plan by which HA restarts a VM of the file; None if it does not."""
        if (spec := self._specs.get(vm)) is None:
            return None
        # It may have migrated to another cluster.
        places = [place for place in self._facts.places.get(vm, ()) if place.from_s <= at_s]
        cluster = self._cluster_of.get(places[-1].host if places else "", spec.cluster)
        plan = restart_plan(spec, self._clusters[cluster], self._facts.datacenter)
        return plan.alone() if plan.starter is Starter.HA else None

    def _of_many_vms(
        self, silence: Silence, own: Sequence[Wait], of_guest: Sequence[Wait]
    ) -> list[Wait]:
        """Return the takeovers of its arrays, and the absences of the VRM while it was lost."""
        spec = self._specs.get(silence.vm)
        slack_s = self._facts.slack_s
        losses = [wait for wait in (*own, *of_guest) if wait.cause in OF_RESTARTS]
        found = []
        for wait in filter(silence.overlaps, self._recorded.get("", ())):
            if wait.cause is WaitCause.VRM_DOWN:
                end_s = min(wait.to_s, self._facts.now_s)
                lost = [it for it in losses if it.from_s - slack_s <= end_s <= it.to_s + slack_s]
                if lost and (spec is None or self._ha_plan(silence.vm, silence.from_s)):
                    # The VRM dates its absence from its last record, which can be much earlier.
                    from_s = max(wait.from_s, min(it.from_s for it in lost))
                    found.append(replace(wait, vm=silence.vm, from_s=min(from_s, end_s)))
            elif spec is not None and wait.subject in spec.arrays:
                found.append(replace(wait, vm=silence.vm))
        return found

    def _unnoticed_losses(self, decided: Sequence[Wait], of_guest: Sequence[Wait]) -> list[Wait]:
        """Return the fencing of a failed host that the VRM has had no time to miss."""
        facts = self._facts
        loss = next((it for it in of_guest if it.is_open and it.cause is WaitCause.HOST_DOWN), None)
        returns_s = [wait.to_s for wait in decided if wait.cause is WaitCause.VRM_DOWN]
        if loss is None or facts.now_s - max([loss.from_s, *returns_s]) > 2 * facts.slack_s:
            return []
        is_noticed = any(
            wait.is_open and wait.cause is not WaitCause.GUEST_BOOT for wait in decided
        )
        spec = self._specs.get(loss.vm)
        plan = self._ha_plan(loss.vm)
        if is_noticed or spec is None or spec.only_host or plan is None:
            return []
        if spec.fault_tolerance is not None:
            due_s = max(loss.from_s + spec.fault_tolerance.timeout_s, facts.now_s)
            return [Wait(loss.vm, WaitCause.STANDBY_TAKEOVER, loss.vm, loss.from_s, due_s=due_s)]
        due_s = loss.from_s + time_of(WaitCause.FENCING, plan.preparation)
        then = *plan.delays, *plan.start
        if returns_s and due_s < facts.now_s:
            wait = Wait(loss.vm, WaitCause.DETECTION, loss.subject, max(returns_s))
            return [replace(wait, due_s=facts.now_s + facts.slack_s, then=then)]
        return [replace(loss, cause=WaitCause.FENCING, detail="", due_s=due_s, then=then)]

    def _in_effect(
        self, silence: Silence, waits: Sequence[Wait], outages: Sequence[GuestOutage]
    ) -> list[Wait]:
        """Return ``waits`` without those for a restart that never came, as after a short hang or
        the takeover by a standby.
        """
        slack_s = self._facts.slack_s
        takeovers_s = [wait.to_s for wait in waits if wait.cause is WaitCause.STANDBY_TAKEOVER]

        def is_takeover(at_s: float) -> bool:
            return any(abs(at_s - takeover_s) <= slack_s for takeover_s in takeovers_s)

        needed_until_s = [wait.from_s for wait in waits if wait.cause is WaitCause.GUEST_BOOT]
        for outage in outages:
            starts_s = (to_s for step, to_s in outage.periods() if step.cause in OFF_HOST)
            needed_until_s += (at_s for at_s in starts_s if not is_takeover(at_s))
        if silence.is_open and any(wait.is_open and wait.cause in OF_RESTARTS for wait in waits):
            needed_until_s.append(math.inf)
        last_s = max(needed_until_s, default=-math.inf)
        return [wait for wait in waits if wait.cause not in OF_RESTARTS or wait.from_s < last_s]

    def _ended_in_place(
        self, decided: Sequence[Wait], of_guest: Sequence[Wait], outages: Sequence[GuestOutage]
    ) -> list[Wait]:
        """Return the hangs and the silences of storage that the guest had to wait out.

        A silence that lasts counts too, as long as the VRM has no wait for the guest.
        """
        has_open_wait = any(wait.is_open for wait in decided)
        is_replaced = any(it.cause in (*OF_RESTARTS, *_IN_PLACE_OF_RESTARTS) for it in decided)
        has_hung = all(step.cause is not DownCause.HOST_DEAD for it in outages for step in it.steps)
        is_waited_out = has_hung and not (is_replaced or has_open_wait)
        found = [wait for wait in of_guest if wait.cause is WaitCause.HOST_DOWN and is_waited_out]
        silent_until_s = [it.to_s for it in outages if it.steps[-1].cause is DownCause.STORAGE_WAIT]
        named_s = [wait.to_s for wait in decided if _says_why_storage_is_silent(wait)]
        late_s = self._facts.slack_s + self._facts.datacenter.renewal_s
        for wait in of_guest:
            to_s = min(wait.to_s, self._facts.now_s)
            is_named = any(abs(to_s - at_s) <= late_s for at_s in named_s)
            if (
                wait.to_s in silent_until_s
                and not is_named
                and not (wait.is_open and has_open_wait)
            ):
                found.append(wait)
        return found

    def _with_cuts(self, waits: list[Wait], outages: Sequence[GuestOutage]) -> list[Wait]:
        """Return ``waits`` with the faults of the network that are behind them."""
        if not self._facts.faults:
            return waits
        steps = [step for outage in outages for step in outage.steps]
        found = []
        for wait in waits:
            hosts = [step.host for step in steps if step.from_s < wait.to_s]
            found.append(self._network_faults.with_cut(wait, hosts[-1] if hosts else ""))
        return found

    def _of_network(self, silence: Silence, outages: Sequence[GuestOutage]) -> Iterator[Wait]:
        """Yield the faults of the network that fit the time of ``silence``, or affect its host."""
        slack_s = self._facts.slack_s
        names = {silence.vm, *(outage.steps[-1].host for outage in outages[-1:])}
        fitting = []
        for fault in self._facts.faults:
            began_together = abs(fault.from_s - silence.from_s) <= slack_s
            ended_together = not silence.is_open and abs(fault.to_s - silence.to_s) <= slack_s
            is_direct = not names.isdisjoint(fault.targets)
            is_direct |= self._network_faults.has_delayed_ports(fault, silence.vm, silence.to_s)
            until_s = min(silence.to_s, self._facts.now_s - slack_s)
            covers = fault.from_s <= silence.from_s and until_s <= fault.to_s
            fits = began_together or ended_together or is_direct
            fits |= covers and fault.can_act_late
            if fault.disturbs_requests and fits and silence.overlaps(fault):
                fitting.append(fault)
        if not fitting:
            return
        for fault in self._network_faults.reaching(*silence, fitting):
            wait = Wait(silence.vm, WaitCause.NO_NETWORK, silence.vm, fault.from_s, fault.to_s)
            yield self._network_faults.with_missing_vlan(
                replace(wait, detail=fault.kind), silence.from_s
            )

    def _outlasting(
        self, silence: Silence, of_network: Sequence[Wait], others: Sequence[Wait]
    ) -> list[Wait]:
        """Return the faults of the network that silenced the VM alone, and outlast ``others``."""
        slack_s = self._facts.slack_s
        if not silence.is_open:
            is_alone = all(wait.to_s < silence.to_s - slack_s for wait in others)
            return [it for it in of_network if is_alone and abs(it.to_s - silence.to_s) <= slack_s]
        first_s = silence.from_s + slack_s
        # A restart may take the VM out of the fault.
        was_alone = all(it.from_s > first_s and it.cause not in OF_RESTARTS for it in others)
        return [it for it in of_network if was_alone and it.is_open and it.from_s <= first_s]

    def _awaited(
        self, last: Wait, decided: Sequence[Wait], of_guest: Sequence[Wait]
    ) -> tuple[Wait, ...]:
        """Return one open wait of each cause.

        If the ``last`` has just ended, an answer is due, unless the guest now needs an operator.
        """
        if not last.is_open:
            stuck = [wait for wait in of_guest if wait.is_open and wait.cause in _FOR_OPERATOR]
            is_stuck = bool(stuck) and not last.leads_to_boot
            return (stuck[-1] if is_stuck else replace(last, due_s=self._facts.now_s),)
        spec = self._specs.get(last.vm)
        fails_over = spec is not None and spec.on_guest_fault is GuestFaultResponse.FAILOVER
        if last.cause is WaitCause.GUEST_FAULT and fails_over and (plan := self._ha_plan(last.vm)):
            last = replace(last, then=plan.steps)
        others = {it.cause: it for it in decided if it.is_open and it.cause is not last.cause}
        return (last, *others.values())


def _says_why_storage_is_silent(wait: Wait) -> bool:
    if wait.cause is WaitCause.NO_STORAGE:
        return bool(wait.detail)
    of_pools = WaitCause.POOL_BLOCKED, WaitCause.CONTROLLER_BOOT
    return wait.cause in (WaitCause.ARRAY_TAKEOVER, WaitCause.ARRAY_BOOT, *of_pools)


def _without_overdue_boot(wait: Wait, facts: Facts) -> Wait:
    """End the boot of a host on time if the host has not registered soon after it.

    The VRM allows for a slow registration, and only then looks for another cause.
    """
    if wait.cause is not WaitCause.HOST_BOOT:
        return wait
    registered_s = wait.due_s + facts.datacenter.renewal_s + 2 * facts.slack_s
    is_overdue = min(wait.to_s, facts.now_s) > registered_s
    return wait.ended(max(wait.due_s, wait.from_s)) if is_overdue else wait


def _with_coming_needs(awaited: tuple[Wait, ...], recorded: Sequence[Wait]) -> tuple[Wait, ...]:
    """Return ``awaited`` with the wait for other VMs that the VRM expects after the boot.

    The decisive wait may be from the record of guests, which knows nothing of other VMs.
    """
    expected = (step for wait in recorded if wait.is_open for step in wait.then)
    needs = next((step for step in expected if step.cause is WaitCause.BOOT_NEEDS), None)
    if needs is None or not awaited or needs in awaited[0].then:
        return awaited
    decisive, *others = awaited
    if (
        decisive.cause is WaitCause.BOOT_NEEDS
    ):  # it has begun, and the VRM has no report of that yet
        due_s = needs.ends_s(decisive.from_s)
        return (replace(decisive, subject=needs.subject, due_s=due_s, detail=needs.detail), *others)
    return (decisive.followed_by(needs), *others)


def _is_mistaken(wait: Wait, of_guest: Sequence[Wait]) -> bool:
    """Return whether the VRM waited for something that did not end the outage."""
    if wait.cause is WaitCause.STANDBY_TAKEOVER:
        return wait.to_s < wait.due_s  # a takeover that took place has a wait of its own
    if wait.cause is WaitCause.GUEST_FAULT:  # the VRM cannot tell a stun from a lasting hang
        period = Silence(wait.vm, wait.from_s, wait.to_s)
        return any(it.key == STUN_KEY and period.overlaps(it) for it in of_guest)
    if (
        wait.cause is WaitCause.NO_STORAGE
    ):  # after a hang, a host reports before it renews its leases
        return {it.cause for it in of_guest} == {WaitCause.HOST_DOWN} and not of_guest[-1].is_open
    return False


def _with_exact_boots(decided: Sequence[Wait], of_guest: Sequence[Wait]) -> list[Wait]:
    """Return the VRM's waits with the boots of the record, where there is one.

    The VRM sees a boot only through reports, but it expects the end better if disks are slow.
    """
    if not of_guest:
        return list(decided)
    waits = [wait for wait in decided if wait.cause is not WaitCause.GUEST_BOOT]
    expected_s = [it.due_s for it in decided if it.cause is WaitCause.GUEST_BOOT and it.is_open]
    boots = [wait for wait in of_guest if wait.cause is WaitCause.GUEST_BOOT]
    # After an interruption, the VRM counts a whole boot.
    if expected_s and len(boots) == 1 and boots[0].is_open:
        expected_s += (boot.due_s for boot in boots if boot.has_timer)
        boots = [replace(boots[0], due_s=max(expected_s), detail="")]
    return [*waits, *boots]
