"""Orders and questions of the page to the VRM: one table, from the document to the answer.

A document such as ``{"do": "vm.migrate", "vm": "web-01", "host": "cna-03"}`` becomes one operation
of the library. Its ``request`` marks repetitions, so that an order is carried out once, even if its
answer was lost.
"""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from functools import partial
from typing import Any

from cluster.api.connection import Connection, only
from cluster.api.operations import (
    alarms,
    balancing,
    clones,
    fault_tolerance,
    hosts,
    migrations,
    networks,
    rolling,
    tasks,
    vm_settings,
    vm_snapshots,
    vms,
)
from cluster.api.operations.rows import Row
from cluster.frontends.accounts.rights import Right
from cluster.rpc.v1.vrm_pb2 import Task
from cluster.telemetry.state_history.sections.inventory import size_at_restart
from cluster.telemetry.state_history.sections.tasks import task_row
from cluster.tools.console.access import Visitor
from cluster.tools.console.documents import (
    Key,
    one_of,
    request_of,
    several,
    switch,
    text,
    values_of,
    whole,
)
from cluster.tools.console.page_connection import PageConnection

Json = dict[str, Any]
Operation = Callable[..., Awaitable[Any]]


def _task(task: Task) -> Json:
    return {"tasks": [{"id": task.id, **task_row(task)}]}


def _proposals(applied: list[Row]) -> Json:
    started = [
        {
            "id": each["task"],
            "kind": f"drs.{each['action']}",
            "about": each["vm_name"] or each["host"],
        }
        for each in applied
        if each["task"]
    ]
    return {"tasks": started}


@dataclass(frozen=True, slots=True)
class ConsoleOrder:
    """An ``operation`` whose arguments are the ``keys`` of a document."""

    right: Right
    operation: Operation
    keys: Mapping[str, Key]
    answer: Callable[[Any], Json] = _task
    repeatable: bool = True

    async def carry_out(self, connection: Connection, document: Json, visitor: Visitor) -> Json:
        """Return the answer to ``document``. Raises ``FusionError`` if it is refused."""
        visitor.need(self.right)
        given = dict(document)
        request = request_of(given)
        values = values_of(given, self.keys)
        page = PageConnection(connection, request, user=visitor.user, repeatable=self.repeatable)
        return self.answer(await self.operation(page, **values))


NAME = Key(text, required=True)
OPTION = Key(text)
SWITCH = Key(switch)
COUNT = Key(whole(1, 2**16))
NUMBERS = Key(several(whole(1, 2**53)), required=True)

#: What happens to the VMs of a host, as switches of its operations.
_VMS = Key(
    one_of(
        {
            "refuse": {},
            "migrate": {"migrate": True},
            "shut-down": {"shut_down": True},
            "abandon": {"force": True},
        }
    )
)


def _vm(operation: Operation, right: Right = Right.USE_VMS, **fixed: Any) -> ConsoleOrder:
    return ConsoleOrder(right, partial(operation, **fixed), {"vm": NAME})


def _to_host(operation: Operation, answer: Callable[[Any], Json] = _task) -> ConsoleOrder:
    def send(page: Connection, vm: str, host: str = "") -> Awaitable[Any]:
        return operation(page, vm, to=host)

    return ConsoleOrder(Right.MANAGE_VMS, send, {"vm": NAME, "host": OPTION}, answer)


def _migration(operation: Operation, answer: Callable[[Any], Json] = _task) -> ConsoleOrder:
    def send(page: Connection, vm: str, host: str = "", with_disks: bool = False) -> Awaitable[Any]:
        return operation(page, vm, host, migrations.migration_settings(with_disks=with_disks))

    return ConsoleOrder(
        Right.MANAGE_VMS, send, {"vm": NAME, "host": OPTION, "with_disks": SWITCH}, answer
    )


async def _clone(page: Connection, vm: str, **settings: Any) -> Task:
    return await clones.clone_vm(page, vm, clones.clone_settings(**settings))


async def _create(
    page: Connection, name: str, port_group: str = "", start: bool = False, **settings: Any
) -> Task:
    spec = vm_settings.new_vm(name, vm_settings.NewVmSettings(**settings))
    if port_group:
        spec.vnics.add(port_group=port_group)
    return await vms.create_vm(page, spec, start)


async def _resize(page: Connection, vm: str, **size: Any) -> Json:
    """Resize a VM. The task also succeeds if the change has to wait, so the answer says that."""
    change = vm_settings.vm_change(vm_settings.ChangedVmSettings(**size))
    task = await vm_settings.change_vm(page, vm, change)
    waiting = size_at_restart(await vms.find_vm(page, vm))
    names = [name for key, name in (("vcpus", "vCPUs"), ("memory", "memory")) if key in waiting]
    detail = f"The new {' and '.join(names)} will take effect at the next restart" if names else ""
    return _task(task) | {"detail": detail}


def _snapshot(operation: Operation, **keys: Key) -> ConsoleOrder:
    return ConsoleOrder(Right.MANAGE_VMS, operation, {"vm": NAME, "name": NAME, **keys})


def _emptying(operation: Operation, **keys: Key) -> ConsoleOrder:
    def send(page: Connection, host: str, vms: Json | None = None, **more: Any) -> Awaitable[Any]:
        return operation(page, host, **more | (vms or {}))

    return ConsoleOrder(Right.MANAGE_HOSTS, send, {"host": NAME, "vms": _VMS, **keys})


def _rolling(operation: Operation, answer: Callable[[Any], Json] = _task) -> ConsoleOrder:
    """Return an order about all hosts in the cluster of a host."""

    async def send(page: Connection, host: str, **options: Any) -> Any:
        cluster = only(await page.hosts([host]), "host", host).spec.cluster
        names = [each.spec.name for each in await page.hosts(cluster=cluster)]
        return await operation(page, names, **options)

    keys = {
        "host": NAME,
        "work": OPTION,
        "bring_back": SWITCH,
        "use_reserve": SWITCH,
        "with_disks": SWITCH,
    }
    return ConsoleOrder(Right.MANAGE_HOSTS, send, keys, answer)


def _alarms(operation: Operation, *, repeatable: bool) -> ConsoleOrder:
    def send(page: PageConnection, serials: list[int]) -> Awaitable[Any]:
        return operation(page, serials, by=page.user)

    return ConsoleOrder(
        Right.MANAGE_ALARMS, send, {"serials": NUMBERS}, lambda _: {"tasks": []}, repeatable
    )


#: Documents by their key ``do``.
ORDERS: Mapping[str, ConsoleOrder] = {
    "vm.start": _vm(vms.start_vm),
    "vm.stop": _vm(vms.stop_vm),
    "vm.force-stop": _vm(vms.stop_vm, mode="force"),
    "vm.reboot": _vm(vms.reboot_vm),
    "vm.force-reboot": _vm(vms.reboot_vm, mode="force"),
    "vm.pause": _vm(vms.pause_vm),
    "vm.resume": _vm(vms.resume_vm),
    "vm.hibernate": _vm(vms.hibernate_vm),
    "vm.wake": _vm(vms.wake_vm),
    "vm.delete": _vm(vms.delete_vm, Right.MANAGE_VMS),
    "vm.migrate": _migration(migrations.migrate_vm),
    "vm.plan-migration": _migration(migrations.plan_migration, dict),
    "vm.create": ConsoleOrder(
        Right.MANAGE_VMS,
        _create,
        {
            "name": NAME,
            "cluster": OPTION,
            "vcpus": COUNT,
            "memory": OPTION,
            "percent": OPTION,
            "port_group": OPTION,
            "start": SWITCH,
        },
    ),
    "vm.clone": ConsoleOrder(
        Right.MANAGE_VMS,
        _clone,
        {"vm": NAME, "name": NAME, "count": COUNT, "linked": SWITCH, "start": SWITCH},
    ),
    "vm.resize": ConsoleOrder(
        Right.MANAGE_VMS,
        _resize,
        {"vm": NAME, "vcpus": COUNT, "memory": OPTION, "at_restart": SWITCH},
        dict,
    ),
    "vm.set-port-group": ConsoleOrder(
        Right.MANAGE_VMS,
        lambda page, vm, port, port_group: networks.set_port(page, port, port_group=port_group),
        {"vm": NAME, "port": NAME, "port_group": NAME},
        lambda _: {"tasks": []},
    ),
    "vm.protect": _to_host(fault_tolerance.protect_vm),
    "vm.unprotect": _vm(fault_tolerance.unprotect_vm, Right.MANAGE_VMS),
    "vm.switch": _vm(fault_tolerance.switch_vm, Right.MANAGE_VMS),
    "vm.plan-protection": _to_host(fault_tolerance.plan_protection, dict),
    "snapshot.create": _snapshot(vm_snapshots.create_snapshot, memory=SWITCH, consistent=SWITCH),
    "snapshot.restore": _snapshot(vm_snapshots.restore_snapshot, without_memory=SWITCH),
    "snapshot.delete": _snapshot(vm_snapshots.delete_snapshot),
    "host.power-on": ConsoleOrder(Right.MANAGE_HOSTS, hosts.power_on, {"host": NAME}),
    "host.power-off": _emptying(hosts.power_off),
    "host.reboot": _emptying(partial(hosts.power_off, reboot=True)),
    "host.enter-maintenance": _emptying(
        partial(hosts.enter_maintenance, migrate=False), with_disks=SWITCH
    ),
    "host.exit-maintenance": ConsoleOrder(
        Right.MANAGE_HOSTS, hosts.exit_maintenance, {"host": NAME, "bring_back": SWITCH}
    ),
    "host.roll-maintenance": _rolling(rolling.roll_hosts),
    "host.plan-roll": _rolling(rolling.plan_roll, dict),
    "host.add": ConsoleOrder(
        Right.MANAGE_HOSTS,
        lambda page, host, name: hosts.add(page, name, like=host),
        {"host": NAME, "name": NAME},
    ),
    "host.remove": ConsoleOrder(Right.MANAGE_HOSTS, hosts.remove, {"host": NAME}),
    "drs.set": ConsoleOrder(
        Right.MANAGE_HOSTS,
        balancing.configure,
        {"cluster": NAME, "automation": NAME},
        lambda _: {"tasks": []},
    ),
    "drs.run": ConsoleOrder(
        Right.MANAGE_HOSTS,
        balancing.run,
        {"cluster": OPTION},
        lambda planned: {"tasks": [], "proposals": len(planned["recommendations"])},
    ),
    "drs.apply": ConsoleOrder(
        Right.MANAGE_HOSTS,
        partial(balancing.apply, wait=False),
        {"numbers": NUMBERS},
        _proposals,
        repeatable=False,
    ),
    "alarm.acknowledge": _alarms(alarms.acknowledge_alarms, repeatable=True),
    "alarm.clear": _alarms(alarms.clear_alarms, repeatable=False),
    "task.cancel": ConsoleOrder(
        Right.USE_VMS,
        lambda page, **keys: tasks.cancel_task(page, keys["id"]),
        {"id": NAME},
        repeatable=False,
    ),
    "network.trace": ConsoleOrder(
        Right.VIEW,
        networks.trace,
        {
            "source": NAME,
            "destination": NAME,
            "protocol": Key(one_of({name: name for name in ("tcp", "udp", "icmp", "arp")})),
            "port": Key(whole(0, 65535)),
            "sender": OPTION,
            "sender_mac": OPTION,
            "sender_port": Key(whole(0, 65535)),
        },
        dict,
    ),
}
