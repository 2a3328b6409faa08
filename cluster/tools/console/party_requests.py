"""Orders of the page for the VRM, arrays and sites: switchovers, and fail-overs of groups."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping

import grpc

from cluster.roles.active_standby.switchover import PairClient
from cluster.rpc.errors import NO_ANSWER, error_of
from cluster.rpc.v1 import sites_pb2, vrm_pb2
from cluster.rpc.v1.sites_pb2_grpc import SitesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from cluster.telemetry.state_history.sections.parties import pairs_of
from cluster.tools.console.documents import request_of, values_of
from cluster.tools.console.orders import NAME, PATIENCE_S, SWITCH, Away, Json
from fusion.errors import Refused
from fusion.spec import Datacenter

_GROUP = {"group": NAME, "site": NAME}


class PartyRequests:
    """Carries out what ``fusion vrm switch``, ``array switch`` and ``site`` do.

    The page cannot follow a task of the other site, so each answer comes when its order has ended.
    """

    def __init__(
        self,
        datacenter: Datacenter,
        network: Network,
        clock: Clock,
        other_site: Callable[[str], grpc.aio.Channel | None],
        continue_clients: Callable[[str], None] = lambda _: None,
    ) -> None:
        """``continue_clients`` gets the site that is about to take a group over by force."""
        self._here, self._pairs = datacenter.name, pairs_of(datacenter)
        self._network, self._clock = network, clock
        self._other_site, self._continue_clients = other_site, continue_clients
        self.questions: Mapping[str, Callable[[Json], Awaitable[Json]]] = {
            "pair.switch": self.switch,
            "site.fail-over": self.fail_over,
            "site.test": self.test,
            "site.discard": self.discard,
        }

    async def switch(self, document: Json) -> Json:
        """Let a standby take over. The order names the active node, so a repetition is harmless."""
        request_of(document)
        values = values_of(document, {"pair": NAME, "active": NAME})
        name, active = values["pair"], values["active"]
        title = "the VRM" if name == VRM else f"array {name}"
        if name not in self._pairs:
            raise Refused(f"{title} has no standby")
        pair = PairClient(self._pairs[name], title, self._network, self._clock)
        if (await pair.state()).active != active:
            raise Refused(f"{active} is not the active node of {title}")
        return {"detail": f"{(await pair.switch()).target} is active"}

    async def fail_over(self, document: Json) -> Json:
        """Let ``site`` serve a group."""
        request = request_of(document)
        values = values_of(document, {**_GROUP, "force": SWITCH, "discard": SWITCH})
        site = values.pop("site")
        order = sites_pb2.FailOverGroupRequest(request_id=request, **values)
        task = await self._call(site, "FailOverGroup", order)
        if order.force:
            self._continue_clients(site)
        await self._await_task(site, task)
        return {"detail": f"{site} serves {order.group}"}

    async def test(self, document: Json) -> Json:
        """Start the copies of a group at ``site`` in a network of their own, and remove them."""
        request = request_of(document)
        values = values_of(document, _GROUP)
        site, group = values["site"], values["group"]
        order = sites_pb2.TestGroupRequest(request_id=request, group=group)
        await self._await_task(site, await self._call(site, "TestGroup", order))
        return {"detail": f"The copies of {group} have started at {site}"}

    async def discard(self, document: Json) -> Json:
        """Give up the changes of a group that only ``site`` has."""
        request_of(document)
        values = values_of(document, _GROUP)
        order = sites_pb2.DiscardGroupRequest(group=values["group"])
        await self._call(values["site"], "DiscardGroup", order)
        return {"detail": f"{values['site']} takes copies again"}

    def _channel(self, site: str) -> grpc.aio.Channel:
        channel = self._network.channel(VRM) if site == self._here else self._other_site(site)
        if channel is None:
            raise Refused(f"{site} is not the other site, or does not run on this machine")
        return channel

    async def _call(self, site: str, method: str, order: object) -> vrm_pb2.Task:
        send = getattr(SitesStub(self._channel(site)), method)
        try:
            task: vrm_pb2.Task = await send(order, timeout=PATIENCE_S)
        except grpc.aio.AioRpcError as failure:
            raise _error(site, failure) from failure
        return task

    async def _await_task(self, site: str, task: vrm_pb2.Task) -> None:
        """Return when ``task`` has succeeded. Raises ``Refused`` with the reason if it has not."""
        try:
            watch = vrm_pb2.WatchTaskRequest(id=task.id)
            async for state in VrmStub(self._channel(site)).WatchTask(watch):
                task = state
        except grpc.aio.AioRpcError as failure:
            raise _error(site, failure) from failure
        if task.status != vrm_pb2.TASK_STATUS_SUCCEEDED:
            raise Refused(task.reason or "the task was cancelled")


def _error(site: str, failure: grpc.aio.AioRpcError) -> Exception:
    if failure.code() in NO_ANSWER:
        return Away(f"the VRM of {site} does not answer; nothing is done twice if you try again")
    return error_of(failure)
