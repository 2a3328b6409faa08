"""Reasons why services are down, from what their VMs stood on and what became of them."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from cluster.tools.survey.failures import NETWORK, Failure, Part
from cluster.tools.survey.harm import Result, ended_s, started_s
from cluster.tools.survey.outlook import Outlook
from cluster.tools.survey.pool_reasons import PoolReasons
from cluster.tools.survey.side_effects import lost_voters, struck_hosts
from cluster.tools.survey.sorts import Reason, Sort
from fusion.availability.services.spec import ServiceGroup, ServiceSpec, vms_of, with_needed
from fusion.base.names import format_names
from fusion.chaos.experiment.evidence import ObservedFailover
from fusion.chaos.faults.kinds import FaultKind
from fusion.policy.availability.lost_votes import without_quorum
from fusion.spec import Datacenter, IsolationResponse, RestartPriority, StorageFault, VmSpec
from fusion.vms.guest_faults.faults import GuestFaultResponse

#: Time that a VM waits for others to restart before that is worth a word.
QUEUED_S = 10.0

#: A VM that runs again this shortly before the repair can count as waiting for it: the last two
#: seconds decide that, and a request that is under way may take two more to fail.
LATE_S = 4.0

#: Number of VMs that a sentence names.
_NAMED = 3

#: Sorts that have nothing to do with the places of the VMs of a group.
_OF_ALL = (Sort.ONE_RACK, Sort.NETWORK, Sort.MONITORS, Sort.COPIES, Sort.NO_QUORUM, Sort.MANAGEMENT)

_ORDER = (RestartPriority.HIGH, RestartPriority.MEDIUM, RestartPriority.LOW)


class Reasons:
    """Finds the reasons for which services are down in the results of a survey."""

    def __init__(
        self, datacenter: Datacenter, outlook: Outlook, placement: Mapping[str, str]
    ) -> None:
        self._datacenter = datacenter
        self._manager = datacenter.manager
        self._outlook = outlook
        self._placement = placement
        self._pools = PoolReasons(outlook, placement)
        self._specs = {planned.spec.name: planned.spec for planned in datacenter.vms}
        self._clusters = {cluster.name: cluster for cluster in datacenter.clusters}
        self._services = {service.name: service for service in datacenter.services}
        self._served = {vm for service in datacenter.services for vm in service.vms}

    def of(self, result: Result, service: str) -> Reason:
        """Return why ``service`` is down in ``result``."""
        harm = result.harms[service]
        if result.problem:
            return Reason(Sort.OTHER, result.problem, result.problem)
        if harm.loses_data:
            return self._pools.loss(result, vms_of(with_needed(service, self._datacenter.services)))
        group = _group(self._services[service], harm.waits_for or harm.reason)
        if group is None:
            return Reason(Sort.OTHER, service, "acknowledged data is missing afterwards")
        if group.service:
            needed = self.of(result, group.service)
            return replace(needed, text=f"needs {group.service}: {needed.text}")
        if harm.stuck:
            reason = self._stuck(result, group)
            return self._left_off(result, group, reason) if harm.stay_down else reason
        return self._pools.stall(result, group) or self._slow(result, group)

    # Services that wait for the repair

    def _stuck(self, result: Result, group: ServiceGroup) -> Reason:
        """Return the reason of the silent VM whose sort is the most specific one."""
        found = [self._why_silent(result, vm) for vm in group.vms if vm in result.silent]
        if not found:  # they may have returned at the last moment
            late = (it for it in result.recoveries if self._is_late(result, it))
            found = [self._why_late(result, it) for it in late if it.vm in group.vms]
        if not found:
            return Reason(Sort.OTHER, str(group), f"{result.case}, and nothing replaces it")
        reason = min(found, key=lambda each: list(Sort).index(each.sort))
        if reason.sort in _OF_ALL:
            return reason
        if reason.about in group.vms:  # what helps one VM of a group helps all
            reason = replace(reason, about=str(group))
        of_storage = reason.sort in (Sort.ARRAY, Sort.DATASTORE)
        under = self._part_under(result, group, of_storage=of_storage)
        if len(group.vms) == 1 or under is None:
            return reason
        gathered = self._gathered(result, group, under)
        if of_storage and under.name not in self._datacenter.pools:
            return Reason(Sort.ONE_ARRAY, str(group), gathered)
        if reason.sort is Sort.SWITCH:
            others = self._served - result.silent
            return Reason(Sort.ONE_SWITCH, str(group), gathered) if others else reason
        text = f"{gathered}; {reason.text}"
        if reason.sort in (Sort.NO_ROOM, Sort.PRIORITY):
            return Reason(Sort.TOGETHER, str(group), text)
        return replace(reason, text=text)

    def _left_off(self, result: Result, group: ServiceGroup, reason: Reason) -> Reason:
        """Return ``reason`` with that for which VMs stay off although their hosts boot."""
        booted = self._dead(result) | result.quorum.reset
        specs = [self._specs[vm] for vm in group.vms if self._placement.get(vm) in booted]
        specs = [each for each in specs if not self._has_ha(each.name)]
        if specs and all(each.autostart for each in specs):
            names = format_names([each.name for each in specs], _NAMED)
            return replace(reason, text=f"{reason.text}; autostart then finds no room for {names}")
        return replace(reason, autostart=bool(specs))

    def _why_silent(self, result: Result, vm: str) -> Reason:
        """Return why ``vm`` does not answer before the repair."""
        failures = [failure for _, failure in result.case.failures]
        begun = (it for it in reversed(result.recoveries) if it.began_s < result.case.repair_s)
        recovery = next((each for each in begun if each.vm == vm), None)
        host = self._placement.get(vm, "")
        cluster = self._clusters[self._specs[vm].cluster]
        ran = recovery is not None and ended_s(recovery) < result.case.repair_s
        down = self._dead(result) | result.quorum.reset
        block = self._pools.block(result, vm)
        if recovery and recovery.to_host not in down and (ran or self._is_late(result, recovery)):
            return block or self._why_silent_again(result, recovery)
        if racks := [each.part for each in failures if self._stops_cluster(each, cluster.name)]:
            text = f"all hosts of cluster {cluster.name} are in {racks[0]}"
            return Reason(Sort.ONE_RACK, racks[0].name, text, needs_ha=not self._has_ha(vm))
        reason = self._side_effect(result, vm, recovery.to_host if recovery and ran else host)
        if block and reason and reason.sort is not Sort.WATCHDOG:
            return replace(block, text=f"{block.text}; besides, {reason.text}")
        if reason := block or reason:
            return reason
        if vm in result.waits:
            return self._without_host(result, vm)
        if reason := self._struck(failures, vm, host):
            return reason
        lost = host in {each.part.name for each in failures} | self._dead(result)
        if lost and not (cluster.ha and self._specs[vm].ha):
            about = vm if cluster.ha else f"cluster {cluster.name}"
            text = f"{vm} is not restarted elsewhere: high availability is off for {about}"
            return Reason(Sort.HA, about, text)
        for failure in failures if lost or recovery else ():  # else it needs no restart
            harmless = failure.kind is FaultKind.ARRAY_NODE_CRASH  # the other node goes on
            harmless |= failure.kind is FaultKind.DISK_LOSS
            harmless |= failure.kind is FaultKind.VRM_CRASH and not self._manager.needed_for_ha
            if failure.deadly and not harmless and not self._outlook.hosts_of(failure):
                text = f"{vm} is not restarted without {failure.part}"
                return Reason(Sort.NO_VRM, failure.part.role, text)
        if recovery is not None:
            text = f"{vm} still waits for its turn after {result.case.lasts_s:.0f} s"
            return Reason(Sort.QUEUE, vm, text)
        return Reason(Sort.OTHER, vm, f"{vm} does not answer, and nothing replaces it")

    def _why_silent_again(self, result: Result, recovery: ObservedFailover) -> Reason:
        """Return why a VM does not answer although a living host has started it."""
        vm, host = recovery.vm, recovery.to_host
        lasting = [each for _, each in result.case.failures if each.part.role != "VM"]
        if reason := self._struck(lasting, vm, host):
            return reason
        if self._is_late(result, recovery):
            return self._why_late(result, recovery)
        if self._wiring(host) != self._wiring(self._placement.get(vm, "")):
            text = f"{vm} runs again on {host}, where its users do not reach it"
            return Reason(Sort.UNREACHABLE, vm, text)
        return Reason(Sort.OTHER, vm, f"{vm} runs again on {host}, but does not answer in time")

    def _is_late(self, result: Result, recovery: ObservedFailover) -> bool:
        """Return whether a VM is started before the repair, but too late to answer by then."""
        phases, repair_s = dict(recovery.phases), result.case.repair_s
        if (running_s := ended_s(recovery)) < repair_s:
            return running_s > repair_s - LATE_S
        from_s = started_s(recovery)
        booted_s = from_s + self._specs[recovery.vm].boot_s
        return "place" in phases and from_s < repair_s < booted_s + LATE_S

    def _why_late(self, result: Result, recovery: ObservedFailover) -> Reason:
        reason = self._delay(result, recovery) or self._boot(recovery)
        return replace(reason, text=f"{reason.text}, so it is not back when the trial ends")

    def _wiring(self, host: str) -> list[object]:
        """Return the switches and uplinks over which users reach the VMs of ``host``."""
        network = self._datacenter.network
        switches = network.wiring.hosts if network else ()
        return [replace(each, host="") for each in switches if each.host == host]

    def _struck(self, failures: Sequence[Failure], vm: str, host: str) -> Reason | None:
        """Return the reason if ``failures`` silence ``vm`` on ``host``."""
        if stopped := self._outlook.pairs_stopped(failures).intersection(self._specs[vm].arrays):
            text = f"{vm} waits for array {min(stopped)}, which has lost both nodes"
            return Reason(Sort.ARRAY, min(stopped), text)
        return next(filter(None, (self._hit(each, vm, host) for each in failures)), None)

    def cause_of(self, result: Result) -> str:
        """Return what a failure does to the quorum, management or pools; empty if nothing."""
        crashes = any(each.kind is FaultKind.VRM_CRASH for _, each in result.case.failures)
        is_down = self._has_no_management(result) or (crashes and not self._manager.needed_for_ha)
        cause = str(result.quorum) or ("management is down" if is_down else "")
        return "; ".join(filter(None, (cause, *self._pools.causes(result))))

    def without_quorum(self, result: Result) -> list[str]:
        """Return the clusters in which the hosts that have not failed lack the quorum."""
        lost = lost_voters(self._datacenter, (each for _, each in result.case.failures))
        return list(without_quorum(self._datacenter, lost))

    def _has_ha(self, vm: str) -> bool:
        return self._specs[vm].ha and self._clusters[self._specs[vm].cluster].ha

    def _no_quorum(self, result: Result, cluster: str) -> Reason:
        lost = lost_voters(self._datacenter, (each for _, each in result.case.failures))
        text = str(result.quorum) or f"cluster {cluster} loses its quorum"
        return Reason(Sort.NO_QUORUM, cluster, text, frozenset(lost))

    def _side_effect(self, result: Result, vm: str, host: str) -> Reason | None:
        """Return the reason if ``vm`` on ``host`` is down for lack of votes or of management."""
        spec, failures = self._specs[vm], [failure for _, failure in result.case.failures]
        is_protected, is_reset = self._has_ha(vm), host in result.quorum.reset
        if failures[0].part.role == NETWORK:
            text = str(result.quorum) or "all hosts are isolated, and stop their VMs"
            return Reason(Sort.NETWORK, "", text)
        has_failed = host in lost_voters(self._datacenter, failures)
        if spec.cluster in self.without_quorum(result) and (has_failed or is_reset):
            reason = self._no_quorum(result, spec.cluster)
            if has_failed and not is_protected:  # votes alone would not bring it back
                text = f"{reason.text}; besides, high availability is off for {vm}"
                return replace(reason, text=text, needs_ha=True)
            return reason
        if is_reset and failures[0].part.role in ("uplink", "switch"):
            sort = Sort.UPLINK if failures[0].part.role == "uplink" else Sort.SWITCH
            return Reason(sort, failures[0].part.name * (sort is Sort.SWITCH), str(result.quorum))
        if is_reset and not is_protected:
            text = f"the watchdog resets {host}, which also stops its VMs without HA"
            return Reason(Sort.WATCHDOG, spec.cluster, text)
        is_lost = any(each.vm == vm for each in result.recoveries)
        if (
            is_lost
            and is_protected
            and self._manager.needed_for_ha
            and self._has_no_management(result)
        ):
            text = (
                f"management is down without {' and '.join(self._manager.vms)}, so nothing restarts"
            )
            return Reason(Sort.MANAGEMENT, "", text)
        return None

    def _has_no_management(self, result: Result) -> bool:
        """Return whether the VRM is in VMs, none of which runs before the repair."""
        last = {each.vm: each for each in result.recoveries}
        arrays = [each for _, each in result.case.failures if each.part.role == "array"]
        own = [vm for vm in self._manager.vms if vm in self._placement]
        return bool(own) and all(
            (vm in last and ended_s(last[vm]) >= result.case.repair_s)
            or any(self._outlook.carries(each, vm, self._placement) for each in arrays)
            for vm in own
        )

    def _hit(self, failure: Failure, vm: str, host: str) -> Reason | None:
        """Return the reason if ``failure`` silences ``vm`` where it is."""
        part, spec, cluster = failure.part, self._specs[vm], self._clusters[self._specs[vm].cluster]
        hit = self._outlook.carries(failure, vm, self._placement)
        also = "" if self._has_ha(vm) else ", and high availability is off"
        is_cut = host in struck_hosts(self._datacenter, failure)  # with all of its process
        match failure.kind:
            case FaultKind.ARRAY_CRASH if hit:
                return Reason(
                    Sort.ARRAY, part.name, f"{vm} waits for {part}, which has its volumes"
                )
            case FaultKind.FULL_DATASTORE if hit:
                text = f"{vm} cannot write to {part}, and pauses"
                return Reason(*self._store(part.name), text)
            case FaultKind.GUEST_HANG if part.name == vm:
                if spec.on_guest_fault is GuestFaultResponse.RESTART:
                    return Reason(Sort.SLOW, vm, f"its guest boots again, for {spec.boot_s:g} s")
                text = f"its guest is not restarted: on_guest_fault is {spec.on_guest_fault}"
                return Reason(Sort.GUEST, vm, text)
            case FaultKind.CLOSED_PORT | FaultKind.WRONG_VLAN | FaultKind.BLOCKED_CLIENTS:
                if part.name == vm:
                    return Reason(Sort.ALONE, "", _no_second(vm))
            case FaultKind.PARTITION if is_cut and spec.pinned_to:
                return Reason(
                    Sort.NO_HOST, vm, f"no other host may run {vm}: it is pinned to {host}"
                )
            case FaultKind.PARTITION if is_cut and failure.cuts_storage:
                if cluster.storage_fault is StorageFault.WAIT:
                    text = f"{vm} is not restarted elsewhere: storage_fault is wait{also}"
                    return Reason(Sort.STORAGE_FAULT, cluster.name, text, needs_ha=bool(also))
            case FaultKind.PARTITION if is_cut:
                return self._isolated(failure, vm)
            case FaultKind.UPLINK_DOWN if part.name.rpartition(".")[0] == host:
                text = f"{host}, which runs {vm}, has no other uplink"
                return Reason(Sort.UPLINK, "", text)
            case FaultKind.SWITCH_DOWN:
                text = f"{host} still runs {vm}, but users reach it through {part} only"
                return Reason(Sort.SWITCH, part.name, text)
        return None

    def _isolated(self, failure: Failure, vm: str) -> Reason | None:
        """Return the reason if the isolation of its host keeps ``vm`` from restarting."""
        cluster = self._specs[vm].cluster
        settings = self._clusters[cluster]
        also = "" if self._has_ha(vm) else ", and high availability is off"
        stops = settings.isolation_response is IsolationResponse.STOP
        if also and (stops or settings.quorum):
            return None  # with HA, it would restart
        if not stops:
            text = f"{vm} keeps running, but is unreachable: isolation_response is leave-running"
            return Reason(Sort.ISOLATION, cluster, text + also, needs_ha=bool(also))
        hosts = {it.name for it in self._datacenter.hosts if it.cluster == cluster and it.start}
        if not hosts.issubset(struck_hosts(self._datacenter, failure)):
            return None
        text = f"no host of cluster {cluster} is left that is not isolated, so {vm} cannot restart"
        return Reason(Sort.NONE_LEFT, cluster, text)

    def _without_host(self, result: Result, vm: str) -> Reason:
        """Return why no host could take ``vm``."""
        spec, why = self._specs[vm], _shortened(result.waits[vm])
        dead = self._dead(result)
        left = [h for h in self._datacenter.hosts if h.cluster == spec.cluster]
        left = [host for host in left if host.name not in dead]
        if not left:
            text = f"no host of cluster {spec.cluster} is left"
            return Reason(Sort.NONE_LEFT, spec.cluster, text)
        if " lack" not in why:
            return Reason(Sort.NO_HOST, vm, f"no other host may run {vm}: {why}")
        if " memory" not in why:
            return Reason(Sort.NO_HOST, vm, f"no other host can take {vm}: {why}")
        if all(host.vm_memory_bytes < spec.memory_bytes for host in left):
            return Reason(Sort.NO_HOST, vm, f"no other host is large enough for {vm}: {why}")
        if before := self._in_its_place(result, spec, {host.name for host in left}):
            priorities = {self._specs[each].restart_priority for each in before}
            same = priorities == {spec.restart_priority}
            text = (
                f"no host has room for {vm} any more, since {format_names(before, _NAMED)} "
                f"{'was' if len(before) == 1 else 'were'} restarted first: "
                f"{'its' if len(before) == 1 else 'their'} restart_priority is "
                f"{'the same' if same else 'higher'}"
            )
            return Reason(Sort.PRIORITY, vm, text)
        return Reason(Sort.NO_ROOM, vm, f"no other host has room for {vm}: {why}")

    def _in_its_place(self, result: Result, spec: VmSpec, left: Collection[str]) -> list[str]:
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
                free[host] -= self._specs[vm].memory_bytes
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
            if before and memory_bytes >= spec.memory_bytes:
                best = min(best or before, before, key=len)
        return best

    def _store(self, name: str) -> tuple[Sort, str]:
        """Return what a full datastore is about: its array, if that has no other one."""
        for array in self._datacenter.arrays:
            if [datastore.name for datastore in array.datastores] == [name] and not array.on_hosts:
                return Sort.ARRAY, array.name
        return Sort.DATASTORE, name

    # Services that return by themselves

    def _slow(self, result: Result, group: ServiceGroup) -> Reason:
        """Return why a service was down until its VMs had restarted."""
        under = self._part_under(result, group)
        restarted = {each.vm: each for each in result.recoveries if each.vm in group.vms}
        for vm in (vm for vm in group.vms if self._specs[vm].autostart):
            has_moved = vm in restarted and restarted[vm].outcome == "running"
            if not has_moved and (host := self._placement[vm]) in result.quorum.reset:
                text = f"the watchdog resets {host}, and {vm} waits for its boot"
                return Reason(Sort.WATCHDOG, self._specs[vm].cluster, text)
        if not restarted:
            [*_, (_, last)] = result.case.failures
            if len(group.vms) == 1:
                return self._interrupted(last, self._specs[group.vms[0]])
            return Reason(Sort.SLOW, str(group), f"{last}, and others take over")
        if group.led and len(group.vms) > 1 and under is None:
            text = f"another VM of {group.text} becomes the leader after {group.takeover_s:g} s"
            return Reason(Sort.SLOW, str(group), text)
        survivors = set(group.vms) - restarted.keys() - result.silent
        missing = max(group.least, 1) - len(survivors)
        if missing <= 0:
            text = f"other VMs of {group.text} take over after {group.takeover_s:g} s"
            return Reason(Sort.SLOW, str(group), text)
        # The outage ends with this one; those that return later cost nothing.
        awaited = sorted(restarted.values(), key=ended_s)[:missing][-1]
        if reason := self._delay(result, awaited):
            return reason
        if self._specs[awaited.vm].fault_tolerance is not None:
            text = f"{awaited.vm} has no standby that survives, and is restarted"
            remedy = (
                "add a host for its standby, in another rack if possible; spare hosts take none"
            )
            return Reason(Sort.TOGETHER, awaited.vm, text, remedy=remedy)
        if len(group.vms) > 1 and under is not None:
            text = f"{self._gathered(result, group, under)}, and have to restart elsewhere"
            return Reason(Sort.TOGETHER, str(group), text)
        return self._boot(awaited)

    def _interrupted(self, failure: Failure, spec: VmSpec) -> Reason:
        """Return why the only VM of a group was silent for a while, without any failover."""
        when, host = "while it stalls", self._placement.get(spec.name)
        if failure.kind is FaultKind.GUEST_HANG:
            when = f"while it boots ({spec.boot_s:g} s)"
        elif spec.fault_tolerance and host in self._outlook.hosts_of(failure):
            when = "until its standby takes over"
        return Reason(Sort.ALONE, "", f"{_no_second(spec.name)} {when}")

    def _delay(self, result: Result, awaited: ObservedFailover) -> Reason | None:
        """Return the reason if a VM had to wait before its restart."""
        if (cluster := self._specs[awaited.vm].cluster) in self.without_quorum(result):
            return self._no_quorum(result, cluster)
        phases = dict(awaited.phases)
        queued_s = phases.get("queue", 0.0) + phases.get("place", 0.0)
        managing = any(each.vm in self._manager.vms[:1] for each in result.recoveries)
        if queued_s >= QUEUED_S and managing and self._manager.needed_for_ha:
            text = f"{awaited.vm} waits {queued_s:.0f} s while management is down"
            return Reason(Sort.MANAGEMENT, "takeover", text)
        if phases.get("place", 0.0) >= QUEUED_S and (host := awaited.to_host) in result.woken:
            text = f"{awaited.vm} waits {queued_s:.0f} s for the boot of {host} from standby"
            return Reason(Sort.STANDBY, cluster, text)
        if queued_s >= QUEUED_S and awaited.vm in result.waits:
            text = f"{awaited.vm} waits {queued_s:.0f} s until a host has room for it"
            return Reason(Sort.NO_ROOM, awaited.vm, text)
        if queued_s >= QUEUED_S:
            text = (
                f"{awaited.vm} waits {queued_s:.0f} s for its turn while other VMs restart "
                f"(its restart_priority is {self._specs[awaited.vm].restart_priority})"
            )
            return Reason(Sort.QUEUE, awaited.vm, text)
        return None

    def _boot(self, awaited: ObservedFailover) -> Reason:
        boots_s = dict(awaited.phases).get("boot", 0.0)
        text = f"{awaited.vm} is restarted elsewhere, and boots for {boots_s:.0f} s"
        return Reason(Sort.SLOW, awaited.vm, text)

    # Places

    def _dead(self, result: Result) -> set[str]:
        return {host for _, each in result.case.failures for host in self._outlook.hosts_of(each)}

    def _stops_cluster(self, failure: Failure, cluster: str) -> bool:
        """Return whether ``failure`` is that of a rack with all hosts of ``cluster``."""
        racks = {host.rack for host in self._datacenter.hosts if host.cluster == cluster}
        return failure.part.role == "rack" and racks == {failure.part.name}

    def _part_under(
        self, result: Result, group: ServiceGroup, *, of_storage: bool = False
    ) -> Part | None:
        """Return the failed part that carries so many VMs that the others are too few."""
        for _, failure in result.case.failures:
            if of_storage and self._outlook.hosts_of(failure):
                continue
            carried = self._carried(result, failure, group)
            if len(carried) > 1 and len(group.vms) - len(carried) < max(group.least, 1):
                return failure.part
        return None

    def _carried(self, result: Result, failure: Failure, group: ServiceGroup) -> list[str]:
        """Return the VMs of ``group`` on the part that fails; those behind a switch are silent."""
        if failure.kind is FaultKind.SWITCH_DOWN:
            return [vm for vm in group.vms if vm in result.silent]
        return [vm for vm in group.vms if self._outlook.carries(failure, vm, self._placement)]

    def _gathered(self, result: Result, group: ServiceGroup, part: Part) -> str:
        """Return a clause with the VMs of ``group`` that stand on ``part``."""
        failure = next(each for _, each in result.case.failures if each.part == part)
        carried = len(self._carried(result, failure, group))
        ours = "all" if carried == len(group.vms) else f"{carried} of the {len(group.vms)}"
        where = {"rack": "in", "switch": "behind"}.get(part.role, "on")
        return f"{ours} VMs of {group.text} are {where} {part}"


def _group(service: ServiceSpec, text: str) -> ServiceGroup | None:
    return next((group for group in service.groups if str(group) == text), None)


def _no_second(vm: str) -> str:
    return f"there is no second VM that could answer in place of {vm}"


def _shortened(why: str) -> str:
    """Return the reason of the VRM without hosts that are down anyway."""
    clauses = re.split(r", (?=\d+ )", why.partition(" fits: ")[2] or why)
    kept: Sequence[str] = [
        each for each in clauses if not re.fullmatch(r"\d+ (is|are) [a-z -]+", each)
    ]
    return ", ".join(kept or clauses)
