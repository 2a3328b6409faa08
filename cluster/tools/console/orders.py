"""Orders and questions of the page to the VRM: one table, from the document to the answer.

A document such as ``{"do": "vm.migrate", "vm": "web-01", "host": "cna-03"}`` becomes one call. Its
``request`` marks repetitions, so that an order is carried out once, even if its answer was lost.
"""

from __future__ import annotations

import asyncio
import re
from collections.abc import Callable, Iterable, Mapping
from dataclasses import dataclass, field
from typing import Any

import grpc
from google.protobuf.message import Message

from cluster.frontends.accounts.rights import Right
from cluster.rpc.errors import NO_ANSWER, error_of
from cluster.rpc.v1 import alarms_pb2, balancing_pb2, network_pb2, pairs_pb2, snapshots_pb2
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.alarms_pb2_grpc import AlarmsStub
from cluster.rpc.v1.balancing_pb2_grpc import BalancingStub
from cluster.rpc.v1.network_pb2_grpc import NetworksStub
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsStub
from cluster.rpc.v1.vrm_pb2_grpc import VrmStub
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
from fusion.errors import FusionError

#: Time for which an order waits for a VRM that does not answer. One that died is back by then.
PATIENCE_S = 15.0
#: Time between two attempts.
PAUSE_S = 0.3

#: Hint at the end of a message that helps in a terminal only.
_COMMAND = re.compile(r"; 'fusion [^']*' [^;]*$")

Json = dict[str, Any]


class Away(FusionError):
    """The VRM does not answer."""


def _task(task: vrm.Task) -> Json:
    return {"tasks": [{"id": task.id, **task_row(task)}]}


def plain(message: Message) -> Json:
    """Return all fields of ``message``; parts that are not set are ``None``."""
    found: Json = {}
    for each in message.DESCRIPTOR.fields:
        value = getattr(message, each.name)
        if isinstance(value, Message):
            found[each.name] = plain(value) if message.HasField(each.name) else None
        elif isinstance(value, str | bytes) or not isinstance(value, Iterable):
            found[each.name] = value
        else:
            found[each.name] = [plain(one) if isinstance(one, Message) else one for one in value]
    return found


def _proposals(answer: balancing_pb2.ApplyRecommendationsResponse) -> Json:
    tasks = [
        {"id": each.task, "kind": f"drs.{each.action}", "about": each.vm_name or each.host}
        for each in answer.recommendations
        if each.task
    ]
    return {"tasks": tasks}


@dataclass(frozen=True, slots=True, kw_only=True)
class Order:
    """Call of the VRM: keys of the document have the names of the fields of its ``message``.

    A call that is not ``repeatable`` could be refused for what a lost one has done.
    """

    right: Right
    stub: type
    method: str
    message: Callable[..., Message]
    keys: Mapping[str, Key]
    fixed: Mapping[str, Any] = field(default_factory=dict)
    answer: Callable[[Any], Json] = _task
    repeatable: bool = True

    @property
    def once(self) -> bool:
        """Return whether the VRM recognises a repeated request."""
        return "request_id" in self.message.DESCRIPTOR.fields_by_name  # type: ignore[attr-defined]


NAME = Key(text, required=True)
OPTION = Key(text)
SWITCH = Key(switch)
NUMBERS = Key(several(whole(1, 2**53)), required=True)


def _vm(method: str, right: Right = Right.USE_VMS, **fixed: Any) -> Order:
    keys = {"vm": NAME}
    return Order(
        right=right, stub=VrmStub, method=method, message=vrm.VmOrder, keys=keys, fixed=fixed
    )


def _host(method: str, message: Callable[..., Message], keys: Json, **fixed: Any) -> Order:
    return Order(
        right=Right.MANAGE_HOSTS,
        stub=VrmStub,
        method=method,
        message=message,
        keys={"host": NAME, **keys},
        fixed=fixed,
    )


def _snapshot(method: str, **keys: Key) -> Order:
    return Order(
        right=Right.MANAGE_VMS,
        stub=VmSnapshotsStub,
        method=method,
        message=snapshots_pb2.SnapshotOrder,
        keys={"vm": NAME, "name": NAME, **keys},
    )


def _protection(method: str, message: Callable[..., Message], **keys: Key) -> Order:
    return Order(
        right=Right.MANAGE_VMS,
        stub=FaultToleranceStub,
        method=method,
        message=message,
        keys={"vm": NAME, **keys},
    )


def _alarms(method: str) -> Order:
    return Order(
        right=Right.MANAGE_ALARMS,
        stub=AlarmsStub,
        method=method,
        message=alarms_pb2.AlarmsOrder,
        keys={"serials": NUMBERS},
        answer=lambda _: {"tasks": []},
        repeatable=method == "AcknowledgeAlarms",
    )


#: What happens to the VMs of a host.
_VMS = Key(
    one_of(
        {
            "refuse": vrm.VMS_OF_HOST_REFUSE,
            "migrate": vrm.VMS_OF_HOST_MIGRATE,
            "shut-down": vrm.VMS_OF_HOST_SHUT_DOWN,
            "abandon": vrm.VMS_OF_HOST_ABANDON,
        }
    )
)
_FORCE = common.STOP_MODE_FORCE
_MIGRATION: Json = {
    "right": Right.MANAGE_VMS,
    "stub": VrmStub,
    "message": vrm.MigrateVmOrder,
    "keys": {"vm": NAME, "host": OPTION},
}

#: Documents by their key ``do``.
ORDERS: Mapping[str, Order] = {
    "vm.start": _vm("StartVm"),
    "vm.stop": _vm("StopVm"),
    "vm.force-stop": _vm("StopVm", mode=_FORCE),
    "vm.reboot": _vm("RebootVm"),
    "vm.force-reboot": _vm("RebootVm", mode=_FORCE),
    "vm.pause": _vm("PauseVm"),
    "vm.resume": _vm("ResumeVm"),
    "vm.hibernate": _vm("HibernateVm"),
    "vm.wake": _vm("WakeVm"),
    "vm.delete": _vm("DeleteVm", Right.MANAGE_VMS),
    "vm.migrate": Order(method="MigrateVm", **_MIGRATION),
    "vm.plan-migration": Order(method="PlanMigration", answer=plain, **_MIGRATION),
    "vm.protect": _protection("ProtectVm", pairs_pb2.ProtectVmOrder, host=OPTION),
    "vm.unprotect": _protection("UnprotectVm", pairs_pb2.PairOrder),
    "vm.switch": _protection("SwitchVm", pairs_pb2.PairOrder),
    "vm.plan-protection": Order(
        right=Right.MANAGE_VMS,
        stub=FaultToleranceStub,
        method="PlanProtection",
        message=pairs_pb2.ProtectVmOrder,
        keys={"vm": NAME, "host": OPTION},
        answer=plain,
    ),
    "snapshot.create": _snapshot("CreateSnapshot", memory=SWITCH, consistent=SWITCH),
    "snapshot.restore": _snapshot("RestoreSnapshot", without_memory=SWITCH),
    "snapshot.delete": _snapshot("DeleteSnapshot"),
    "host.power-on": _host("PowerHost", vrm.PowerHostOrder, {}, action=vrm.POWER_ACTION_ON),
    "host.power-off": _host(
        "PowerHost", vrm.PowerHostOrder, {"vms": _VMS}, action=vrm.POWER_ACTION_OFF
    ),
    "host.reboot": _host(
        "PowerHost", vrm.PowerHostOrder, {"vms": _VMS}, action=vrm.POWER_ACTION_REBOOT
    ),
    "host.enter-maintenance": _host("EnterMaintenance", vrm.MaintenanceOrder, {"vms": _VMS}),
    "host.exit-maintenance": _host(
        "LeaveMaintenance", vrm.MaintenanceOrder, {"bring_back": SWITCH}
    ),
    "drs.run": Order(
        right=Right.MANAGE_HOSTS,
        stub=BalancingStub,
        method="RunBalancing",
        message=balancing_pb2.RunBalancingRequest,
        keys={"cluster": OPTION},
        answer=lambda answer: {"tasks": [], "proposals": len(answer.recommendations)},
    ),
    "drs.apply": Order(
        right=Right.MANAGE_HOSTS,
        stub=BalancingStub,
        method="ApplyRecommendations",
        message=balancing_pb2.ApplyRecommendationsRequest,
        keys={"numbers": NUMBERS},
        answer=_proposals,
        repeatable=False,
    ),
    "alarm.acknowledge": _alarms("AcknowledgeAlarms"),
    "alarm.clear": _alarms("ClearAlarms"),
    "task.cancel": Order(
        right=Right.USE_VMS,
        stub=VrmStub,
        method="CancelTask",
        message=vrm.CancelTaskRequest,
        keys={"id": NAME},
        repeatable=False,
    ),
    "network.trace": Order(
        right=Right.VIEW,
        stub=NetworksStub,
        method="TracePacket",
        message=network_pb2.TracePacketRequest,
        keys={
            "source": NAME,
            "destination": NAME,
            "protocol": Key(one_of({name: name for name in ("tcp", "udp", "icmp", "arp")})),
            "port": Key(whole(0, 65535)),
            "sender": OPTION,
            "sender_mac": OPTION,
            "sender_port": Key(whole(0, 65535)),
        },
        answer=plain,
    ),
}


class Caller:
    """Calls of the VRM for the page, with patience for one that restarts."""

    def __init__(self, channel: grpc.aio.Channel, patience_s: float = PATIENCE_S) -> None:
        self._channel = channel
        self._patience_s = patience_s
        self._stubs: dict[type, Any] = {}

    async def carry_out(self, order: Order, document: Mapping[str, Any], visitor: Visitor) -> Json:
        """Return the answer to ``document``. Raises ``FusionError`` if it is refused."""
        visitor.need(order.right)
        given = dict(document)
        request = request_of(given)
        values = values_of(given, order.keys)
        if order.once:
            values["request_id"] = request
        if order.message is alarms_pb2.AlarmsOrder:
            values["by"] = visitor.user
        message = order.message(**order.fixed, **values)
        answer = await self.call(order.stub, order.method, message, repeatable=order.repeatable)
        return order.answer(answer)

    async def call(
        self, stub: type, method: str, message: Message, *, repeatable: bool = True
    ) -> Any:
        """Return the answer to ``message``. Raises ``Away`` if there is none in time."""
        loop = asyncio.get_running_loop()
        until_s = loop.time() + self._patience_s
        send = getattr(self._stubs.setdefault(stub, stub(self._channel)), method)
        while True:
            left_s = max(until_s - loop.time(), PAUSE_S)
            try:
                return await send(message, timeout=left_s, wait_for_ready=True)
            except grpc.aio.AioRpcError as failure:
                if failure.code() not in NO_ANSWER:
                    error = error_of(failure)
                    raise type(error)(_COMMAND.sub("", str(error))) from failure
                if not repeatable:
                    raise Away(
                        "the VRM gave no answer; see whether it was done before you try again"
                    ) from failure
                if loop.time() + PAUSE_S >= until_s:
                    raise Away(
                        "the VRM does not answer; nothing is done twice if you try again"
                    ) from failure
            await asyncio.sleep(PAUSE_S)
