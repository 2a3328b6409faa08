"""Reasons why services are down: the causes in their accounts, and the places of their VMs."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace

from cluster.tools.remedies.sorts import Reason, Sort, reason_of
from cluster.tools.remedies.spreading import Spread, has_spare_vm
from cluster.tools.survey.analysis.failures import NETWORK, Failure, Part, with_arrays
from cluster.tools.survey.analysis.harm import TrialResult, ended_s
from cluster.tools.survey.analysis.impact import ImpactModel
from cluster.tools.survey.analysis.side_effects import lost_voters
from cluster.tools.survey.findings.pool_reasons import PoolReasons
from fusion.base.names import format_names, some_of
from fusion.chaos.faults.kinds import FailureMode, PartyRole
from fusion.health.accounts.causes import TRUNK_KEY, Ending, WaitCause
from fusion.health.accounts.outage_account import OutageAccount, Phase
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_causes, format_span, format_wait, main_phase
from fusion.policy.availability.lost_votes import without_quorum
from fusion.policy.availability.restart_plan import Starter
from fusion.settings.services import ServiceGroup
from fusion.spec import Datacenter, RestartPriority, VmSpec

#: Length from which a wait that not every restart has decides the sort of an outage.
QUEUED_S = 10.0

#: Number of VMs that a sentence names.
_NAMED = 3

#: Sorts that have nothing to do with the places of the VMs of a group.
_OF_ALL = (Sort.ONE_RACK, Sort.NETWORK, Sort.MONITORS, Sort.COPIES, Sort.NO_QUORUM, Sort.MANAGEMENT)

#: Sorts that are due to the order of starts, wherever the VMs are.
_OF_STARTS = (Sort.CYCLE, Sort.EARLY_START, Sort.START_ORDER, Sort.NEED)

_ORDER = (RestartPriority.HIGH, RestartPriority.MEDIUM, RestartPriority.LOW)

_OBSTACLES = (
    WaitCause.POOL_STALL,
    WaitCause.QUEUE,
    WaitCause.MANAGEMENT,
    WaitCause.HOST_BOOT,
    WaitCause.CONTROLLER_BOOT,
    WaitCause.NO_ROOM,
    WaitCause.NO_QUORUM,
)
_TAKEOVERS = (WaitCause.TAKEOVER, WaitCause.MEMBER_TAKEOVER)
_WITHOUT_HOST = (WaitCause.NO_ROOM, WaitCause.NO_HOST, WaitCause.HOST_DOWN)


class Reasons:
    """Finds the reasons for which services are down in the results of a survey."""

    def __init__(
        self, datacenter: Datacenter, impact: ImpactModel, placement: Mapping[str, str]
    ) -> None:
        self._datacenter = datacenter
        self._manager = datacenter.manager
        self._impact = impact
        self._placement = placement
        self._pools = PoolReasons(impact, placement)
        self._specs = impact.specs
        self._clusters = {cluster.name: cluster for cluster in datacenter.clusters}
        self._served = {vm for service in datacenter.services for vm in service.vms}

    def of(self, result: TrialResult, service: str) -> Reason:
        """Return why ``service`` is down in ``result``."""
        harm = result.harms[service]
        if result.problem:
            return Reason(Sort.OTHER, result.problem, result.problem)
        if harm.loses_data:
            return self._pools.loss(result, self._impact.dependencies.vms_of(service))
        if harm.lost_writes_s and not harm.stuck:
            vms = result.from_copies.intersection(self._impact.dependencies.vms_of(service))
            text = f"{some_of(sorted(vms))} restarts from a copy (storage.local.replication)"
            return Reason(Sort.OLD_COPY, min(vms), text)
        account = result.accounts.get(service)
        phases = [it for it in account.phases if it.from_s < result.case.stuck_s] if account else []
        if account is None or not phases:
            if result.loses_data(service):
                return Reason(Sort.OTHER, service, "acknowledged data is missing afterwards")
            return Reason(Sort.OTHER, service, "unexplained: its state could not be measured")
        last = account.phases[-1]
        if harm.stay_down and (result.case.is_power_cut or _is_stuck_after_repair(last, result)):
            return _with_path(last, self._after_repair(result, last))
        account = replace(account, phases=tuple(phases))
        waits_for_repair = bool(harm.stuck) and phases[-1].cause is not WaitCause.GUEST_BOOT
        awaited = self._with_first_need(result, service, phases[-1])
        phase = awaited if waits_for_repair else _avoidable_phase(account)
        groups = self._impact.dependencies.groups_of(service)
        group = next((each for each in groups if str(each) == phase.need), None)
        if overfilled := self._overfilled_under(result, phase):
            text = f"restarts overfill memory on {some_of(overfilled)}, so guests swap"
            reason = Reason(Sort.NO_ROOM, self._specs[phase.vm].cluster, text)
        elif group is None or phase.vm not in self._specs:
            reason = Reason(Sort.OTHER, phase.need, format_wait(phase.wait))
        elif waits_for_repair:
            reason = self._with_group(result, group, self._until_repair(result, phase))
            reason = self._left_off(result, group, reason) if harm.stay_down else reason
            if harm.needs_only_reboot and phase.cause is not WaitCause.MISSED_NEEDS:
                reason = replace(reason, remedy="set disk_timeout longer than the wait for storage")
            elif harm.can_time_out:
                if_slow = f" if the repair takes over {format_span(harm.times_out_s)}"
                timeout = f"a reboot is also needed{if_slow if harm.times_out_s else ''}"
                reason = replace(reason, text=_joined(reason.text, f"{timeout} (vms.disk_timeout)"))
        else:
            reason = self._until_return(result, group, phase)
            reason = replace(reason, text=_joined(reason.text, format_causes(account)))
        return _with_path(phase, reason)

    def _with_first_need(self, result: TrialResult, service: str, phase: Phase) -> Phase:
        """Return ``phase`` for the first need in the file that is missed for the same reason.

        The account names the need that returns last, which milliseconds can decide.
        """
        reasons = {fate.vm: fate.reason for fate in result.fates if fate.is_down}
        for via, need in self._needs_of(service) if phase.vm in reasons else ():
            if str(need) == phase.need:
                break
            alike = tuple(vm for vm in need.vms if reasons.get(vm) == reasons[phase.vm])
            if alike and len(need.vms) - len(alike) < need.least:
                wait = replace(phase.wait, vm=alike[0])
                return replace(phase, need=str(need), via=via, wait=wait, silent=alike)
        return phase

    def _overfilled_under(self, result: TrialResult, phase: Phase) -> list[str]:
        """Return the overfilled host of a VM that works, but doesn't answer in time."""
        if phase.cause is not WaitCause.NO_ANSWER or phase.vm not in self._specs:
            return []
        return [host for host in result.overfilled if host == self._last_host(result, phase.vm)]

    def _needs_of(
        self, service: str, via: tuple[str, ...] = ()
    ) -> Iterator[tuple[tuple[str, ...], ServiceGroup]]:
        """Yield the groups of VMs that ``service`` needs, each after the services on the way."""
        for need in self._impact.dependencies.by_name[service].needs:
            if need.service:
                yield from self._needs_of(need.service, (*via, need.service))
            else:
                yield via, need

    def _after_repair(self, result: TrialResult, phase: Phase) -> Reason:
        """Return why a service does not return by itself, although all parts are back."""
        reason = self._by_cause(result, phase.wait)
        reason = replace(reason, autostart=phase.cause is WaitCause.HA_OFF)
        cycle = "" if phase.wait.detail else reason.text
        return replace(reason, text=_joined(format_wait(phase.wait), cycle))

    def cause_of(self, result: TrialResult) -> str:
        """Return what a failure does to the quorum, management or pools; empty if nothing."""
        is_down = self.stops_management(result)
        cause = str(result.quorum) or ("management is down" if is_down else "")
        return "; ".join(filter(None, (cause, *self._pools.causes(result))))

    def stops_management(self, result: TrialResult) -> bool:
        """Return whether a failure takes management down, which the fates of VMs may not show."""
        specs = (failure.kind.spec for _, failure in result.case.failures)
        crashes = any(spec.causes(FailureMode.CRASH, PartyRole.VRM) for spec in specs)
        return self._has_no_management(result) or (crashes and not self._manager.needed_for_ha)

    def without_quorum(self, result: TrialResult) -> list[str]:
        """Return the clusters in which the hosts that have not failed lack the quorum."""
        lost = lost_voters(self._datacenter, (each for _, each in result.case.failures))
        return list(without_quorum(self._datacenter, lost))

    def _has_ha(self, vm: str) -> bool:
        return self._impact.starters[vm] is Starter.HA

    def _has_no_management(self, result: TrialResult) -> bool:
        """Return whether the VRM is in VMs, none of which runs before the repair."""
        last = {each.vm: each for each in result.recoveries}
        failures = with_arrays(each for _, each in result.case.failures)
        arrays = [each for each in failures if each.part.role == "array"]
        own = [vm for vm in self._manager.vms if vm in self._placement]
        return bool(own) and all(
            (vm in last and ended_s(last[vm]) >= result.case.repair_s)
            or any(self._impact.carries(each, vm, self._placement) for each in arrays)
            for vm in own
        )

    # Services that wait for the repair

    def _until_repair(self, result: TrialResult, phase: Phase) -> Reason:
        """Return all that the decisive VM waits for, with the most specific sort among it."""
        waits = {phase.cause: phase.wait}
        for wait in result.open_waits(phase.vm):
            if wait.cause.spec.ending is Ending.REPAIR:
                waits.setdefault(wait.cause, wait)
        reasons = (self._of_wait(result, wait) for wait in waits.values())
        reason = min(reasons, key=lambda each: list(Sort).index(each.sort))
        if result.quorum.without_quorum and reason.text == str(result.quorum):
            waits.pop(WaitCause.NO_QUORUM, None)  # the text names these hosts already
        return replace(reason, text=_joined(*map(format_wait, waits.values()), reason.text))

    def _of_wait(self, result: TrialResult, wait: Wait) -> Reason:
        """Return the sort of a wait at the place of its VM. Its text is only about that place."""
        if wait.cause is WaitCause.POOL_BLOCKED:
            return self._pools.block(result, wait.vm, wait.subject)
        spec = self._specs[wait.vm]
        reason = self._by_cause(result, wait)
        if reason.sort is Sort.LOCAL or reason.sort in _OF_STARTS:
            return reason
        if of_cluster := self._of_cluster(result, spec):
            return of_cluster
        if wait.cause in _WITHOUT_HOST or (
            wait.cause is WaitCause.ISOLATED and reason.sort is Sort.OTHER
        ):
            return self._without_host(result, spec, reason)
        for _, failure in result.case.failures:
            traits = failure.kind.spec
            if reason.sort is Sort.SWITCH and traits.targets_only(PartyRole.PHYSICAL_SWITCH):
                return Reason(Sort.SWITCH, failure.part.name, remedy=reason.remedy)
            if reason.sort is Sort.DATASTORE and traits.targets_only(PartyRole.DATASTORE):
                return Reason(*self._store(failure.part.name))
        host = self._last_host(result, wait.vm)
        is_of_place = reason.sort is Sort.OTHER or wait.key == TRUNK_KEY
        if is_of_place and self._wiring(host) != self._wiring(self._placement[wait.vm]):
            text = f"{wait.vm} restarts on {host}, which has different switches or uplinks"
            return Reason(Sort.UNREACHABLE, wait.vm, text, remedy=reason.remedy)
        return reason

    def _by_cause(self, result: TrialResult, wait: Wait) -> Reason:
        failures = [failure for _, failure in result.case.failures]
        reason = reason_of(wait, [each.kind for each in with_arrays(failures)], self._datacenter)
        return replace(reason, lost=frozenset(lost_voters(self._datacenter, failures)))

    def _of_cluster(self, result: TrialResult, spec: VmSpec) -> Reason | None:
        """Return the reason if the cluster of a VM has lost its only rack, its network or votes."""
        failures = [failure for _, failure in result.case.failures]
        needs_ha = not self._has_ha(spec.name)
        if racks := [each.part for each in failures if self._stops_cluster(each, spec.cluster)]:
            text = f"all hosts in cluster {spec.cluster} are in {racks[0]}"
            return Reason(Sort.ONE_RACK, racks[0].name, text, needs_ha=needs_ha)
        part = failures[0].part
        resets = str(result.quorum)
        if part.role == NETWORK:
            return Reason(Sort.NETWORK, "", resets)
        host = self._last_host(result, spec.name)
        lost = frozenset(lost_voters(self._datacenter, failures))
        if host in lost | result.quorum.reset and spec.cluster in self.without_quorum(result):
            return Reason(
                Sort.NO_QUORUM, spec.cluster, resets, lost, needs_ha=needs_ha and host in lost
            )
        if host not in result.quorum.reset:
            return None
        if part.role == "uplink":
            return Reason(Sort.UPLINK, "", resets)
        if part.role == "switch":
            return Reason(Sort.SWITCH, part.name, resets)
        return Reason(Sort.WATCHDOG, spec.cluster, resets) if needs_ha else None

    def _with_group(self, result: TrialResult, group: ServiceGroup, reason: Reason) -> Reason:
        """Return ``reason`` with the place that VMs share which should replace each other."""
        if reason.sort in _OF_ALL or reason.sort in _OF_STARTS:
            return reason
        if reason.about in group.vms:  # what helps one VM of a group helps all
            reason = replace(reason, about=str(group))
        of_storage = reason.sort in (Sort.ARRAY, Sort.DATASTORE)
        under = self._part_under(result, group, of_storage=of_storage)
        if len(group.vms) == 1 or under is None:
            return reason
        text = _joined(self._gathered(result, group, under), reason.text)
        if of_storage and under.name not in self._datacenter.pools:
            return Reason(Sort.ONE_ARRAY, str(group), text)
        if reason.sort is Sort.SWITCH:
            others = self._served - result.silent
            return Reason(Sort.ONE_SWITCH, str(group), text) if others else reason
        if reason.sort in (Sort.NO_ROOM, Sort.PRIORITY):
            needs_room = replace(reason, text=text, place=under.name)
            return self._together(result, group, under, text) or needs_room
        return replace(reason, text=text)

    def _together(
        self, result: TrialResult, group: ServiceGroup, part: Part, text: str
    ) -> Reason | None:
        """Return what lets VMs on one ``part`` survive it; None if the group needs them all."""
        if not has_spare_vm(group):
            return None
        clusters = {self._specs[vm].cluster for vm in group.vms if vm in self._specs}
        would_reset = all(self._has_ha(vm) for vm in group.vms if vm in self._specs)
        if would_reset and clusters.issubset(self.without_quorum(result)):
            lost = lost_voters(self._datacenter, (each for _, each in result.case.failures))
            return Reason(Sort.NO_QUORUM, min(clusters), text, frozenset(lost))
        spread = Spread.of(group, self._datacenter, is_of_racks=part.role == "rack")
        return Reason(Sort.TOGETHER, str(group), text, remedy=spread.advice())

    def _left_off(self, result: TrialResult, group: ServiceGroup, reason: Reason) -> Reason:
        """Return ``reason`` with that for which VMs stay off although their hosts boot."""
        booted = self._dead(result) | result.quorum.reset
        specs = [self._specs[vm] for vm in group.vms if self._placement.get(vm) in booted]
        specs = [each for each in specs if not self._has_ha(each.name)]
        if specs and all(self._impact.starters[each.name] is Starter.HOST for each in specs):
            names = format_names([each.name for each in specs], _NAMED)
            return replace(reason, text=f"{reason.text}; autostart then finds no room for {names}")
        return replace(reason, autostart=bool(specs))

    def _without_host(self, result: TrialResult, spec: VmSpec, reason: Reason) -> Reason:
        """Return ``reason``, or a more specific one from the hosts that are left."""
        hosts = (host for host in self._datacenter.hosts if host.cluster == spec.cluster)
        left = [host for host in hosts if host.name not in reason.lost]
        if not any(host.start or host.standby for host in left):
            return Reason(Sort.NONE_LEFT, spec.cluster)
        if reason.sort is not Sort.NO_ROOM:
            return reason
        if all(it.vm_memory_bytes < spec.counted_bytes or it.cores < spec.vcpus for it in left):
            return Reason(Sort.NO_HOST, spec.name, "no other host is large enough")
        if before := self._in_its_place(result, spec, {host.name for host in left}):
            priorities = {self._specs[each].restart_priority for each in before}
            which = "the same" if priorities == {spec.restart_priority} else "a higher"
            text = (
                f"{format_names(before, _NAMED)} took the free capacity, with {which} "
                "restart_priority"
            )
            return Reason(Sort.PRIORITY, spec.name, text)
        return reason

    def _in_its_place(self, result: TrialResult, spec: VmSpec, left: Collection[str]) -> list[str]:
        """Return the VMs that were restarted where ``spec`` would have had room before, if a higher
        priority would help it: they come first, or serve nobody.
        """
        free = {
            host.name: host.restart_memory_bytes
            for host in self._datacenter.hosts
            if host.name in left
        }
        for vm, host in self._placement.items():
            if host in free:
                free[host] -= self._specs[vm].counted_bytes
        rank, best = _ORDER.index(spec.restart_priority), list[str]()
        for host, memory_bytes in free.items():
            before = [
                each.vm
                for each in result.recoveries
                if each.to_host == host
                and ended_s(each) < result.case.repair_s
                and _ORDER.index(self._specs[each.vm].restart_priority)
                < rank + (each.vm not in self._served)
            ]
            if before and memory_bytes >= spec.counted_bytes:
                best = min(best or before, before, key=len)
        return best

    def _store(self, name: str) -> tuple[Sort, str]:
        """Return what a full datastore is about: its array, if that has no other one."""
        for array in self._datacenter.arrays:
            if [datastore.name for datastore in array.datastores] == [name] and not array.on_hosts:
                return Sort.ARRAY, array.name
        return Sort.DATASTORE, name

    # Services that return by themselves

    def _until_return(self, result: TrialResult, group: ServiceGroup, phase: Phase) -> Reason:
        """Return the sort of an outage that ended before the repair, with a text on its place."""
        spec = self._specs[phase.vm]
        reason = self._by_cause(result, phase.wait)
        if phase.cause is WaitCause.HOST_BOOT or reason.sort is Sort.HA:
            hosts = {phase.wait.subject, self._placement[spec.name]}
            if phase.cause is WaitCause.HOST_BOOT and hosts.isdisjoint(result.quorum.reset):
                return Reason(Sort.STANDBY, spec.cluster)
            return self._of_cluster(result, spec) or reason
        if reason.sort is Sort.MANAGEMENT:
            return replace(reason, about="takeover")
        if phase.cause in _OBSTACLES or reason.sort in (Sort.STALL, Sort.COPIES, Sort.OTHER):
            return reason
        is_restarted = any(each.vm == spec.name for each in result.recoveries)
        if not is_restarted and len(group.vms) == 1:
            return Reason(Sort.ALONE, "")
        if not is_restarted or phase.cause in _TAKEOVERS:
            return replace(reason, sort=Sort.SLOW, about=str(group))
        if spec.fault_tolerance is not None:
            remedy = (
                "add a host for its standby, in another rack if possible; spare hosts don't take "
                "standbys"
            )
            text = f"{spec.name} has no surviving standby"
            return Reason(Sort.TOGETHER, spec.name, text, remedy=remedy)
        under = self._part_under(result, group)
        together = under and self._together(
            result, group, under, self._gathered(result, group, under)
        )
        return together or replace(reason, sort=Sort.SLOW, about=spec.name)

    # Places

    def _last_host(self, result: TrialResult, vm: str) -> str:
        """Return the host on which ``vm`` ran last before the repair."""
        own = (each for each in reversed(result.recoveries) if each.vm == vm)
        hosts = (each.to_host for each in own if ended_s(each) < result.case.repair_s)
        return next(hosts, self._placement[vm])

    def _wiring(self, host: str) -> list[object]:
        """Return the switches and uplinks over which users reach the VMs of ``host``."""
        network = self._datacenter.network
        switches = network.wiring.hosts if network else ()
        return [replace(each, host="") for each in switches if each.host == host]

    def _dead(self, result: TrialResult) -> set[str]:
        return {host for _, each in result.case.failures for host in self._impact.hosts_of(each)}

    def _stops_cluster(self, failure: Failure, cluster: str) -> bool:
        """Return whether ``failure`` is that of a rack with all hosts of ``cluster``."""
        racks = {host.rack for host in self._datacenter.hosts if host.cluster == cluster}
        return failure.part.role == "rack" and racks == {failure.part.name}

    def _part_under(
        self, result: TrialResult, group: ServiceGroup, *, of_storage: bool = False
    ) -> Part | None:
        """Return the failed part that carries so many VMs that the others are too few."""
        for _, failure in result.case.failures:
            if of_storage and self._impact.hosts_of(failure):
                continue
            carried = self._carried(result, failure, group)
            if len(carried) > 1 and len(group.vms) - len(carried) < max(group.least, 1):
                return failure.part
        return None

    def _carried(self, result: TrialResult, failure: Failure, group: ServiceGroup) -> list[str]:
        """Return the VMs of ``group`` on the part that fails; those behind a switch are silent."""
        if failure.kind.spec.targets_only(PartyRole.PHYSICAL_SWITCH):
            return [vm for vm in group.vms if vm in result.silent]
        return [vm for vm in group.vms if self._impact.carries(failure, vm, self._placement)]

    def _gathered(self, result: TrialResult, group: ServiceGroup, part: Part) -> str:
        """Return a clause with the VMs of ``group`` that stand on ``part``."""
        failure = next(each for _, each in result.case.failures if each.part == part)
        carried = len(self._carried(result, failure, group))
        ours = "all" if carried == len(group.vms) else f"{carried} of the {len(group.vms)}"
        where = {"rack": "in", "switch": "behind"}.get(part.role, "on")
        return f"{ours} VMs in {group.text} are {where} {part}"


def _is_stuck_after_repair(phase: Phase, result: TrialResult) -> bool:
    """Return whether the start that follows the repair has gone wrong."""
    is_of_start = phase.cause in (
        WaitCause.START_TIMEOUT,
        WaitCause.MISSED_NEEDS,
        WaitCause.BOOT_NEEDS,
    )
    return is_of_start and phase.from_s >= result.case.stuck_s


def _with_path(phase: Phase, reason: Reason) -> Reason:
    """Return ``reason`` with the services through which the need of ``phase`` is missed."""
    return replace(reason, text="".join(f"needs {it}: " for it in phase.via) + reason.text)


def _avoidable_phase(account: OutageAccount) -> Phase:
    """Return the longest obstacle to a restart, unless it is short, and else the main phase."""
    parts = (
        replace(account, phases=tuple(it for it in account.phases if it.cause is cause))
        for cause in _OBSTACLES
    )
    longest = max(parts, key=lambda part: part.lost_s)
    usual = tuple(phase for phase in account.phases if phase.cause not in _OBSTACLES)
    is_decisive = longest.lost_s >= QUEUED_S or not usual
    return main_phase(longest if is_decisive else replace(account, phases=usual))


def _joined(*clauses: str) -> str:
    return "; ".join(filter(None, clauses))
