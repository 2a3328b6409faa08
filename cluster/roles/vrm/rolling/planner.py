"""Plans of rolling maintenance: the order of hosts, their times, and all obstacles."""

from __future__ import annotations

import asyncio
from collections.abc import Iterator, Sequence
from dataclasses import KW_ONLY, dataclass, replace
from functools import partial

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hosts.vrm_takeover import successors, vrm_vms_of
from cluster.roles.vrm.inventory.records import Desired, Host, Vm, name_of
from cluster.roles.vrm.migration.planner import MigrationPlanner
from cluster.roles.vrm.placement.placer import Placer
from cluster.roles.vrm.rolling.conditions import RollConditions
from cluster.roles.vrm.rolling.notes import plan_notes
from cluster.roles.vrm.rolling.refusals import add_obstacle_of_host, add_stuck_vms, busy_sentence
from cluster.rpc.rolling import NO_HOSTS, duration_s
from cluster.rpc.v1 import rolling_pb2 as pb
from fusion.base.reasons import with_brief
from fusion.errors import InvalidInput, NotFound
from fusion.hosts.states import HostState
from fusion.policy.migration_facts import HostFacts
from fusion.policy.rolling import ExpectedTurn, Resident, RollForecast
from fusion.policy.rules import matches
from fusion.units import format_duration
from fusion.vms.states import TRANSIENT, VmState

#: Longest work on one host.
MOST_WORK_S = 7 * 86_400.0

#: Time in which the agent of a host starts and registers; nominal.
AGENT_START_S = 1.0


@dataclass(eq=False)
class RollPlanner:
    """Applies ``fusion.policy.rolling`` to the present inventory."""

    core: Core
    _: KW_ONLY
    conditions: RollConditions
    migrations: MigrationPlanner
    placer: Placer

    async def plan(self, order: pb.RollOrder) -> pb.RollPlan:
        """Return the plan of ``order``. Raises ``InvalidInput`` and ``NotFound``."""
        if not 0.0 <= order.work_s <= MOST_WORK_S:
            raise InvalidInput(f"work: must be from 0 s to {format_duration(MOST_WORK_S)}")
        if order.with_disks:
            await self.migrations.disks.read_space()
        hosts = self.chosen(order)
        clusters = dict.fromkeys(host.spec.cluster for host in hosts)
        vms = self.core.inventory.vms.values() if order.with_disks else ()
        with self.migrations.taking_disks(vm for vm in vms if vm.spec.local_host):
            forecasts = {name: self._forecast_of(name) for name in clusters}
        plan, turns = pb.RollPlan(), list[ExpectedTurn]()
        for host, takeover_s in zip(hosts, self._takeovers_s(hosts), strict=True):
            stop_s, _ = self._own_vms_s(host)
            work_s = max(order.work_s, takeover_s - stop_s)  # the reboot waits for management
            away_s = stop_s + work_s + self._boot_s(host)
            forecast = forecasts[host.spec.cluster]
            turns.append(forecast.take_turn(host.name, away_s, bring_back=order.bring_back))
            plan.turns.append(self._turn(host, order, turns[-1], work_s))
            add_obstacle_of_host(plan, host.name, self._obstacle(host, order))
            add_stuck_vms(plan, host.name, turns[-1].stuck)
            await asyncio.sleep(0)  # noqa: TID251 - no time passes; heartbeats get their turn
        lacks_room = any(refusal.lacks_room for refusal in plan.refusals)
        plan.notes.extend(
            plan_notes(self.conditions, hosts, turns, forecasts.values(), lacks_room=lacks_room)
        )
        plan.boots_instantly = not all(host.spec.boot_s for host in hosts)
        return plan

    def chosen(self, order: pb.RollOrder) -> list[Host]:
        """Return the hosts of ``order`` in the sequence of their turns, each once."""
        inventory = self.core.inventory
        clusters = [inventory.cluster(name) for name in order.clusters]
        members = [host for cluster in clusters for host in inventory.hosts_of(cluster.name)]
        if clusters and not members:
            raise NotFound(f"cluster {clusters[0].name} has no hosts")
        if not (order.hosts or clusters):
            raise InvalidInput(NO_HOSTS)
        found = [] if order.hosts else members
        for pattern in order.hosts:
            hosts = self._matching(pattern)
            if clusters:
                hosts = [host for host in members if host in hosts]
            if not hosts:
                names = " or ".join(order.clusters)
                raise NotFound(f"no host in cluster {names} matches {pattern!r}")
            found += hosts
        return list(dict.fromkeys(found))

    def _matching(self, pattern: str) -> list[Host]:
        inventory = self.core.inventory
        if hosts := [host for host in inventory.present_hosts if matches([pattern], host.name)]:
            return hosts
        if any(sign in pattern for sign in "*?["):
            raise NotFound(f"no host matches {pattern!r}; 'fusion host list' shows all hosts")
        if any(cluster.name == pattern for cluster in inventory.datacenter.clusters):
            raise NotFound(f"{pattern} is a cluster, not a host; use --cluster {pattern}")
        return [inventory.host(pattern)]

    def _obstacle(self, host: Host, order: pb.RollOrder) -> str:
        """Return why ``host`` cannot have its turn, whatever VMs it has."""
        cluster = host.spec.cluster
        if self.core.rolling.is_under_way(cluster):
            return busy_sentence(cluster)
        if failure := self.conditions.failure(cluster):
            return f"{failure}; cluster {cluster} can't spare a host until that is fixed"
        if not host.standby and (host.maintenance or host.state is HostState.POWERED_OFF):
            state = "in maintenance" if host.maintenance else "powered off"
            text = f"host {host.name} is {state}; put it back in service, or exclude it"
            return with_brief(text, f"is {state}", "put the hosts back in service, or exclude them")
        return self.conditions.obstacle(host, use_reserve=order.use_reserve)

    def _forecast_of(self, name: str) -> RollForecast:
        inventory = self.core.inventory
        cluster, hosts = inventory.cluster(name), inventory.hosts_of(name)
        vms = [vm for host in hosts for vm in inventory.workloads_on(host) if not vm.joins]
        vms += [each.vm for each in self.core.migrations.arrivals(name)]
        tenancy, rows = self.placer.rules.tenancy(without=vms), [host.row for host in hosts]
        return RollForecast(
            cluster,
            [self._empty(host) for host in hosts],
            [self._resident(vm, rows) for vm in vms],
            tenancy=tenancy and tenancy.of_hosts(rows),
            policy=self.placer.policy_of(cluster),
            has_switch=inventory.datacenter.network is not None,
        )

    def _empty(self, host: Host) -> HostFacts:
        """Return ``host`` with only its own VMs, after a boot, for which the roll would wait."""
        state = HostState.NORMAL if host.state is HostState.BOOTING else host.state
        spare = self.placer.is_spare(host)
        facts = HostFacts(
            host.spec,
            state,
            host.withdrawn,
            host.standby,
            host.missed,
            spare,
            local_free=self.migrations.disks.free_on(host),
        )
        inventory = self.core.inventory
        for vm in inventory.own_vms.of(host):
            if vm.desired is Desired.RUNNING:
                demand_mhz = float(inventory.usage.vms.cpu_demand_mhz[vm.number])
                facts = facts.with_vm(vm.spec, demand_mhz, 1)
        return facts

    def _resident(self, vm: Vm, rows: Sequence[int]) -> Resident:
        """Return ``vm`` after its present operation, for which the roll would wait."""
        facts, migration = self.migrations.facts(vm), self.core.migrations.active(vm)
        if migration and vm.joins:
            spec = self.migrations.cluster_changes.spec_on(vm.spec, migration.target)
            facts = replace(facts, spec=spec, rules=self.placer.rules.rules_of(spec))
        request = self.placer.request_of(facts.spec)
        allowed = None if request.allowed is None else request.allowed[rows]
        wanted = None if request.wanted is None else request.wanted[rows]
        guest = self.migrations.forecasts.guest(vm)
        return Resident(
            replace(facts, state=VmState.RUNNING) if vm.state in TRANSIENT else facts,
            replace(request, allowed=allowed, wanted=wanted),
            guest._replace(disk_bytes=0) if vm.disk_copies else guest,
            float(self.core.inventory.usage.vms.cpu_demand_mhz[vm.number]),
            host=name_of(migration.destination if migration else vm.host),
            standby=name_of(vm.pair.standby) if vm.pair else "",
        )

    def _takeovers_s(self, hosts: Sequence[Host]) -> Iterator[float]:
        """Yield for how long management is down in the turn of each host."""
        inventory, active = self.core.inventory, self.core.management.active_vm()
        for host in hosts:
            stops_active = any(vm.name == active for vm in vrm_vms_of(inventory, host))
            if stops_active and (others := successors(inventory, host)):
                active = others[0].name
            yield inventory.datacenter.manager.takeover_s if stops_active else 0.0

    def _boot_s(self, host: Host) -> float:
        """Return the time of a reboot, until the first report of ``host``."""
        return host.spec.boot_s + AGENT_START_S + self.core.interval_s / 2

    def _own_vms_s(self, host: Host) -> tuple[float, float]:
        """Return the times in which the VMs that belong to ``host`` shut down, and boot."""
        own = self.core.inventory.own_vms.wanted_on(host)
        if not own:
            return 0.0, 0.0
        shutdown_s = max(vm.shutdown_s for vm in own)
        # Local datastores serve again from the next renewal of their host on.
        renewal_s = self.core.inventory.datacenter.renewal_s
        boot_s = max(vm.limited_boot_s + (renewal_s / 2 if vm.local_host else 0.0) for vm in own)
        report_s = self.core.interval_s / 2
        return shutdown_s + report_s, boot_s + report_s

    def _turn(
        self, host: Host, order: pb.RollOrder, expected: ExpectedTurn, work_s: float
    ) -> pb.HostTurn:
        stop_s, start_s = self._own_vms_s(host)
        turn = pb.HostTurn(
            host=host.name,
            cluster=host.spec.cluster,
            wait_s=expected.wait_s + (start_s if host.standby else 0.0),
            evacuation_s=expected.evacuation_s + stop_s,
            work_s=work_s,
            boot_s=self._boot_s(host),
            return_s=expected.return_s,
            migrations=expected.migrations,
            longest_pause_s=expected.longest_pause_s,
            throttle_share=expected.throttle_share,
            unprotected_s=expected.unprotected_s,
        )
        cluster = self.core.inventory.cluster(host.spec.cluster)
        missing_reserve = partial(
            self.conditions.admission.missing_reserve, cluster, counts_memory=True
        )
        if not expected.has_room_without or missing_reserve(without=host.name):
            turn.without_reserve_s = turn.evacuation_s + turn.work_s + turn.boot_s
            if not expected.has_room_after or missing_reserve():
                turn.without_reserve_s = duration_s(turn) + start_s
        elif any(spare < 1 for spare in self.conditions.margins.spare_copies(host).values()):
            turn.without_reserve_s = turn.evacuation_s + turn.work_s + turn.boot_s
        elif self.conditions.margins.spare_votes(cluster.name, without=host) < 1:
            turn.without_reserve_s = turn.boot_s
        if order.bring_back:
            turn.return_s += start_s
        else:  # the record of a roll has no return then
            turn.boot_s += start_s
        return turn
