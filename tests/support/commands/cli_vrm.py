"""A VRM with fixed responses, for tests of the command line over real gRPC on loopback."""

from __future__ import annotations

import asyncio
import os
import threading
from collections.abc import AsyncIterator, Callable
from pathlib import Path
from typing import Any

import grpc

from cluster.live.run import processes
from cluster.live.run.run_state import RunState
from cluster.rpc.balancing import balancing_to_message
from cluster.rpc.convert import migration_to_message
from cluster.rpc.enumerations import HOST_STATES, VM_STATES
from cluster.rpc.errors import streaming, unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import agent_pb2 as agent
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import pairs_pb2, services_pb2
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceServicer
from cluster.rpc.v1.vrm_pb2_grpc import VrmServicer
from fusion.errors import InvalidInput, NotFound, Refused
from fusion.hosts.states import HostState
from fusion.settings.migration import MigrationSettings
from fusion.spec import ClusterSpec
from fusion.vms.states import VmAction, VmState, next_state

GIB = 1 << 30
DONE = vrm.TASK_STATUS_SUCCEEDED


def a_host(name: str, used_mhz: float = 9_000.0, cluster: str = "production") -> vrm.Host:
    return vrm.Host(
        spec=common.HostSpec(
            name=name,
            cluster=cluster,
            rack="r1",
            sockets=2,
            cores_per_socket=8,
            core_mhz=2600,
            memory_bytes=128 * GIB,
            dom0_vcpus=2,
            dom0_memory_bytes=3 * GIB,
            nics=[common.HostSpec.Nic(name="eth0", link_bps=1e10)],
        ),
        state=HOST_STATES[HostState.NORMAL],
        incarnation=1,
        address="127.0.0.1:17010",
        metrics_url="http://127.0.0.1:17011/metrics",
        pid=4242,
        cpu_capacity_mhz=36_400,
        cpu_demand_mhz=used_mhz + 500,
        cpu_used_mhz=used_mhz,
        memory_bytes=125 * GIB,
        memory_used_bytes=20 * GIB,
        vms=1,
        last_report_s=41.5,
    )


def a_vm(number: int, name: str, state: VmState, host: str = "") -> vrm.Vm:
    return vrm.Vm(
        id=f"i-{number:08d}",
        spec=common.VmSpec(
            name=name,
            cluster="production",
            vcpus=2,
            vcpu_mhz=2000,
            memory_bytes=4 * GIB,
            cpu=common.CpuQos(shares=2000, limit_mhz=3000),
            workload=common.Workload(constant=common.Workload.Constant(percent=80)),
            boot_s=10,
            shutdown_s=5,
        ),
        state=VM_STATES[state],
        host=host,
        cpu_demand_mhz=3200 if host else 0,
        cpu_used_mhz=3000 if host else 0,
        cpu_ready_s=1.25 if host else 0,
        group="web",
    )


class FakeVrm(VrmServicer):
    """Has two hosts and three VMs; every request succeeds unless ``fail_with`` has a reason."""

    def __init__(self) -> None:
        self.hosts = [a_host("cna-01"), a_host("cna-02", used_mhz=0.0)]
        self.host_memory = agent.HostMemory()
        self.host_numa = agent.HostNuma()
        self.host_processors = agent.HostProcessors()
        self.vms = [
            a_vm(1, "web-01", VmState.RUNNING, "cna-01"),
            a_vm(2, "web-02", VmState.STOPPED),
            a_vm(3, "web-03", VmState.STOPPED),
        ]
        self.services: list[services_pb2.Service] = []
        self.events = [
            vrm.Event(
                number=1,
                time_s=0.5,
                kind="vrm.started",
                message="the VRM serves",
            ),
            vrm.Event(
                number=2,
                time_s=4.0,
                kind="host.disconnected",
                severity=vrm.SEVERITY_WARNING,
                message="host cna-02 [r1] is not responding",
                host="cna-02",
            ),
        ]
        self.tasks: dict[str, vrm.Task] = {}
        self.fail_with = ""
        self.refuse_with = ""  # reason for requests to hosts
        self.never_ends = False
        self.watched = False
        self.planned = vrm.MigrateVmOrder()
        self.plan = vrm.MigrationPlan()
        self.migrations: list[vrm.MigrationRecord] = []
        self.orders: list[Any] = []

    @unary
    async def GetStatus(self, request: Any) -> vrm.Status:
        return vrm.Status(
            datacenter="demo",
            world="live",
            now_s=42.0,
            speed=1.0,
            vrm_address="127.0.0.1:17000",
            vrm_pid=4000,
            vrm_metrics_url="http://127.0.0.1:17001/metrics",
            vrm_generation=1,
            clusters=self._clusters(),
            hosts=self.hosts,
            vms=self.vms,
            services=self.services,
        )

    async def GetStates(self, request: Any, context: Any) -> vrm.States:
        return vrm.States()

    def _clusters(self) -> list[vrm.Cluster]:
        names = sorted({host.spec.cluster for host in self.hosts})
        return [
            vrm.Cluster(
                name=name,
                placement="balance",
                ha=True,
                hosts=len(self.hosts),
                hosts_normal=len(self.hosts),
                vms=len(self.vms),
                vms_running=1,
                cpu_capacity_mhz=72_800,
                cpu_used_mhz=9_000,
                memory_bytes=250 * GIB,
                memory_used_bytes=20 * GIB,
                migration=migration_to_message(MigrationSettings()),
                balancing=balancing_to_message(ClusterSpec(name).balancing),
            )
            for name in names
        ]

    @unary
    async def ListClusters(self, request: Any) -> vrm.ListClustersReply:
        found = [c for c in self._clusters() if not request.names or c.name in request.names]
        if request.names and not found:
            raise NotFound(f"cluster {request.names[0]} not found")
        return vrm.ListClustersReply(clusters=found)

    @unary
    async def ListHosts(self, request: Any) -> vrm.ListHostsAnswer:
        found = [h for h in self.hosts if not request.names or h.spec.name in request.names]
        if request.names and not found:
            raise NotFound(f"host {request.names[0]} not found; did you mean cna-01?")
        return vrm.ListHostsAnswer(hosts=found)

    @unary
    async def GetHostMemory(self, request: Any) -> agent.HostMemory:
        return self.host_memory

    @unary
    async def GetHostNuma(self, request: agent.GetHostNumaRequest) -> agent.HostNuma:
        return self.host_numa

    @unary
    async def GetHostProcessors(self, request: Any) -> agent.HostProcessors:
        return self.host_processors

    @unary
    async def ListVms(self, request: Any) -> vrm.ListVmsAnswer:
        vms = [self._vm(name) for name in request.vms] or self.vms
        return vrm.ListVmsAnswer(vms=[v for v in vms if not request.host or v.host == request.host])

    def _vm(self, name: str) -> vrm.Vm:
        for vm in self.vms:
            if name in (vm.id, vm.spec.name):
                return vm
        raise NotFound(f"VM {name} not found; did you mean web-01?")

    def _order(self, order: Any, kind: str, action: VmAction) -> vrm.Task:
        self.orders.append(order)
        vm = self._vm(order.vm)
        state = {number: state for state, number in VM_STATES.items()}[vm.state]
        next_state(vm.spec.name, state, action)
        return self._task(kind, vm)

    def _task(self, kind: str, vm: vrm.Vm) -> vrm.Task:
        return self._task_of(kind, vm.id, vm.spec.name)

    def _task_of(self, kind: str, entity: str, entity_name: str) -> vrm.Task:
        task = vrm.Task(
            id=f"t-{len(self.tasks) + 1:06d}",
            kind=kind,
            entity=entity,
            entity_name=entity_name,
            status=vrm.TASK_STATUS_RUNNING,
            started_s=42.0,
            ended_s=-1.0,
            cancellable=True,
        )
        self.tasks[task.id] = task
        return task

    @unary
    async def CreateVm(self, request: Any) -> vrm.Task:
        self.orders.append(request)
        if any(vm.spec.name == request.spec.name for vm in self.vms):
            raise InvalidInput(f"VM {request.spec.name} already exists; choose another name")
        vm = a_vm(len(self.vms) + 1, request.spec.name, VmState.STOPPED)
        vm.spec.CopyFrom(request.spec)
        self.vms.append(vm)
        return self._task("vm.create", vm)

    @unary
    async def StartVm(self, request: Any) -> vrm.Task:
        return self._order(request, "vm.start", VmAction.START)

    @unary
    async def StopVm(self, request: Any) -> vrm.Task:
        return self._order(request, "vm.stop", VmAction.STOP)

    @unary
    async def RebootVm(self, request: Any) -> vrm.Task:
        return self._order(request, "vm.reboot", VmAction.REBOOT)

    @unary
    async def PauseVm(self, request: Any) -> vrm.Task:
        return self._order(request, "vm.pause", VmAction.PAUSE)

    @unary
    async def ResumeVm(self, request: Any) -> vrm.Task:
        return self._order(request, "vm.resume", VmAction.RESUME)

    @unary
    async def DeleteVm(self, request: Any) -> vrm.Task:
        return self._order(request, "vm.delete", VmAction.DELETE)

    @unary
    async def ReconfigureVm(self, request: Any) -> vrm.Task:
        self.orders.append(request)
        return self._task("vm.set-cpu", self._vm(request.vm))

    @unary
    async def SetVmCpu(self, request: Any) -> vrm.Task:
        self.orders.append(request)
        return self._task("vm.set-cpu", self._vm(request.vm))

    @unary
    async def PowerHost(self, request: Any) -> vrm.Task:
        off = request.action == vrm.POWER_ACTION_OFF
        state = HostState.POWERED_OFF if off else HostState.NORMAL
        return self._host_order(request, f"host.power-{'off' if off else 'on'}", state)

    @unary
    async def EnterMaintenance(self, request: Any) -> vrm.Task:
        return self._host_order(request, "host.enter-maintenance", HostState.MAINTENANCE)

    @unary
    async def LeaveMaintenance(self, request: Any) -> vrm.Task:
        return self._host_order(request, "host.exit-maintenance", HostState.NORMAL)

    def _host_order(self, order: Any, kind: str, state: HostState) -> vrm.Task:
        self.orders.append(order)
        if self.refuse_with:
            raise Refused(self.refuse_with)
        for host in self.hosts:
            if host.spec.name == order.host:
                host.state = HOST_STATES[state]
                return self._task_of(kind, order.host, order.host)
        raise NotFound(f"host {order.host} not found; did you mean cna-01?")

    @unary
    async def MigrateVm(self, request: Any) -> vrm.Task:
        self.orders.append(request)
        vm = self._vm(request.vm)
        if vm.state != VM_STATES[VmState.RUNNING]:
            raise Refused(f"VM {vm.spec.name} is not running, so it cannot be migrated")
        return self._task("vm.migrate", vm)

    @unary
    async def PlanMigration(self, request: Any) -> vrm.MigrationPlan:
        self._vm(request.vm)
        self.planned = request
        return self.plan

    @unary
    async def ListMigrations(self, request: Any) -> vrm.ListMigrationsAnswer:
        wanted = self._vm(request.vm).id if request.vm else ""
        return vrm.ListMigrationsAnswer(
            migrations=[each for each in self.migrations if not wanted or each.vm == wanted]
        )

    async def Locate(self, request: Any, context: Any) -> vrm.LocateReply:
        return vrm.LocateReply()

    async def ListFailovers(self, request: Any, context: Any) -> vrm.ListFailoversAnswer:
        return vrm.ListFailoversAnswer()

    async def ListDatastores(self, request: Any, context: Any) -> vrm.ListDatastoresAnswer:
        return vrm.ListDatastoresAnswer()

    def _known(self, task_id: str) -> vrm.Task:
        if task_id not in self.tasks:
            raise NotFound(f"task {task_id} not found")
        return self.tasks[task_id]

    @unary
    async def ListTasks(self, request: Any) -> vrm.ListTasksAnswer:
        tasks = [self._known(task_id) for task_id in request.ids] or list(self.tasks.values())
        return vrm.ListTasksAnswer(tasks=tasks)

    @streaming
    async def WatchTask(self, request: Any, context: Any) -> AsyncIterator[vrm.Task]:
        task = self._known(request.id)
        self.watched = True
        yield task
        if self.never_ends:
            await asyncio.Event().wait()
        task.progress_percent = 50
        yield task
        task.status = vrm.TASK_STATUS_FAILED if self.fail_with else DONE
        task.reason = self.fail_with
        task.progress_percent = 50 if self.fail_with else 100
        task.ended_s = 44.0
        yield task

    @unary
    async def CancelTask(self, request: Any) -> vrm.Task:
        task = self._known(request.id)
        if task.status != vrm.TASK_STATUS_RUNNING:
            raise Refused(f"task {task.id} has ended, so it cannot be cancelled")
        task.status = vrm.TASK_STATUS_CANCELLED
        task.ended_s = 43.0
        return task

    @streaming
    async def WatchEvents(self, request: Any, context: Any) -> AsyncIterator[vrm.Event]:
        events = [event for event in self.events if event.number > request.after]
        for event in events[-request.last :]:
            yield event
        if request.follow:
            await asyncio.Event().wait()


class NoPairs(FaultToleranceServicer):
    """Fault tolerance of a datacenter without protected VMs."""

    async def ListPairs(
        self, request: pairs_pb2.ListPairsQuery, _: Any
    ) -> pairs_pb2.ListPairsAnswer:
        return pairs_pb2.ListPairsAnswer()


class NothingToReport(grpc.GenericRpcHandler):
    """Empty replies to the other queries of ``fusion status``, unless a test serves them itself."""

    QUERIES = (
        "ListAlarms",
        "GetSites",
        "ListWaits",
        "ListServices",
        "ListServiceChanges",
        "ListRolls",
    )

    def service(self, details: grpc.HandlerCallDetails) -> grpc.RpcMethodHandler | None:
        async def reply(*_: object) -> bytes:
            return b""

        is_known = details.method.rpartition("/")[2] in self.QUERIES
        return grpc.unary_unary_rpc_method_handler(reply) if is_known else None


class ServedVrm:
    """A ``FakeVrm`` on its own port, served by its own thread.

    ``add_others`` adds further services to the server, in that thread.
    """

    def __init__(
        self,
        port: int = 0,
        add_others: Callable[[grpc.aio.Server], None] = lambda _: None,
        pairs: FaultToleranceServicer | None = None,
    ) -> None:
        self.vrm = FakeVrm()
        self._pairs = pairs or NoPairs()
        self._add_others = add_others
        self.port = port
        self._loop = asyncio.new_event_loop()
        self._server: grpc.aio.Server | None = None
        self._ready = threading.Event()
        self._thread = threading.Thread(target=self._serve, daemon=True)

    def __enter__(self) -> ServedVrm:
        self._thread.start()
        assert self._ready.wait(60)
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()
        self._loop.call_soon_threadsafe(self._loop.stop)
        self._thread.join(10)
        self._loop.close()

    def stop(self) -> None:
        """Stop serving; the port is free afterwards."""
        if self._server is not None:
            asyncio.run_coroutine_threadsafe(self._server.stop(None), self._loop).result(10)
            self._server = None

    def _serve(self) -> None:
        asyncio.set_event_loop(self._loop)
        self._loop.run_until_complete(self._start())
        self._loop.run_forever()

    async def _start(self) -> None:
        self._server = grpc.aio.server()
        add_services(self._server, self.vrm, self._pairs)
        self._add_others(self._server)
        self._server.add_generic_rpc_handlers([NothingToReport()])
        self.port = self._server.add_insecure_port(f"127.0.0.1:{self.port}")
        await self._server.start()
        self._ready.set()


def a_run(name: str, port: int, folder: Path) -> RunState:
    """Return the record of a datacenter launched by this process."""
    run = RunState(
        datacenter=name,
        folder=str(folder),
        launcher=processes.identify(os.getpid(), "launcher"),
        phase="up",
        addresses={"vrm": f"127.0.0.1:{port}"},
    )
    run.save()
    return run
