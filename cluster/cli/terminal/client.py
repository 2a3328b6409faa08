"""Connection of the command line to a VRM."""

from __future__ import annotations

import asyncio
import uuid
from collections.abc import AsyncIterator, Awaitable, Callable, Coroutine, Sequence
from contextlib import asynccontextmanager
from pathlib import Path
from typing import Any, TypeVar

import grpc
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.cli.terminal.exits import Unreachable
from cluster.cli.terminal.time_rows import why_time_waits
from cluster.live.network.network import LiveNetwork
from cluster.live.run import processes
from cluster.live.run.disk import has_room
from cluster.live.run.run_state import RunState, find, launched_by_other_version
from cluster.live.timing.shared_clock import clock_of
from cluster.live.timing.status import status_of
from cluster.rpc.errors import NO_ANSWER, error_of
from cluster.rpc.v1 import agent_pb2 as agent
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.services_pb2 import ListServicesRequest, Service
from cluster.rpc.v1.services_pb2_grpc import ServicesStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
from cluster.runtime.parties import VRM
from fusion.errors import FusionError, InvalidInput, NotFound, NothingRuns

#: A VRM that was killed answers again after about 1.5 s.
CONNECT_TIMEOUT_S = 2.0
#: The largest response, 10,000 VMs, takes well under a second.
CALL_TIMEOUT_S = 10.0
#: Time for which a stream waits for a VRM that stopped answering.
STREAM_PATIENCE_S = 15.0

Result = TypeVar("Result")


class VrmClient:
    """Client of one VRM. All calls raise ``FusionError`` with a message for operators."""

    def __init__(self, run: RunState, channel: grpc.aio.Channel) -> None:
        self.run = run
        #: Connection to the VRM, for the stubs of other services.
        self.channel = channel
        self._stub = VrmStub(channel)

    async def status(self) -> vrm.Status:
        return await self.call(self._stub.GetStatus, vrm.GetStatusRequest())

    async def services(self) -> list[Service]:
        """Return the services of the datacenter file; none, if the VRM is of an older version."""
        try:
            answer = await self.call(ServicesStub(self.channel).ListServices, ListServicesRequest())
        except FusionError:
            return []
        return list(answer.services)

    async def clusters(self, names: Sequence[str] = ()) -> list[vrm.Cluster]:
        request = vrm.ListClustersRequest(names=names)
        return list((await self.call(self._stub.ListClusters, request)).clusters)

    async def hosts(
        self, names: Sequence[str] = (), cluster: str = "", *, shared_memory: bool = False
    ) -> list[vrm.Host]:
        request = vrm.ListHostsQuery(names=names, cluster=cluster, shared_memory=shared_memory)
        return list((await self.call(self._stub.ListHosts, request)).hosts)

    async def host_memory(self, host: str) -> agent.HostMemory:
        request = agent.GetHostMemoryRequest(host=host)
        return await self.call(self._stub.GetHostMemory, request)

    async def host_numa(self, host: str) -> agent.HostNuma:
        request = agent.GetHostNumaRequest(host=host)
        return await self.call(self._stub.GetHostNuma, request)

    async def host_processors(self, host: str) -> agent.HostProcessors:
        request = agent.GetHostProcessorsRequest(host=host)
        return await self.call(self._stub.GetHostProcessors, request)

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

    async def failovers(self) -> list[vrm.Failover]:
        request = vrm.ListFailoversQuery()
        return list((await self.call(self._stub.ListFailovers, request)).failovers)

    async def datastores(self) -> list[vrm.Datastore]:
        request = vrm.ListDatastoresQuery()
        return list((await self.call(self._stub.ListDatastores, request)).datastores)

    async def create_vm(self, spec: common.VmSpec, start: bool) -> vrm.Task:
        request = vrm.CreateVmRequest(request_id=_request_id(), spec=spec, start=start)
        return await self.call(self._stub.CreateVm, request)

    async def change_vm_state(
        self,
        operation: str,
        vm: str,
        mode: common.StopMode.ValueType = common.STOP_MODE_SAFE,
        host: str = "",
    ) -> vrm.Task:
        """Request ``operation``: start, stop, reboot, pause, resume or delete."""
        method = {
            "start": self._stub.StartVm,
            "stop": self._stub.StopVm,
            "reboot": self._stub.RebootVm,
            "pause": self._stub.PauseVm,
            "resume": self._stub.ResumeVm,
            "delete": self._stub.DeleteVm,
        }[operation]
        order = vrm.VmOrder(request_id=_request_id(), vm=vm, mode=mode, host=host)
        return await self.call(method, order)

    async def reconfigure_vm(
        self, vm: str, values: common.VmSpec, fields: Sequence[str], *, at_restart: bool = False
    ) -> vrm.Task:
        """Change ``fields`` of a VM, such as ``cpu.limit_mhz``, to those of ``values``."""
        request = vrm.ReconfigureVmOrder(
            request_id=_request_id(),
            vm=vm,
            spec=values,
            mask=FieldMask(paths=fields),
            at_restart=at_restart,
        )
        return await self.call(self._stub.ReconfigureVm, request)

    async def power_host(
        self,
        host: str,
        action: vrm.PowerAction.ValueType,
        vms: vrm.VmsOfHost.ValueType = vrm.VMS_OF_HOST_REFUSE,
    ) -> vrm.Task:
        request = vrm.PowerHostOrder(request_id=_request_id(), host=host, action=action, vms=vms)
        return await self.call(self._stub.PowerHost, request)

    async def enter_maintenance(self, host: str, vms: vrm.VmsOfHost.ValueType) -> vrm.Task:
        request = vrm.MaintenanceOrder(request_id=_request_id(), host=host, vms=vms)
        return await self.call(self._stub.EnterMaintenance, request)

    async def exit_maintenance(self, host: str, bring_back: bool) -> vrm.Task:
        request = vrm.MaintenanceOrder(request_id=_request_id(), host=host, bring_back=bring_back)
        return await self.call(self._stub.LeaveMaintenance, request)

    async def migrate_vm(
        self, vm: str, host: str, settings: common.MigrationSettings, together: Sequence[str] = ()
    ) -> vrm.Task:
        """Migrate to ``host``, or to the best one; the cluster's settings are the defaults.

        Rules take account of the VMs that are migrated ``together`` with it.
        """
        request = vrm.MigrateVmOrder(
            request_id=_request_id(), vm=vm, host=host, settings=settings, together=together
        )
        return await self.call(self._stub.MigrateVm, request)

    async def plan_migration(
        self, vm: str, host: str, settings: common.MigrationSettings, together: Sequence[str] = ()
    ) -> vrm.MigrationPlan:
        request = vrm.MigrateVmOrder(vm=vm, host=host, settings=settings, together=together)
        return await self.call(self._stub.PlanMigration, request)

    async def migrations(self, vm: str = "") -> list[vrm.MigrationRecord]:
        request = vrm.ListMigrationsQuery(vm=vm)
        return list((await self.call(self._stub.ListMigrations, request)).migrations)

    async def cancel_task(self, task_id: str) -> vrm.Task:
        return await self.call(self._stub.CancelTask, vrm.CancelTaskRequest(id=task_id))

    async def watch_task(self, task_id: str) -> AsyncIterator[vrm.Task]:
        """Yield the current state of the task and every change, until it has ended."""
        while True:
            try:
                request = vrm.WatchTaskRequest(id=task_id)
                async for task in self._stub.WatchTask(request, wait_for_ready=True):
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
                async for event in self._stub.WatchEvents(request, wait_for_ready=True):
                    seen = event.number
                    yield event
                return
            except grpc.aio.AioRpcError as failure:
                await self._wait_after(failure)

    async def call(self, method: Callable[..., Awaitable[Result]], request: Any) -> Result:
        """Call ``method``, and retry once if the connection broke; request ids prevent repeats."""
        try:
            return await method(request, timeout=CALL_TIMEOUT_S)
        except grpc.aio.AioRpcError as failure:
            if failure.code() is not grpc.StatusCode.UNAVAILABLE:
                raise self.error_of(failure) from failure
        try:
            await self.wait_until_ready(CONNECT_TIMEOUT_S)
            return await method(request, timeout=CALL_TIMEOUT_S)
        except grpc.aio.AioRpcError as failure:
            raise self.error_of(failure) from failure

    async def wait_until_ready(self, patience_s: float) -> None:
        """Wait until the VRM answers. Raises ``Unreachable`` after ``patience_s``."""
        try:
            await asyncio.wait_for(self.channel.channel_ready(), patience_s)
        except TimeoutError:
            raise self._unreachable() from None

    async def _wait_after(self, failure: grpc.aio.AioRpcError) -> None:
        """Wait for the VRM if ``failure`` is a broken connection; otherwise raise it."""
        if failure.code() is not grpc.StatusCode.UNAVAILABLE:
            raise self.error_of(failure) from failure
        await asyncio.sleep(0.2)
        await self.wait_until_ready(STREAM_PATIENCE_S)

    def error_of(self, failure: grpc.aio.AioRpcError) -> FusionError:
        """Return the failure of a call as an error for operators."""
        match failure.code():
            case code if code in NO_ANSWER:
                return self._unreachable()
            case grpc.StatusCode.ALREADY_EXISTS | grpc.StatusCode.OUT_OF_RANGE:
                return InvalidInput(failure.details() or "it exists already")
            case grpc.StatusCode.UNIMPLEMENTED:
                return launched_by_other_version(self.run.datacenter)
            case _:
                return error_of(failure)

    def _unreachable(self) -> FusionError:
        name = self.run.datacenter
        if not processes.alive(self.run.launcher):
            return killed(self.run)
        if self.run.phase == "launching":
            return NothingRuns(f"datacenter {name} is still being launched; try again in a moment")
        return Unreachable(
            f"the VRM of {name} at {self.run.vrm_address} does not answer; "
            f"{remedy_of_silence(self.run, VRM)}"
        )


def killed(run: RunState) -> NothingRuns:
    """Return the error for a datacenter whose launcher was killed and could not clean up."""
    if run.supervisor:
        return NothingRuns(
            f"datacenter {run.datacenter} has no relay on this machine; it gets one within seconds "
            f"once a node of its Ray ({run.ray_address}) runs here; if that Ray has ended, clean "
            f"up with 'fusion down -d {run.datacenter}'"
        )
    full = "" if has_room(Path(run.folder)) else f", and the disk of {run.folder} is full"
    cause = f"its launcher (pid {run.launcher.pid}) was killed"
    cause = "the machine has restarted" if run.earlier_boot else cause
    return NothingRuns(
        f"datacenter {run.datacenter} is not running: {cause}{full}; clean up with 'fusion down -d "
        f"{run.datacenter}', or continue it with 'fusion up {run.datacenter} --resume'"
    )


def find_living(datacenter: str | None) -> RunState:
    """Return the datacenter of that name, or the only one. Raises ``NothingRuns``."""
    run = find(datacenter)
    if not processes.alive(run.launcher):
        raise killed(run)
    return run


def remedy_of_silence(run: RunState, log: str) -> str:
    """Return why a party of ``run`` does not answer, as far as time shows it, or else its log."""
    status = status_of(clock_of(run))
    if status.is_behind:
        return f"{status.hindrance}; try again"
    return why_time_waits(run) or f"see {run.folder}/logs/{log}.jsonl"


@asynccontextmanager
async def connect(datacenter: str | None) -> AsyncIterator[VrmClient]:
    """Connect to the VRM of ``datacenter``, or of the only one that runs.

    Raises ``NothingRuns`` where there is none, ``Unreachable`` where the VRM does not answer.
    """
    run = find_living(datacenter)
    address = run.vrm_address
    network = LiveNetwork(lambda _: address)
    try:
        client = VrmClient(run, network.channel(VRM))
        await client.wait_until_ready(CONNECT_TIMEOUT_S)
        yield client
    finally:
        await network.close()


def ask(
    datacenter: str | None, question: Callable[[VrmClient], Coroutine[Any, Any, Result]]
) -> Result:
    """Connect to the VRM of ``datacenter`` and return the result of ``question``."""

    async def session() -> Result:
        async with connect(datacenter) as client:
            return await question(client)

    return asyncio.run(session())


def only(found: Sequence[Result], what: str, name: str) -> Result:
    """Return the only element of ``found``. Raises ``NotFound`` where it is empty."""
    if not found:
        raise NotFound(f"there is no {what} {name}")
    return found[0]


def _request_id() -> str:
    return uuid.uuid4().hex
