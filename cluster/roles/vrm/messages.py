"""The inventory, tasks and events as messages to operators."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Callable, Collection, Iterable, Mapping, Sequence
from operator import attrgetter
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from cluster.roles.vrm.core import Core
from cluster.roles.vrm.inventory.disk_use import NO_DISK_USE
from cluster.roles.vrm.inventory.failover_log import Failover
from cluster.roles.vrm.inventory.inventory import Inventory
from cluster.roles.vrm.inventory.migration_log import Migration
from cluster.roles.vrm.inventory.records import Host, Vm, name_of
from cluster.roles.vrm.inventory.takeover_log import Takeover
from cluster.roles.vrm.tasks.events import Event, Severity
from cluster.roles.vrm.tasks.tasks import UNSTARTED, Task, Tasks, TaskStatus
from cluster.rpc.clusters import cluster_to_message
from cluster.rpc.enumerations import HOST_STATES, VM_STATES
from cluster.rpc.v1 import common_pb2, registry_pb2, storage_pb2, vrm_pb2
from fusion.base.reasons import ObstacleKind
from fusion.errors import InvalidInput
from fusion.hosts.states import HostState
from fusion.spec import ArraySpec, ClusterSpec, Datacenter
from fusion.storage.conditions import NEARLY_FULL
from fusion.vms.states import MAY_BE_FROZEN, ON_HOST, VmHealth, VmState, vm_id

_STATUS = {status: vrm_pb2.TaskStatus.Value(f"TASK_STATUS_{status.name}") for status in TaskStatus}
_SEVERITY = {severity: vrm_pb2.Severity.Value(f"SEVERITY_{severity.name}") for severity in Severity}


def states_answer(
    core: Core, now_s: float, generation: int, request: vrm_pb2.GetStatesRequest
) -> vrm_pb2.States:
    """Return the states of all hosts and VMs; names are left out if the client knows them."""
    inventory = core.inventory
    hosts, vms, records = inventory.host_figures, inventory.vm_figures, [*inventory.vms.values()]
    numbers = np.fromiter(inventory.vms, np.int64, len(records))
    states = vms.state[numbers]
    usage, used_mhz = inventory.usage.hosts, inventory.usage.vms.cpu_used_mhz
    names = (generation << 32) + inventory.revisions.named  # a later VRM counts anew
    present, host_row = inventory.present_hosts, vms.host_row[numbers]
    rows: list[int] | slice = slice(None)
    if len(present) < len(inventory.hosts):  # removed hosts have no row in the answer
        rows = [host.row for host in present]
        host_row = np.where(host_row < 0, host_row, np.searchsorted(rows, host_row))
    may_be_frozen = sorted(row for state in MAY_BE_FROZEN for row in _rows(states, state))
    answer = vrm_pb2.States(
        now_s=now_s,
        host_state=[HOST_STATES[host.state] for host in present],
        cpu_capacity_mhz=hosts.cpu_mhz[rows].tolist(),
        cpu_used_mhz=usage.cpu_used_mhz[rows].tolist(),
        cpu_demand_mhz=usage.cpu_demand_mhz[rows].tolist(),
        vms=hosts.vms[rows].tolist(),
        vm_state=states.tolist(),  # type: ignore[arg-type]  # the protocol's own numbers
        host_row=host_row.tolist(),
        names=names,
        generation=generation,
        vm_cpu_used_mhz=used_mhz[numbers].tolist(),
        last_report_s=hosts.last_report_s[rows].tolist(),
        standby_host=[row for row, host in enumerate(present) if host.standby],
        storage_less_host=[row for row, host in enumerate(present) if host.missed],
        no_quorum_host=[row for row, host in enumerate(present) if host.lacks_quorum],
        # Few VMs have a pair or are stopped; a property of each takes longer than all the rest.
        protected_vm=[
            row for row, vm in enumerate(records) if vm.pair is not None and vm.protected
        ],
        abandoned_vm=[row for row in _rows(states, VmState.STOPPED) if records[row].abandoned],
        frozen_vm=[row for row in may_be_frozen if records[row].held],
        elsewhere_vm=[
            row
            for state in (VmState.STOPPED, VmState.CREATING)
            for row in _rows(states, state)
            if records[row].holds.barred
        ],
    )
    if network_changes := core.switch.change_count():
        answer.network_changes = network_changes
        out_of_sync = filter(core.switch.is_out_of_sync, present)
        answer.out_of_sync_host.extend(host.name for host in out_of_sync)
    if request.with_restarting:
        stopped = _rows(states, VmState.STOPPED)
        answer.restarting_vm.extend(row for row in stopped if records[row].failing_over)
        healths, up = core.health.of(records), VmHealth.UP
        answer.down_vm.extend(row for row, it in enumerate(healths) if it is not up and it.is_down)
        waiting = (VmHealth.WAITING, VmHealth.STARTING)
        answer.waiting_vm.extend(row for row in stopped if healths[row] in waiting)
    if request.names != names:
        answer.host.extend(host.name for host in present)
        answer.vm.extend(vm.name for vm in records)
        answer.vm_number.extend(inventory.vms)
        answer.vm_cpu_mhz.extend(vm.spec.cpu_mhz for vm in records)
    return answer


def _rows(states: NDArray[Any], state: VmState) -> list[int]:
    found: list[int] = np.flatnonzero(states == VM_STATES[state]).tolist()
    return found


def host_answer(core: Core, host: Host) -> vrm_pb2.Host:
    inventory = core.inventory
    figures, usage, row = inventory.host_figures, inventory.usage.hosts, host.row
    return vrm_pb2.Host(
        spec=host.message,
        state=HOST_STATES[host.state],
        incarnation=host.incarnation,
        address=host.address,
        metrics_url=host.metrics_url,
        pid=host.pid,
        cpu_capacity_mhz=figures.cpu_mhz[row],
        cpu_demand_mhz=usage.cpu_demand_mhz[row],
        cpu_used_mhz=usage.cpu_used_mhz[row],
        memory_bytes=int(figures.memory_bytes[row]),
        memory_used_bytes=int(usage.memory_used_bytes[row]),
        vms=int(figures.vms[row]),
        last_report_s=figures.last_report_s[row],
        storage_less=bool(host.missed),
        standby=host.standby,
        no_quorum=host.lacks_quorum,
        out_of_sync=core.switch.is_out_of_sync(host),
        number=0 if inventory.datacenter.host_history is None else row + 1,
    )


class ShownVm(NamedTuple):
    """All that the message of a VM is made of, except for its use of processors and disks.

    So VMs with equal ones have equal messages, see ``VmLists``.
    """

    number: int
    configured: vrm_pb2.Vm
    state: VmState
    host: Host | None
    epoch: int
    failing_over: bool
    at_restart: vrm_pb2.ReconfigureVmOrder | None
    held: registry_pb2.HoldCause.ValueType
    guest_fault: common_pb2.GuestFault.ValueType
    last_host: str
    is_copy: bool
    awaits_host: bool
    given_up_for: str
    health: VmHealth


_recorded_fields: Callable[[Vm], tuple[Any, ...]] = attrgetter(*ShownVm._fields[:-1])


def shown_vms(core: Core, vms: Sequence[Vm]) -> list[tuple[Any, ...]]:
    """Return the fields of ``ShownVm``, as plain tuples because lists are compared often."""
    return [(*_recorded_fields(vm), it) for vm, it in zip(vms, core.health.of(vms), strict=True)]


def add_vms(answer: vrm_pb2.Status | vrm_pb2.ListVmsAnswer, vms: Iterable[tuple[Any, ...]]) -> None:
    """Add ``vms``, as ``shown_vms`` returns them, in place: status requests are frequent."""
    for vm in map(ShownVm._make, vms):
        message = answer.vms.add()
        message.CopyFrom(vm.configured)
        message.state = VM_STATES[vm.state]
        if vm.host is not None:
            message.host = vm.host.name
        else:
            message.last_host, message.copy = vm.last_host, vm.is_copy
            message.awaits_host = vm.awaits_host
        message.epoch, message.health = vm.epoch, vm.health
        message.failing_over = vm.failing_over
        if vm.given_up_for:
            message.given_up_for = vm.given_up_for
        if vm.at_restart is not None:
            message.at_restart.CopyFrom(vm.at_restart)
        if vm.state in MAY_BE_FROZEN:
            message.held = vm.held
        if vm.state in ON_HOST:
            message.guest_fault = vm.guest_fault


def add_use(messages: Iterable[vrm_pb2.Vm], use: Mapping[str, Sequence[float]]) -> None:
    """Add the columns of ``vm_use`` to the messages of the same VMs."""
    for field, column in use.items():
        for message, value in zip(messages, column, strict=True):
            setattr(message, field, value)


def vm_use(inventory: Inventory, vms: Sequence[Vm]) -> dict[str, list[float]]:
    """Return the present use of processors and disks by ``vms``, as columns of ``VmUse``."""
    usage, numbers = inventory.usage.vms, [vm.number for vm in vms]
    disks = [inventory.disk_use.of(vm.number) if vm.state in ON_HOST else NO_DISK_USE for vm in vms]
    return {
        "cpu_demand_mhz": usage.cpu_demand_mhz[numbers].tolist(),
        "cpu_used_mhz": usage.cpu_used_mhz[numbers].tolist(),
        "cpu_ready_s": usage.cpu_ready_s[numbers].tolist(),
        "disk_wanted_iops": [disk.wanted_iops for disk in disks],
        "disk_served_iops": [disk.served_iops for disk in disks],
    }


def cluster_answer(core: Core, cluster: ClusterSpec) -> vrm_pb2.Cluster:
    inventory = core.inventory
    figures, usage = inventory.host_figures, inventory.usage.hosts
    rows = [host.row for host in inventory.hosts_of(cluster.name)]
    vms = inventory.vms_of(cluster.name)

    def total(column: NDArray[np.float64] | NDArray[np.int64]) -> float:
        return float(column[rows].sum())

    answer = cluster_to_message(cluster)
    answer.policy = re.split(r"[/\\]", inventory.policies.get(cluster.name, ""))[-1]
    answer.hosts = len(rows)
    answer.hosts_normal = int((figures.state[rows] == HOST_STATES[HostState.NORMAL]).sum())
    answer.hosts_standby = sum(host.standby for host in inventory.hosts_of(cluster.name))
    answer.vms = len(vms)
    answer.vms_running = sum(vm.state is VmState.RUNNING for vm in vms)
    answer.vms_unknown = sum(vm.state is VmState.UNKNOWN for vm in vms)
    healths = Counter(core.health.of(vms))
    answer.vms_up = healths[VmHealth.UP]
    answer.vms_down = sum(count for health, count in healths.items() if health.is_down)
    answer.cpu_capacity_mhz = total(figures.cpu_mhz)
    answer.cpu_used_mhz = total(usage.cpu_used_mhz)
    answer.memory_bytes = int(figures.memory_bytes[rows].sum())
    answer.memory_used_bytes = int(usage.memory_used_bytes[rows].sum())
    return answer


def task_once(
    tasks: Tasks, request_id: str, kind: str, name: str | None, start: Callable[[], Task]
) -> vrm_pb2.Task:
    """Return the task of an earlier request with this id, or else a new one from ``start``.

    Raises ``InvalidInput`` if the earlier request had another ``kind`` or, unless it is ``None``,
    was not about ``name``: the task would not show the result of this one.
    """
    task = tasks.of_request(request_id)
    if task is not None and (
        task.kind != kind or name not in (None, task.entity, task.entity_name)
    ):
        raise InvalidInput(
            f"request_id: {request_id!r} belongs to task {task.id} ({task.kind} of "
            f"{task.entity_name}); use a new ID for each request"
        )
    return task_answer(task or start())


def task_answer(task: Task) -> vrm_pb2.Task:
    return vrm_pb2.Task(
        id=task.id,
        kind=task.kind,
        entity=task.entity,
        progress_percent=task.progress_percent,
        status=_STATUS[task.status],
        reason=task.reason,
        lacks_room=task.obstacle == ObstacleKind.ROOM,
        obstacle=task.obstacle,
        started_s=task.started_s,
        ended_s=task.ended_s,
        cancellable=task.cancellable,
        entity_name=task.entity_name,
        migration=task.migration,
        unstarted=task.mode == UNSTARTED,
    )


def takeover_answer(takeover: Takeover) -> vrm_pb2.FtTakeover:
    return vrm_pb2.FtTakeover(
        number=takeover.number,
        vm=vm_id(takeover.vm_number),
        vm_name=takeover.vm_name,
        from_host=takeover.from_host,
        to_host=takeover.to_host,
        cause=takeover.cause,
        at_s=takeover.at_s,
        paused_s=takeover.paused_s,
    )


def failover_answer(failover: Failover) -> vrm_pb2.Failover:
    return vrm_pb2.Failover(
        number=failover.number,
        vm=failover.vm.id,
        vm_name=failover.vm.name,
        from_host=failover.from_host.name,
        to_host=name_of(failover.to_host),
        cause=failover.cause,
        last_seen_s=failover.last_seen_s,
        detected_s=failover.detected_s,
        fenced_s=failover.fenced_s,
        queued_s=failover.queued_s,
        placed_s=failover.placed_s,
        started_s=failover.started_s,
        running_s=failover.running_s,
        attempts=failover.attempts,
        outcome=failover.outcome,
        ended_s=failover.task.ended_s,
        copy_every_s=failover.copy_every_s,
        copy_age_s=failover.copy_age_s,
    )


def migration_answer(migration: Migration) -> vrm_pb2.MigrationRecord:
    return vrm_pb2.MigrationRecord(
        number=migration.number,
        vm=migration.vm.id,
        vm_name=migration.vm.name,
        source=migration.source.name,
        destination=name_of(migration.destination),
        task=migration.task.id,
        queued_s=migration.queued_s,
        started_s=migration.started_s,
        ended_s=migration.ended_s,
        outcome=migration.outcome,
        settings=migration.settings,
        forecast=migration.forecast,
        progress=migration.progress,
        evacuates=migration.evacuates,
        source_incarnation=migration.source_incarnation,
        destination_incarnation=migration.destination_incarnation,
    )


def datastore_answers(
    array: ArraySpec,
    reply: storage_pb2.ListDatastoresReply | None,
    closed: Mapping[str, str],
    present: Datacenter,
    names: Collection[str] = (),
) -> list[vrm_pb2.Datastore]:
    """Return the datastores of ``array``, or those in ``names``. Their use is in ``reply``."""
    uses = {} if reply is None else {each.name: each for each in reply.datastores}
    answers, with_disks = [], set(present.hosts_with_disks if array.on_hosts else ())
    for each in array.datastores:
        if names and each.name not in names:
            continue
        hosts = [host for host in each.pool.hosts if host in with_disks] if each.pool else []
        if each.pool and not hosts:
            continue  # it was removed with its host
        answer = vrm_pb2.Datastore(
            name=each.name,
            array=array.name,
            reachable=reply is not None,
            capacity_bytes=each.capacity_bytes,
            nearly_full=NEARLY_FULL,
            devices=each.devices,
            expansions=len(each.expansions),
            closed=closed.get(each.name, ""),
            kind=each.pool.kind if each.pool else "",
            hosts=hosts,
        )
        if (use := uses.get(each.name)) is not None:
            answer.capacity_bytes, answer.volumes = use.capacity_bytes, use.volumes
            answer.allocated_bytes, answer.swap_bytes = use.allocated_bytes, use.swap_bytes
            answer.provisioned_bytes = use.provisioned_bytes
            if use.HasField("pool"):
                answer.pool.CopyFrom(use.pool)
        answers.append(answer)
    return answers


def event_answer(event: Event) -> vrm_pb2.Event:
    return vrm_pb2.Event(
        number=event.number,
        time_s=event.time_s,
        severity=_SEVERITY[event.severity],
        kind=event.kind,
        message=event.message,
        cluster=event.cluster,
        host=event.host,
        vm=event.vm,
        task=event.task,
        about=event.about,
        vm_name=event.vm_name,
    )
