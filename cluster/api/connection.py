"""Connection of an operator to a datacenter of either world."""

from __future__ import annotations

from abc import ABC, abstractmethod
from collections.abc import AsyncIterator, Awaitable, Callable, Sequence
from contextlib import AbstractAsyncContextManager
from functools import cached_property
from itertools import count
from typing import TYPE_CHECKING, Any

import grpc

from cluster.api.deployment import Deployment
from cluster.api.errors import Unreachable
from cluster.rpc.errors import NO_ANSWER, error_of, management_refusal
from cluster.rpc.streams import closing_call
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.clock import Clock
from cluster.runtime.network import Network
from cluster.runtime.parties import VRM
from fusion.errors import FusionError, InvalidInput, NotFound, Refused

if TYPE_CHECKING:
    from cluster.runtime.faults import FaultControl

#: A VRM that was killed answers again after about 1.5 s.
CONNECT_TIMEOUT_S = 2.0


#: The largest response, 10,000 VMs, takes well under a second.
CALL_TIMEOUT_S = 10.0


#: Time for which a stream waits for a VRM that stopped answering.
STREAM_PATIENCE_S = 15.0


class Connection:
    """An operator's way to the parties of the datacenter ``name``.

    All calls raise ``FusionError`` with a message for operators. ``clock`` measures how long they
    wait. Ids of requests begin with ``sender``, which no other connection may have.
    """

    def __init__(
        self,
        name: str,
        network: Network,
        clock: Clock,
        sender: str,
        *,
        deployment: Deployment | None = None,
        sites: SiteDirectory | None = None,
        vrm_name: str = VRM,
    ) -> None:
        self.name = name
        self.network = network
        self.clock = clock
        self._deployment = deployment
        self._sites = sites
        #: Name of its VRM in ``network``.
        self.vrm_name = vrm_name
        #: Channel to the VRM, for the stubs of its services.
        self.channel = network.channel(vrm_name)
        self._stub = VrmStub(self.channel)
        self._ids = (f"{sender}-{number}" for number in count(1))

    @cached_property
    def faults(self) -> FaultControl:
        """Control of faults, which needs no VRM."""
        from cluster.rpc.faults import FaultClient  # most commands do without

        return FaultClient(self.network)

    @property
    def deployment(self) -> Deployment:
        """Description, files and clocks of the datacenter. Raises ``Refused``."""
        if self._deployment is None:
            raise Refused(f"this request needs {self.name}'s files, which aren't on this machine")
        return self._deployment

    @property
    def sites(self) -> SiteDirectory:
        """The datacenter and its other site. Raises ``Refused``."""
        if self._sites is None:
            raise Refused(f"this connection to {self.name} can't reach another site")
        return self._sites

    def request_id(self) -> str:
        """Return a new id, by which the VRM recognises a request that is sent again."""
        return next(self._ids)

    async def status(self) -> vrm.Status:
        return await self.call(self._stub.GetStatus, vrm.GetStatusRequest())

    async def count(self, kind: str, name: str = "") -> int:
        """Return the number of objects of a ``kind``: of all, or of those with this name or ID."""
        request = vrm.CountObjectsQuery(**{kind: name})
        return (await self.call(self._stub.CountObjects, request)).count

    async def clusters(self, names: Sequence[str] = ()) -> list[vrm.Cluster]:
        request = vrm.ListClustersRequest(names=names)
        return list((await self.call(self._stub.ListClusters, request)).clusters)

    async def hosts(
        self, names: Sequence[str] = (), cluster: str = "", *, shared_memory: bool = False
    ) -> list[vrm.Host]:
        request = vrm.ListHostsQuery(names=names, cluster=cluster, shared_memory=shared_memory)
        return list((await self.call(self._stub.ListHosts, request)).hosts)

    async def vms(
        self,
        vms: Sequence[str] = (),
        cluster: str = "",
        host: str = "",
        *,
        shared_memory: bool = False,
    ) -> list[vrm.Vm]:
        request = vrm.ListVmsQuery(vms=vms, cluster=cluster, host=host, shared_memory=shared_memory)
        return list((await self.call(self._stub.ListVms, request)).vms)

    async def tasks(self, ids: Sequence[str] = ()) -> list[vrm.Task]:
        request = vrm.ListTasksQuery(ids=ids)
        return list((await self.call(self._stub.ListTasks, request)).tasks)

    async def watch_task(self, task_id: str) -> AsyncIterator[vrm.Task]:
        """Yield the current state of the task and every change, until it has ended."""
        while True:
            try:
                request = vrm.WatchTaskRequest(id=task_id)
                call = self._stub.WatchTask(request, wait_for_ready=True)
                async with closing_call(call):
                    async for task in call:
                        yield task
                return
            except grpc.aio.AioRpcError as failure:
                await self._wait_after(failure)

    async def events(self, last: int, follow: bool) -> AsyncIterator[vrm.Event]:
        """Yield the ``last`` events (0: all of them); with ``follow``, new ones until cancelled."""
        seen = 0
        while True:
            try:
                # A broken stream resumes after the last event received.
                request = vrm.WatchEventsRequest(
                    after=seen, last=0 if seen else last, follow=follow
                )
                call = self._stub.WatchEvents(request, wait_for_ready=True)
                async with closing_call(call):
                    async for event in call:
                        seen = event.number
                        yield event
                return
            except grpc.aio.AioRpcError as failure:
                await self._wait_after(failure)

    async def call[Result](
        self, method: Callable[..., Awaitable[Result]], request: Any, limit_s: float = 0.0
    ) -> Result:
        """Call ``method``, and retry once if the connection broke; request ids prevent repeats."""
        limit_s = limit_s or CALL_TIMEOUT_S
        try:
            return await method(request, timeout=limit_s)
        except grpc.aio.AioRpcError as failure:
            if failure.code() is not grpc.StatusCode.UNAVAILABLE or management_refusal(failure):
                raise self.error_of(failure) from None
        try:
            await self.wait_until_ready(CONNECT_TIMEOUT_S)
            return await method(request, timeout=limit_s)
        except grpc.aio.AioRpcError as failure:
            raise self.error_of(failure) from None

    async def wait_until_ready(self, patience_s: float) -> None:
        """Wait until the VRM answers. Raises ``Unreachable`` after ``patience_s``."""
        try:
            request = vrm.ListClustersRequest()
            await self._stub.ListClusters(request, timeout=patience_s, wait_for_ready=True)
        except grpc.aio.AioRpcError as failure:
            raise self.error_of(failure) from None

    async def _wait_after(self, failure: grpc.aio.AioRpcError) -> None:
        """Wait for the VRM if ``failure`` is a broken connection; otherwise raise it."""
        if failure.code() is not grpc.StatusCode.UNAVAILABLE:
            raise self.error_of(failure) from None
        await self.clock.sleep(0.2)
        await self.wait_until_ready(STREAM_PATIENCE_S)

    def error_of(self, failure: grpc.aio.AioRpcError) -> FusionError:
        """Return the failure of a call as an error for operators."""
        if refusal := management_refusal(failure):
            return Unreachable(refusal)
        match failure.code():
            case code if code in NO_ANSWER:
                return self.unreachable()
            case grpc.StatusCode.ALREADY_EXISTS | grpc.StatusCode.OUT_OF_RANGE:
                return InvalidInput(failure.details() or "it already exists")
            case _:
                return error_of(failure, f"the VRM of {self.name}")

    def unreachable(self) -> FusionError:
        """Return the error for a VRM that does not answer, with the reason if one is known."""
        return Unreachable(f"the VRM of {self.name} is not responding")


class SiteDirectory(ABC):
    """Datacenters that are sites of each other, or could be. Any of them may be dead."""

    #: Measures how long operations wait for them.
    clock: Clock

    @abstractmethod
    def names(self) -> list[str]:
        """Return the names of the sites to ask, at least one. Raises ``NothingRuns``."""

    @abstractmethod
    def connect(self, site: str) -> AbstractAsyncContextManager[Connection]:
        """Connect to the VRM of ``site``. Raises ``FusionError``."""

    @abstractmethod
    def check_pair(self, site: str, other: str, address: str = "") -> None:
        """Raise ``FusionError`` if ``site`` cannot reach ``other``, at ``address`` or by name."""

    @abstractmethod
    def record_pair(self, site: str, other: str, bandwidth_bps: float = 0.0) -> None:
        """Record the ``other`` site of ``site``, or that it has none."""

    @abstractmethod
    async def continue_clients(self, site: str, lost: str) -> None:
        """Have the clients of the ``lost`` site go on at ``site``, if their gateway has ended."""


def only[Result](found: Sequence[Result], what: str, name: str) -> Result:
    """Return the only element of ``found``. Raises ``NotFound`` where it is empty."""
    if not found:
        raise NotFound(f"{what} {name!r} not found")
    return found[0]
