"""Balancing and power management of clusters, and the moves that they propose."""

from __future__ import annotations

from typing import Any

from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1 import vrm_pb2
from cluster.rpc.v1.balancing_pb2_grpc import BalancingStub, PlacementRulesStub
from cluster.telemetry.state_history.sections.pace import Pace
from cluster.telemetry.state_history.sections.section import Channel, Patch, instants
from cluster.telemetry.state_history.sections.timeline import StateTimeline
from cluster.telemetry.vrm_records import VrmRecords

#: States of recommendations that still change.
_UNDER_WAY = ("open", "applied")
#: Criteria for which the page shows memory in place of processors.
_BY_MEMORY = ("memory",)
#: Kind of the event that reports new settings. The section of events is read before this one.
_CONFIGURED = "drs.configured"


class Balance:
    """The tables ``plans``, ``loadsBefore``, and ``balance``.

    The last one has the settings of each cluster, and what its planner says. Loads of hosts are in
    the frames; those before the moves of a plan are kept with its instant.
    """

    def __init__(self, channel: Channel) -> None:
        self._balancing = BalancingStub(channel)
        self._rules = PlacementRulesStub(channel)
        self._pace = Pace(soonest=3, latest=10)
        self._memory_pace = Pace(soonest=10, latest=60)
        self._memory: dict[str, dict[str, int]] = {}
        self._plans = Pace(soonest=0, latest=2)
        self._clusters = StateTimeline("balance")
        self._open: dict[int, dict[str, Any]] = {}
        self._recommendations = VrmRecords(channel).recommendations
        self._hosts: list[str] = []
        self._loads: list[int] = []
        self._kept: set[float] = set()

    async def read(self, states: vrm_pb2.States, patch: Patch) -> None:
        if self._plans.is_time((states.generation, states.task_changes)) or self._open:
            await self._read_plans(patch)
        self._remember_loads(states)
        if any(kind == _CONFIGURED for _, _, kind, *_ in patch.logs.get("events", ())):
            self._pace.hurry()
        if self._pace.is_time((states.generation, states.task_changes, states.names)):
            await self._read_clusters(states.now_s, patch)

    async def _read_clusters(self, now_s: float, patch: Patch) -> None:
        request = pb.GetBalancingRequest(without_loads=True)
        clusters = (await self._balancing.GetBalancing(request)).clusters
        by_memory = [each.cluster for each in clusters if each.balancing.criterion in _BY_MEMORY]
        if by_memory and self._memory_pace.is_time(None):
            loads = await self._balancing.GetBalancing(pb.GetBalancingRequest(clusters=by_memory))
            for cluster in loads.clusters:
                memory = {host.host: round(100 * host.memory) for host in cluster.hosts}
                self._memory[cluster.cluster] = memory
        rules = (await self._rules.ListRules(pb.ListRulesRequest())).rules
        for cluster in clusters:
            name = cluster.cluster
            broken = {
                rule.name: rule.broken for rule in rules if rule.cluster == name and rule.broken
            }
            said = _cluster(cluster, broken, self._memory.get(name, {}))
            self._clusters.put(name, said, now_s, patch)

    async def _read_plans(self, patch: Patch) -> None:
        rows = {each.number: _plan(each) for each in await self._recommendations.read_recent()}
        changed = {number: row for number, row in rows.items() if self._open.get(number) != row}
        self._open = {number: row for number, row in rows.items() if row["state"] in _UNDER_WAY}
        if changed:
            patch.tables["plans"] = {str(number): row for number, row in changed.items()}
        for at in {row["applied"] for row in changed.values() if row["applied"] is not None}:
            if at not in self._kept and self._loads:
                self._kept.add(at)
                loads = dict(zip(self._hosts, self._loads, strict=True))
                patch.tables.setdefault("loadsBefore", {})[str(at)] = {"ended": at, "loads": loads}

    def _remember_loads(self, states: vrm_pb2.States) -> None:
        """Keep what VMs want of each host, in per cent, until the next sample."""
        if states.host:
            self._hosts = list(states.host)
        wanted = zip(states.cpu_demand_mhz, states.cpu_capacity_mhz, strict=True)
        self._loads = [round(100 * demand / max(capacity, 1.0)) for demand, capacity in wanted]


def _plan(plan: pb.Recommendation) -> dict[str, Any]:
    return {
        "number": plan.number,
        "cluster": plan.cluster,
        "action": plan.action,
        "vm_name": plan.vm_name,
        "host": plan.host,
        "destination": plan.destination,
        "reason": plan.reason,
        "why": plan.why,
        "state": plan.state,
        "outcome": plan.outcome,
        "takes": round(plan.duration_s, 1),
        "loads": [
            round(100 * load)
            for load in (
                plan.host_load_before,
                plan.host_load_after,
                plan.destination_load_before,
                plan.destination_load_after,
            )
        ],
        **instants(plan, "created", "applied", "ended"),
    }


def _cluster(
    cluster: pb.ClusterBalancing, broken: dict[str, str], memory: dict[str, int]
) -> dict[str, Any]:
    balancing, power = cluster.balancing, cluster.power
    return {
        "cluster": cluster.cluster,
        "automation": balancing.automation,
        "criterion": balancing.criterion,
        "interval": balancing.interval_s,
        "level": cluster.level,
        "power": power.automation,
        "powerLevel": cluster.power_level,
        "leastHosts": power.least_hosts,
        "standby": [host.host for host in cluster.hosts if host.standby],
        "memory": memory,
        "broken": broken,
        "blocking": {rule.rule: rule.why for rule in cluster.rules if rule.rule not in broken},
        "result": cluster.result,
        **instants(cluster, "planned", "next"),
    }
