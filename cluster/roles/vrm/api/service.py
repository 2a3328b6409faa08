"""The gRPC service through which operators and their tools use the VRM, the management server.

The calls are specified in ``vrm.proto``. A handler resolves the names in its request, passes the
work to the part of the VRM that does it, and converts the result. ``unary`` and ``streaming`` turn
each ``FusionError`` into a gRPC status. A few calls serve the *gateway*, which runs the emulated
clients. Nearly all others are of two sorts:

- A *query* changes nothing. Most are answered from the VRM's own records, and some ask hosts or
  storage arrays.
- An *order* changes a VM or a host. It starts a *task* and returns it at once, and the caller
  follows that with ``WatchTask``.

A caller repeats an order if the answer was lost, with the same ``request_id``. So each order goes
through ``_task_once``, which returns the task of an earlier request with this ID in place of a new
one. A check that would fail once the order has succeeded, such as the lookup of a VM to delete,
must therefore not run for a repetition. Whatever has to be awaited comes before ``_task_once``, so
that no repetition can arrive between the lookup of the ID and the start of the task.
"""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator, Callable, Sequence
from itertools import chain
from typing import Any, Literal

from google.protobuf.field_mask_pb2 import FieldMask

from cluster.roles.vrm import messages
from cluster.roles.vrm.agents.array_client import ArrayClient
from cluster.roles.vrm.alarms.alarm_log import AlarmLog
from cluster.roles.vrm.api.host_memory import HostMemoryClient
from cluster.roles.vrm.api.object_counts import ObjectCounts
from cluster.roles.vrm.api.shared_memory import SharedMemoryClient
from cluster.roles.vrm.api.vm_lists import VmLists
from cluster.roles.vrm.api.vm_loads import add_loads
from cluster.roles.vrm.availability.pending_losses import LATE, add_ha_rows, endangered_rows
from cluster.roles.vrm.core import Core
from cluster.roles.vrm.hibernation.orders import Hibernation
from cluster.roles.vrm.hibernation.plans.client_requests import ClientRequests
from cluster.roles.vrm.hosts.actions import HostAction, VmsOfHost
from cluster.roles.vrm.hosts.operations import HostOperations
from cluster.roles.vrm.inventory.image_orders import HIBERNATE, WAKE
from cluster.roles.vrm.inventory.migration_log import KIND as MIGRATION
from cluster.roles.vrm.inventory.records import Host, Vm, name_of
from cluster.roles.vrm.migration.service import MigrationService
from cluster.roles.vrm.services.service import ServicesService
from cluster.roles.vrm.tasks.tasks import Task
from cluster.roles.vrm.vms.configuration import VmConfiguration, kind_of
from cluster.roles.vrm.vms.lifecycle import VmLifecycle
from cluster.roles.vrm.vms.merged_spec import new_vm_spec
from cluster.roles.vrm.waits.service import WaitsService
from cluster.rpc import field_mask
from cluster.rpc.enumerations import Members
from cluster.rpc.errors import streaming, unary
from cluster.rpc.host_changes import change_from_message
from cluster.rpc.v1 import agent_pb2, common_pb2, vrm_pb2, vrm_pb2_grpc
from cluster.rpc.waits import wait_to_message
from fusion.errors import FusionError, InvalidInput, NotFound
from fusion.vms.states import VmState

# Values of enumerations in requests. An unknown one raises ``InvalidInput`` that names the field.
_POWER_ACTIONS = Members(
    "action",
    {
        vrm_pb2.POWER_ACTION_ON: HostAction.POWER_ON,
        vrm_pb2.POWER_ACTION_OFF: HostAction.POWER_OFF,
        vrm_pb2.POWER_ACTION_REBOOT: HostAction.REBOOT,
    },
)
_VMS_OF_HOST = Members(
    "vms",
    {
        vrm_pb2.VMS_OF_HOST_REFUSE: VmsOfHost.REFUSE,
        vrm_pb2.VMS_OF_HOST_SHUT_DOWN: VmsOfHost.SHUT_DOWN,
        vrm_pb2.VMS_OF_HOST_MIGRATE: VmsOfHost.MIGRATE,
        vrm_pb2.VMS_OF_HOST_MIGRATE_WITH_DISKS: VmsOfHost.MIGRATE_WITH_DISKS,
        vrm_pb2.VMS_OF_HOST_ABANDON: VmsOfHost.ABANDON,
    },
)

#: Fields that ``SetVmCpu`` can change.
_CPU_FIELDS: tuple[Literal["shares", "limit_mhz", "reservation_mhz"], ...] = (
    "shares",
    "limit_mhz",
    "reservation_mhz",
)


class VrmService(vrm_pb2_grpc.VrmServicer):
    """Answers the requests of operators that have no service of their own."""

    def __init__(
        self,
        core: Core,
        *,
        about: vrm_pb2.Status,
        speed: Callable[[], float],
        lifecycle: VmLifecycle,
        configuration: VmConfiguration,
        hibernation: Hibernation,
        client_requests: ClientRequests,
        hosts: HostOperations,
        migration_service: MigrationService,
        arrays: ArrayClient,
        shared_memory: SharedMemoryClient,
        host_memory: HostMemoryClient,
        vm_lists: VmLists,
        counts: ObjectCounts,
    ) -> None:
        #: Clock, logs and hooks of the VRM. Through hooks, optional parts answer questions.
        self._core = core
        #: Records of clusters, hosts and VMs. ``vm`` and ``host`` raise ``NotFound`` for an unknown
        #: name, and ``known_vm`` returns None.
        self._inventory = core.inventory
        #: All tasks, which can also be found by the ID of their request.
        self._tasks = core.tasks
        #: The fields of a status that are constant until the VRM restarts.
        self._about = about
        #: Returns the present number of emulated seconds per second of wall time.
        self._speed = speed
        #: Age from which the last report of a host is late.
        self._late_s = LATE * core.interval_s
        #: Creates, starts, stops, pauses and deletes VMs.
        self._lifecycle = lifecycle
        #: Changes the settings of VMs.
        self._configuration = configuration
        #: Hibernates and wakes VMs.
        self._hibernation = hibernation
        #: Decides whether the request of a client wakes a hibernated VM.
        self._client_requests = client_requests
        #: Switches, empties, adds and removes hosts.
        self._hosts = hosts
        #: Plans and carries out live migrations.
        self._migration_service = migration_service
        #: Has the array of each datastore, and asks arrays for their use of space.
        self._arrays = arrays
        #: Asks hosts how much memory their linked clones share.
        self._shared_memory = shared_memory
        #: Asks a host for details of its memory, NUMA nodes and processors.
        self._host_memory = host_memory
        #: Selects VMs for lists, and converts them to messages.
        self._vm_lists = vm_lists
        #: Counts objects, and checks names, without listing them.
        self._counts = counts
        #: Log of alarms. Only its revision is read here.
        self._alarms = core.published.part(AlarmLog)
        #: Serves the *waits*, which explain why VMs are down, and reports if they are outdated.
        self._waits_service = core.published.part(WaitsService)
        #: States of the users' *services*, each a set of VMs that serve together.
        self._services = core.published.part(ServicesService)

    # Queries about the datacenter, its hosts and its VMs

    @unary
    async def GetStatus(self, request: vrm_pb2.GetStatusRequest) -> vrm_pb2.Status:
        status = vrm_pb2.Status()
        status.CopyFrom(self._about)
        status.speed = self._speed()
        status.now_s = self._core.clock.now()
        status.management_down = self._core.management.why_down()
        status.vrm_vm = self._core.management.active_vm()
        status.troubled_pools.extend(self._core.pools.troubled())
        status.copies.extend(self._core.disk_copies.statuses())
        status.pools_with_witness.extend(self._inventory.datacenter.pools_with_witness)
        status.clusters.extend(self._clusters([]))
        status.hosts.extend(
            messages.host_answer(self._core, host) for host in self._inventory.present_hosts
        )
        status.waits.extend(wait_to_message(*each) for each in self._core.waits.open())
        status.services.extend(self._services.present())
        await self._vm_lists.add_all(status, list(self._inventory.vms.values()))
        return status

    @unary
    async def GetStates(self, request: vrm_pb2.GetStatesRequest) -> vrm_pb2.States:
        """Return states in columns, with one row for each host or VM, for clients that poll."""
        now_s = self._core.clock.now()
        generation = self._about.vrm_generation
        answer = messages.states_answer(self._core, now_s, generation, request)
        # VMs with high availability that may be lost, and those that are down.
        silent_rows, down_rows = endangered_rows(self._inventory, now_s - self._late_s)
        answer.silent_ha_vm.extend(silent_rows)
        answer.down_ha_vm.extend(down_rows)
        if request.with_ha:
            add_ha_rows(self._inventory, answer)
        if request.with_loads:
            add_loads(self._inventory, answer.loads)
        # By these counters, a client sees which lists it has to read again.
        answer.task_changes = self._tasks.changes
        answer.alarm_changes = self._alarms.revision
        answer.service_changes = self._services.changes
        answer.pair_changes = self._core.pairs.changes
        answer.wait_changes = self._core.waits.changes
        if (outdated_since_s := self._waits_service.outdated_since_s()) is not None:
            answer.waits_outdated_since_s = outdated_since_s
        answer.management_down = bool(self._core.management.why_down())
        # Only a troubled pool, a datastore on the disks of hosts, can block the volumes of a VM.
        if troubled_pools := self._core.pools.troubled():
            answer.troubled_pools.extend(troubled_pools)
            vms = self._inventory.vms.values()
            answer.blocked_vm.extend(row for row, vm in enumerate(vms) if vm.is_blocked)
        answer.copies.extend(self._core.disk_copies.statuses())
        answer.events = self._core.events.last
        return answer

    @unary
    async def CountObjects(self, request: vrm_pb2.CountObjectsQuery) -> vrm_pb2.CountObjectsAnswer:
        return vrm_pb2.CountObjectsAnswer(count=self._counts.count(request))

    @unary
    async def ListClusters(self, request: vrm_pb2.ListClustersRequest) -> vrm_pb2.ListClustersReply:
        return vrm_pb2.ListClustersReply(clusters=self._clusters(list(request.names)))

    @unary
    async def ListHosts(self, request: vrm_pb2.ListHostsQuery) -> vrm_pb2.ListHostsAnswer:
        hosts: list[Host] = self._inventory.present_hosts
        if request.names:
            hosts = [self._inventory.host(name) for name in request.names]
        elif request.cluster:
            hosts = self._inventory.hosts_of(request.cluster)
        if request.cluster:
            cluster = self._inventory.cluster(request.cluster).name
            hosts = [host for host in hosts if host.spec.cluster == cluster]
        answer = vrm_pb2.ListHostsAnswer(
            hosts=[messages.host_answer(self._core, host) for host in hosts]
        )
        if request.shared_memory:
            await self._shared_memory.add_to_hosts(answer.hosts)
        return answer

    @unary
    async def GetHostMemory(self, request: agent_pb2.GetHostMemoryRequest) -> agent_pb2.HostMemory:
        return await self._host_memory.memory_of(self._inventory.host(request.host))

    @unary
    async def GetHostNuma(self, request: agent_pb2.GetHostNumaRequest) -> agent_pb2.HostNuma:
        return await self._host_memory.numa_of(self._inventory.host(request.host))

    @unary
    async def GetHostProcessors(
        self, request: agent_pb2.GetHostProcessorsRequest
    ) -> agent_pb2.HostProcessors:
        return await self._host_memory.processors_of(self._inventory.host(request.host))

    @unary
    async def ListVms(self, request: vrm_pb2.ListVmsQuery) -> vrm_pb2.ListVmsAnswer:
        return await self._vm_lists.read(request)

    @streaming
    async def QueryVms(
        self, request_iterator: AsyncIterator[vrm_pb2.ListVmsQuery], context: Any
    ) -> AsyncIterator[vrm_pb2.ListVmsAnswer]:
        async for request in request_iterator:
            yield await self._vm_lists.read(request)

    # Orders for VMs

    @unary
    async def CreateVm(self, request: vrm_pb2.CreateVmRequest) -> vrm_pb2.Task:
        return self._task_once(
            request.request_id,
            "vm.create",
            request.spec.name,
            lambda: self._lifecycle.create(
                new_vm_spec(request.spec, self._inventory.datacenter),
                request.start,
                request.request_id,
                without_volumes=request.without_volumes,
                definition=request.definition,
            ),
        )

    @unary
    async def StartVm(self, request: vrm_pb2.VmOrder) -> vrm_pb2.Task:
        """Start a VM, or wake it if it is hibernated; on the host of the request, if any."""
        host = self._inventory.host(request.host) if request.host else None
        # No other order may name a host, so ``_start_vm_task`` refuses one.
        without_host = vrm_pb2.VmOrder(request_id=request.request_id, vm=request.vm)
        if self._wakes(request):
            return self._wake(without_host, host)
        return self._start_vm_task(
            without_host, "vm.start", lambda vm: self._lifecycle.start(vm, request.request_id, host)
        )

    @unary
    async def StopVm(self, request: vrm_pb2.VmOrder) -> vrm_pb2.Task:
        return self._start_vm_task(
            request,
            "vm.stop",
            lambda vm: self._lifecycle.stop(vm, request.mode, request.request_id),
        )

    @unary
    async def RebootVm(self, request: vrm_pb2.VmOrder) -> vrm_pb2.Task:
        return self._start_vm_task(
            request,
            "vm.reboot",
            lambda vm: self._lifecycle.reboot(vm, request.mode, request.request_id),
        )

    @unary
    async def PauseVm(self, request: vrm_pb2.VmOrder) -> vrm_pb2.Task:
        return self._start_vm_task(
            request, "vm.pause", lambda vm: self._lifecycle.pause(vm, request.request_id)
        )

    @unary
    async def ResumeVm(self, request: vrm_pb2.VmOrder) -> vrm_pb2.Task:
        return self._start_vm_task(
            request, "vm.resume", lambda vm: self._lifecycle.resume(vm, request.request_id)
        )

    @unary
    async def DeleteVm(self, request: vrm_pb2.VmOrder) -> vrm_pb2.Task:
        return self._start_vm_task(
            request, "vm.delete", lambda vm: self._lifecycle.delete(vm, request.request_id)
        )

    @unary
    async def HibernateVm(self, request: vrm_pb2.VmOrder) -> vrm_pb2.Task:
        return self._start_vm_task(
            request, HIBERNATE, lambda vm: self._hibernation.hibernate(vm, request.request_id)
        )

    @unary
    async def WakeVm(self, request: vrm_pb2.VmOrder) -> vrm_pb2.Task:
        return self._wake(request)

    def _wake(self, request: vrm_pb2.VmOrder, only_on: Host | None = None) -> vrm_pb2.Task:
        return self._start_vm_task(
            request,
            WAKE,
            lambda vm: self._hibernation.wake(vm, request.request_id, only_on=only_on),
        )

    def _wakes(self, request: vrm_pb2.VmOrder) -> bool:
        """Return whether a request to start a VM wakes it, or did so when it was sent first."""
        earlier = self._tasks.of_request(request.request_id)
        if earlier is not None:
            return earlier.kind == WAKE
        vm = self._inventory.known_vm(request.vm)
        return vm is not None and vm.state is VmState.HIBERNATED

    @unary
    async def ReconfigureVm(self, request: vrm_pb2.ReconfigureVmOrder) -> vrm_pb2.Task:
        if not request.mask.paths and not request.HasField("definition"):
            raise InvalidInput(
                "mask: empty; specify the fields to change, for example cpu.limit_mhz"
            )
        field_mask.check_paths(request.mask.paths)
        return self._reconfigure(request)

    @unary
    async def SetVmCpu(self, request: vrm_pb2.SetVmCpuOrder) -> vrm_pb2.Task:
        """Serve older clients: ``ReconfigureVm`` for the CPU settings that the request has."""
        given = [name for name in _CPU_FIELDS if request.HasField(name)]
        cpu = common_pb2.CpuQos(**{name: getattr(request, name) for name in given})
        return self._reconfigure(
            vrm_pb2.ReconfigureVmOrder(
                request_id=request.request_id,
                vm=request.vm,
                spec=common_pb2.VmSpec(cpu=cpu),
                mask=FieldMask(paths=[f"cpu.{name}" for name in given]),
            )
        )

    def _reconfigure(self, request: vrm_pb2.ReconfigureVmOrder) -> vrm_pb2.Task:
        return self._task_once(
            request.request_id,
            kind_of(request.mask),
            request.vm,
            lambda: self._configuration.reconfigure(
                self._inventory.vm(request.vm),
                request.spec,
                request.mask,
                request.request_id,
                at_restart=request.at_restart,
                definition=request.definition if request.HasField("definition") else None,
            ),
        )

    # Orders for hosts

    @unary
    async def PowerHost(self, request: vrm_pb2.PowerHostOrder) -> vrm_pb2.Task:
        if request.action == vrm_pb2.POWER_ACTION_ON:
            # A host that has just lost its power still counts as on, until it misses heartbeats.
            await self._hosts.notice_loss(self._inventory.host(request.host))
        action = _POWER_ACTIONS[request.action]
        await self._check_pools(request, action, _VMS_OF_HOST[request.vms])
        return self._start_host_task(request, action)

    @unary
    async def EnterMaintenance(self, request: vrm_pb2.MaintenanceOrder) -> vrm_pb2.Task:
        await self._check_pools(request, HostAction.ENTER_MAINTENANCE, _VMS_OF_HOST[request.vms])
        if request.vms == vrm_pb2.VMS_OF_HOST_MIGRATE_WITH_DISKS:
            await self._read_local_space()
        return self._start_host_task(request, HostAction.ENTER_MAINTENANCE)

    @unary
    async def LeaveMaintenance(self, request: vrm_pb2.MaintenanceOrder) -> vrm_pb2.Task:
        return self._start_host_task(
            request, HostAction.EXIT_MAINTENANCE, bring_back=request.bring_back
        )

    @unary
    async def AddHost(self, request: vrm_pb2.AddHostOrder) -> vrm_pb2.Task:
        await self._hosts.membership.check_possible()
        change = change_from_message(request.host)
        request_id = request.request_id
        return self._task_once(
            request_id, HostAction.ADD, change.name, lambda: self._hosts.add(change, request_id)
        )

    @unary
    async def RemoveHost(self, request: vrm_pb2.RemoveHostOrder) -> vrm_pb2.Task:
        await self._hosts.membership.check_possible()
        await self._check_pools(request, HostAction.REMOVE, VmsOfHost.REFUSE)
        name = request.host
        request_id = request.request_id
        return self._task_once(
            request_id, HostAction.REMOVE, name, lambda: self._hosts.remove(name, request_id)
        )

    # Migrations

    @unary
    async def MigrateVm(self, request: vrm_pb2.MigrateVmOrder) -> vrm_pb2.Task:
        if request.settings.with_disks:
            await self._read_local_space()
        return self._task_once(
            request.request_id,
            MIGRATION,
            request.vm,
            lambda: self._migration_service.migrate(
                *self._vm_and_destination(request),
                request.settings,
                request.request_id,
                moving=self._moving_together(request),
                any_cluster=True,
            ),
        )

    @unary
    async def PlanMigration(self, request: vrm_pb2.MigrateVmOrder) -> vrm_pb2.MigrationPlan:
        if request.settings.with_disks:
            await self._read_local_space()
        plan = self._migration_service.plan(
            *self._vm_and_destination(request), request.settings, self._moving_together(request)
        )
        return plan.message

    async def _read_local_space(self) -> None:
        """Read the free space on the disks of hosts, for VMs that migrate with their volumes."""
        await self._migration_service.planner.disks.read_space()

    def _moving_together(self, request: vrm_pb2.MigrateVmOrder) -> dict[Vm, Host | None]:
        """Return the VMs of ``request.together`` that are still to leave the same host.

        Each has the destination of the request. Affinity rules count them as moving too.
        """
        vm, destination = self._vm_and_destination(request)
        # An unknown VM is left out here, and refused in its own request.
        others = map(self._inventory.known_vm, request.together)
        return {
            other: destination
            for other in others
            if other is not None
            and other.host is vm.host
            and self._core.migrations.open_for(other) is None
        }

    def _vm_and_destination(self, request: vrm_pb2.MigrateVmOrder) -> tuple[Vm, Host | None]:
        """Return the VM to migrate, and its destination; None leaves the choice to the VRM."""
        vm = self._inventory.vm(request.vm)
        destination = self._inventory.host(request.host) if request.host else None
        return vm, destination

    @unary
    async def ListMigrations(
        self, request: vrm_pb2.ListMigrationsQuery
    ) -> vrm_pb2.ListMigrationsAnswer:
        vm = self._inventory.vm(request.vm) if request.vm else None
        found = self._core.migrations.later_than(request.after, vm)
        return vrm_pb2.ListMigrationsAnswer(migrations=list(map(messages.migration_answer, found)))

    # Calls of the gateway

    @unary
    async def Locate(self, request: vrm_pb2.LocateRequest) -> vrm_pb2.LocateReply:
        """Return where the requests of clients have to go, with one row for each named VM."""
        reply = vrm_pb2.LocateReply()
        waits_for_wake: list[bool] = []
        for name in request.vms:
            vm = self._inventory.known_vm(name)  # called often, also for deleted VMs
            if vm is None:
                reply.vm_number.append(0)
                reply.host.append("")
                reply.epoch.append(0)
                reply.works.append(False)
                waits_for_wake.append(False)
                continue
            # The host of a VM that wakes does not have it yet. Clients wait for a VM without a
            # host, so they count no failure while the datacenter resumes from a saved state.
            is_in_image = bool(vm.image_epoch)  # it is hibernated, or wakes
            is_resuming = self._core.resume.is_resuming(vm)
            host = None if is_in_image or is_resuming else vm.host
            reply.vm_number.append(vm.number)
            reply.host.append(name_of(host))
            reply.epoch.append(vm.epoch)
            reply.works.append(vm.has_booted and not is_resuming)
            waits_for_wake.append(self._client_requests.waits(vm))
        if any(waits_for_wake):
            reply.waits.extend(waits_for_wake)
        return reply

    @unary
    async def WakeForClient(
        self, request: vrm_pb2.WakeForClientRequest
    ) -> vrm_pb2.WakeForClientReply:
        if not self._core.management.why_down():  # otherwise the gateway asks again
            self._client_requests.wake(self._inventory.vm(request.vm))
        return vrm_pb2.WakeForClientReply()

    # Queries about failovers and datastores

    @unary
    async def ListFailovers(
        self, request: vrm_pb2.ListFailoversQuery
    ) -> vrm_pb2.ListFailoversAnswer:
        vm = self._inventory.vm(request.vm) if request.vm else None
        found = self._core.failovers.later_than(request.after, vm)
        answer = vrm_pb2.ListFailoversAnswer(failovers=map(messages.failover_answer, found))
        if request.HasField("takeovers_after"):
            takeovers = self._core.takeovers.later_than(request.takeovers_after, vm)
            answer.takeovers.extend(map(messages.takeover_answer, takeovers))
        return answer

    @unary
    async def ListDatastores(
        self, request: vrm_pb2.ListDatastoresQuery
    ) -> vrm_pb2.ListDatastoresAnswer:
        for name in request.names:
            if name not in self._arrays.array_of:
                known = ", ".join(self._arrays.array_of) or "none"
                raise NotFound(f"datastore {name!r} not found; available: {known}")
        wanted = request.names or list(self._arrays.array_of)
        arrays = list(dict.fromkeys(self._arrays.array_of[name] for name in wanted))
        asked = (self._datastores_of(array, request.names) for array in arrays)
        by_array = await asyncio.gather(*asked)
        return vrm_pb2.ListDatastoresAnswer(datastores=chain.from_iterable(by_array))

    async def _datastores_of(self, array: str, names: Sequence[str]) -> list[vrm_pb2.Datastore]:
        """Return the datastores of an array; from the VRM's records alone if it does not answer."""
        try:
            reply = await self._arrays.datastores(array, names)
        except FusionError:
            reply = None
        catalog = self._arrays.catalog
        return messages.datastore_answers(
            catalog.arrays[array], reply, catalog.closed, self._inventory.datacenter, names
        )

    # Tasks and events

    @unary
    async def ListTasks(self, request: vrm_pb2.ListTasksQuery) -> vrm_pb2.ListTasksAnswer:
        named = [self._tasks.find(identity) for identity in request.ids]
        tasks = named or self._tasks.changed_after(request.after_change)
        return vrm_pb2.ListTasksAnswer(
            tasks=[messages.task_answer(task) for task in tasks], changes=self._tasks.changes
        )

    @streaming
    async def WatchTask(
        self, request: vrm_pb2.WatchTaskRequest, context: Any
    ) -> AsyncIterator[vrm_pb2.Task]:
        async for task in self._tasks.watch(self._tasks.find(request.id)):
            yield messages.task_answer(task)

    @unary
    async def CancelTask(self, request: vrm_pb2.CancelTaskRequest) -> vrm_pb2.Task:
        """Have the owner of a task cancel it. The request names the task, or its order."""
        task = self._tasks.of_request(request.request_id) or self._tasks.find(request.id)
        kind = self._core.kinds.find(task.kind)
        if kind is not None and kind.cancel is not None:
            await kind.cancel(task)
        elif task.kind in list(HostAction):
            self._hosts.cancel(task)
        elif task.kind in (HIBERNATE, WAKE):
            await self._hibernation.cancel(task)
        else:  # it takes the remaining kinds of tasks too
            await self._migration_service.cancel(task)
        return messages.task_answer(task)

    @streaming
    async def WatchEvents(
        self, request: vrm_pb2.WatchEventsRequest, context: Any
    ) -> AsyncIterator[vrm_pb2.Event]:
        async for event in self._core.events.watch(request.after, request.last, request.follow):
            yield messages.event_answer(event)

    # Steps that several calls share

    def _start_vm_task(
        self, request: vrm_pb2.VmOrder, kind: str, start: Callable[[Vm], Task]
    ) -> vrm_pb2.Task:
        """Call ``start`` with the VM of an order, unless that order has its task already."""
        if request.host:
            raise InvalidInput("host: only valid when starting a VM; remove it")
        return self._task_once(
            request.request_id, kind, request.vm, lambda: start(self._inventory.vm(request.vm))
        )

    async def _check_pools(
        self,
        request: vrm_pb2.PowerHostOrder | vrm_pb2.MaintenanceOrder | vrm_pb2.RemoveHostOrder,
        action: HostAction,
        vms: VmsOfHost,
    ) -> None:
        """Raise ``Refused`` if a datastore on the disks of hosts cannot do without this host."""
        is_repeated = self._tasks.of_request(request.request_id) is not None
        if not is_repeated:  # a repetition gets its task, whatever has happened since
            await self._hosts.check_pools(request.host, action, vms)

    def _start_host_task(
        self,
        request: vrm_pb2.PowerHostOrder | vrm_pb2.MaintenanceOrder,
        action: HostAction,
        *,
        bring_back: bool = False,
    ) -> vrm_pb2.Task:
        return self._task_once(
            request.request_id,
            action,
            request.host,
            lambda: self._hosts.start(
                self._inventory.host(request.host),
                action,
                _VMS_OF_HOST[request.vms],
                request.request_id,
                bring_back=bring_back,
            ),
        )

    def _task_once(
        self, request_id: str, kind: str, name: str, start: Callable[[], Task]
    ) -> vrm_pb2.Task:
        """Return the task of an earlier request with this ID, or else a new one from ``start``.

        Raises ``InvalidInput`` if the earlier task has another ``kind``, or is not about the VM or
        host ``name``.
        """
        return messages.task_once(self._tasks, request_id, kind, name, start)

    def _clusters(self, names: list[str]) -> list[vrm_pb2.Cluster]:
        """Return the clusters with these names, or all for an empty list."""
        wanted = names or list(self._inventory.clusters)
        return [
            messages.cluster_answer(self._core, self._inventory.cluster(name)) for name in wanted
        ]
