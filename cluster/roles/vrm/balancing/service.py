"""Service for balancing: settings, loads, and recommendations."""

from __future__ import annotations

from dataclasses import KW_ONLY, dataclass

import numpy as np

from cluster.roles.vrm.balancing.balancer import Balancer
from cluster.roles.vrm.balancing.configuration import BalancingConfiguration
from cluster.roles.vrm.balancing.execution import Execution
from cluster.roles.vrm.balancing.recommendations import OPEN, RecommendationLog
from cluster.roles.vrm.core import Core
from cluster.rpc import balancing, enumerations
from cluster.rpc.errors import unary
from cluster.rpc.v1 import balancing_pb2 as pb
from cluster.rpc.v1 import balancing_pb2_grpc
from fusion.errors import InvalidInput
from fusion.policy.balancing.loads import loads_of, spread_of
from fusion.spec import ClusterSpec


@dataclass(eq=False)
class BalancingService(balancing_pb2_grpc.BalancingServicer):
    """Answers requests of operators about the balance of clusters."""

    core: Core
    log: RecommendationLog
    _: KW_ONLY
    balancer: Balancer
    execution: Execution
    configuration: BalancingConfiguration

    @unary
    async def GetBalancing(self, request: pb.GetBalancingRequest) -> pb.GetBalancingResponse:
        names = request.clusters or list(self.core.inventory.clusters)
        clusters = [self.core.inventory.cluster(name) for name in names]
        describe = self._settings if request.without_loads else self._describe
        return pb.GetBalancingResponse(clusters=map(describe, clusters))

    @unary
    async def ConfigureBalancing(
        self, request: pb.ConfigureBalancingRequest
    ) -> pb.ClusterBalancing:
        cluster = self.core.inventory.cluster_or_only(request.cluster)
        return self._describe(self.configuration.configure(cluster, request))

    @unary
    async def RunBalancing(self, request: pb.RunBalancingRequest) -> pb.RunBalancingResponse:
        if request.cluster:
            clusters = [self.core.inventory.cluster(request.cluster)]
        else:
            clusters = list(self.core.inventory.clusters.values())
        found = [record for each in clusters for record in await self.balancer.plan(each)]
        return pb.RunBalancingResponse(
            clusters=map(self._describe, clusters), recommendations=found
        )

    @unary
    async def ListRecommendations(
        self, request: pb.ListRecommendationsRequest
    ) -> pb.ListRecommendationsResponse:
        cluster = self.core.inventory.cluster(request.cluster).name if request.cluster else ""
        found = self.log.later_than(request.after, cluster)
        if request.open:
            found = (record for record in found if record.state == OPEN)
        return pb.ListRecommendationsResponse(recommendations=found)

    @unary
    async def ApplyRecommendations(
        self, request: pb.ApplyRecommendationsRequest
    ) -> pb.ApplyRecommendationsResponse:
        if bool(request.numbers) == request.all:
            raise InvalidInput("numbers: specify recommendations, or ask for all open ones")
        cluster = self.core.inventory.cluster(request.cluster).name if request.cluster else ""
        numbers = request.numbers or [record.number for record in self.log.open(cluster)]
        return pb.ApplyRecommendationsResponse(recommendations=self.execution.apply(numbers))

    def _describe(self, cluster: ClusterSpec) -> pb.ClusterBalancing:
        state, answer = self.balancer.state(cluster), self._settings(cluster)
        loads = loads_of(state)
        spread = spread_of(loads.load, state.hosts.open)
        held = np.bincount(state.vms.host, minlength=len(state.hosts.names)).tolist()
        del answer.hosts[:]
        for row, host in enumerate(self.core.inventory.hosts_of(cluster.name)):
            answer.hosts.add(
                host=host.name,
                state=enumerations.HOST_STATES[host.state],
                cpu=loads.cpu[row],
                memory=loads.memory[row],
                load=loads.load[row],
                vms=held[row],
                standby=bool(state.hosts.standby[row]),
            )
        answer.mean, answer.deviation = spread.mean, spread.deviation
        answer.furthest = round(spread.furthest, 9)  # sums of floats differ in the last places
        return answer

    def _settings(self, cluster: ClusterSpec) -> pb.ClusterBalancing:
        """Return everything but loads."""
        current, (level, power_level) = (
            self.balancer.plans[cluster.name],
            self.balancer.levels(cluster),
        )
        return pb.ClusterBalancing(
            cluster=cluster.name,
            balancing=balancing.balancing_to_message(cluster.balancing),
            power=balancing.power_to_message(cluster.power),
            level=level,
            power_level=power_level,
            hosts=[
                pb.HostLoad(host=host.name, standby=True)
                for host in self.core.inventory.hosts_of(cluster.name)
                if host.standby
            ],
            migrations=[
                migration.task.id
                for migration in self.core.migrations.open()
                if migration.vm.spec.cluster == cluster.name
            ],
            rules=[pb.BlockingRule(rule=rule, why=why) for rule, why in current.plan.blocking],
            result=self.balancer.last_result(cluster),
            planned_s=current.planned_s,
            next_s=current.next_s if current.next_s < float("inf") else -1.0,
        )
