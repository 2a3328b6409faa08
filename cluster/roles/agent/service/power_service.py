"""Power control of the hosts that share this process, on the bmc plane."""

from __future__ import annotations

from cluster.roles.agent.fault_tolerance.pairs import AgentPairs
from cluster.roles.agent.hibernation.orders import ImageOrders
from cluster.roles.agent.host.commands import Commands
from cluster.roles.agent.host.host_group import HostGroup
from cluster.roles.agent.host.membership import Membership
from cluster.roles.agent.migration.service import AgentMigrations
from cluster.rpc.errors import unary
from cluster.rpc.v1 import power_pb2, power_pb2_grpc
from fusion.errors import InvalidInput, Refused


class HostPowerService(power_pb2_grpc.PowerServicer):
    """Switches single hosts on and off; each call is idempotent."""

    def __init__(
        self,
        *,
        host_group: HostGroup,
        commands: Commands,
        migrations: AgentMigrations,
        pairs: AgentPairs,
        image_orders: ImageOrders,
        membership: Membership,
    ) -> None:
        self._host_group = host_group
        self._commands = commands
        self._migrations = migrations
        self._pairs = pairs
        self._image_orders = image_orders
        self._membership = membership

    @unary
    async def On(self, request: power_pb2.PowerRequest) -> power_pb2.PowerReply:
        if not self._host_group.incarnation(request.host):
            self._switch_on(request)
        return self._reply(request)

    @unary
    async def Off(self, request: power_pb2.PowerRequest) -> power_pb2.PowerReply:
        self._switch_off(request)
        ended = self._host_group.last_incarnation(request.host)
        return power_pb2.PowerReply(incarnation=ended)

    @unary
    async def Reset(self, request: power_pb2.PowerRequest) -> power_pb2.PowerReply:
        if self._host_group.incarnation(request.host) != request.incarnation:
            self._check_new(request)
            self._switch_off(request)
            self._switch_on(request)
        return self._reply(request)

    def _switch_on(self, request: power_pb2.PowerRequest) -> None:
        self._check_new(request)
        self._host_group.power_on(request.host, request.incarnation)
        self._membership.changed.set()

    def _switch_off(self, request: power_pb2.PowerRequest) -> None:
        self._host_group.power_off(request.host)
        self._commands.cancel(request.host)
        self._migrations.end(request.host)
        self._pairs.end_host(request.host)
        self._image_orders.end(request.host)

    def _check_new(self, request: power_pb2.PowerRequest) -> None:
        if request.incarnation < 1:
            raise InvalidInput(
                f"incarnation: specify host {request.host}'s new incarnation, 1 or higher"
            )
        last = self._host_group.last_incarnation(request.host)
        if request.incarnation <= last:
            raise Refused(
                f"host {request.host} has already reached incarnation {last}, so it can't use "
                f"{request.incarnation}; specify a higher number"
            )

    def _reply(self, request: power_pb2.PowerRequest) -> power_pb2.PowerReply:
        return power_pb2.PowerReply(incarnation=self._host_group.incarnation(request.host))
