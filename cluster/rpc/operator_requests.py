"""Requests of operators to the VRM: their messages, their repetition, and their outcomes."""

from __future__ import annotations

import math
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import TypeVar

import grpc
from google.protobuf.message import Message

from cluster.rpc.errors import NO_ANSWER
from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.runtime.clock import Clock
from fusion.chaos.experiment.evidence import OperatorRequest, OrderOutcome

#: Time limit of a call; requests that reach the VRM are accepted or refused at once.
CALL_S = 15.0
RETRY_S = 1.0

#: Heartbeats until a restarted VRM has the reports of its hosts.
SETTLING = 5

_OPEN = (vrm_pb2.TASK_STATUS_PENDING, vrm_pb2.TASK_STATUS_RUNNING)

R = TypeVar("R")


def order_of(
    action: str, target: str, request_id: str, *, force: bool = False
) -> tuple[str, Message]:
    """Return the method of the service ``Vrm`` for ``action``, and the message about ``target``.

    VMs that have to leave a host migrate. With ``force``, guests are not asked.
    """
    mode = common_pb2.STOP_MODE_FORCE if force else common_pb2.STOP_MODE_SAFE
    away = vrm_pb2.VMS_OF_HOST_MIGRATE
    match action:
        case "migrate":
            return "MigrateVm", vrm_pb2.MigrateVmOrder(request_id=request_id, vm=target)
        case "start" | "stop" | "reboot" | "pause" | "resume" | "hibernate" | "wake" | "delete":
            order = vrm_pb2.VmOrder(request_id=request_id, vm=target, mode=mode)
            return f"{action.capitalize()}Vm", order
        case "enter_maintenance":
            maintenance = vrm_pb2.MaintenanceOrder(request_id=request_id, host=target, vms=away)
            return "EnterMaintenance", maintenance
        case "exit_maintenance":
            maintenance = vrm_pb2.MaintenanceOrder(request_id=request_id, host=target)
            return "LeaveMaintenance", maintenance
    power = vrm_pb2.PowerHostOrder(request_id=request_id, host=target)
    if action == "power_off":
        power.action, power.vms = vrm_pb2.POWER_ACTION_OFF, away
    return "PowerHost", power


async def call_until_answered(
    call: Callable[[float], Awaitable[R]], clock: Clock, *, until_s: float, heartbeat_s: float
) -> R:
    """Return the response to ``call``, whose argument is its time limit.

    It is repeated while the VRM does not answer, at the latest until ``until_s``. A VRM that has
    just been restarted refuses what its hosts have not reported yet, so refusals count only after
    some heartbeats. Raises the last ``AioRpcError``.
    """
    settled_s = -math.inf
    while True:
        try:
            return await call(max(RETRY_S, min(CALL_S, until_s - clock.now())))
        except grpc.aio.AioRpcError as failure:
            now_s = clock.now()
            if failure.code() in NO_ANSWER:
                settled_s = now_s + SETTLING * heartbeat_s
            if now_s >= settled_s or now_s + RETRY_S >= until_s:
                raise
        await clock.sleep(RETRY_S)


def refused(request: OperatorRequest, failure: grpc.aio.AioRpcError) -> OperatorRequest:
    """Return ``request`` with the reason for which the VRM did not accept it."""
    why = failure.details() or failure.code().name
    return replace(request, refused=why, outcome=OrderOutcome.REFUSED)


def with_outcome(request: OperatorRequest, task: vrm_pb2.Task | None) -> OperatorRequest:
    """Return ``request`` with the outcome of its ``task``; ``None`` if that is not known."""
    if task is None:
        return replace(request, outcome=OrderOutcome.UNKNOWN)
    if task.status in _OPEN:
        return replace(request, outcome=OrderOutcome.UNDER_WAY, waits=task.reason)
    if task.status == vrm_pb2.TASK_STATUS_SUCCEEDED:
        return request
    cancelled = task.status == vrm_pb2.TASK_STATUS_CANCELLED
    why = task.reason or ("it was cancelled" if cancelled else "the VRM gave no reason")
    return replace(request, outcome=OrderOutcome.FAILED, refused=why)
