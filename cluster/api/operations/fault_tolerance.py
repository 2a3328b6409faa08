"""Fault tolerance: standbys of VMs on other hosts."""

from __future__ import annotations

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.api.values import Duration
from cluster.rpc.v1 import agent_pb2 as agent
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import pairs_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from fusion.errors import InvalidInput

#: State of a protected VM that waits for a standby.
UNPROTECTED = "unprotected"


def pair_settings(interval: Duration, timeout: Duration) -> common.PairSettings:
    """Return the settings of a protection. Raises ``InvalidInput``."""
    return common.PairSettings(
        interval_s=_positive(interval, "--interval"), timeout_s=_positive(timeout, "--timeout")
    )


def _positive(given: Duration, option: str) -> float:
    value_s = values.duration(given, option)
    if not value_s > 0:
        raise InvalidInput(f"{option}: {given} is too short; write for example 500ms")
    return value_s


async def protect_vm(
    connection: Connection, vm: str, to: str = "", settings: common.PairSettings | None = None
) -> vrm.Task:
    """Give a running VM a standby on a host, or on the best one."""
    order = pb.ProtectVmOrder(request_id=connection.request_id(), vm=vm, host=to, settings=settings)
    return await connection.call(FaultToleranceStub(connection.channel).ProtectVm, order)


async def plan_protection(
    connection: Connection, vm: str, to: str = "", settings: common.PairSettings | None = None
) -> Row:
    """Return the checks and the overhead of ``protect_vm``, and change nothing."""
    stub = FaultToleranceStub(connection.channel)
    order = pb.ProtectVmOrder(vm=vm, host=to, settings=settings)
    return protection_row(await connection.call(stub.PlanProtection, order))


async def unprotect_vm(connection: Connection, vm: str) -> vrm.Task:
    """End the protection of a VM."""
    order = pb.PairOrder(request_id=connection.request_id(), vm=vm)
    return await connection.call(FaultToleranceStub(connection.channel).UnprotectVm, order)


async def switch_vm(connection: Connection, vm: str) -> vrm.Task:
    """Let the standby of a VM continue it."""
    order = pb.PairOrder(request_id=connection.request_id(), vm=vm)
    return await connection.call(FaultToleranceStub(connection.channel).SwitchVm, order)


async def list_pairs(connection: Connection, vm: str = "") -> list[Row]:
    """Return the pairs of all protected VMs, or that of one."""
    query = pb.ListPairsQuery(vms=[vm] if vm else [])
    answer = await connection.call(FaultToleranceStub(connection.channel).ListPairs, query)
    return [pair_row(pair) for pair in answer.pairs]


def pair_row(pair: pb.Pair) -> Row:
    """Return a pair; figures that do not exist yet are null."""
    figures = pair.figures if pair.figures.checkpoints else None
    return {
        "vm": pair.vm,
        "vm_name": pair.vm_name,
        "state": _state(pair.phase),
        "reason": pair.reason or None,
        "primary": pair.primary or None,
        "standby": pair.standby or None,
        "since_s": pair.since_s,
        "takeovers": pair.takeovers,
        "settings": {
            "interval_s": pair.settings.interval_s,
            "timeout_s": pair.settings.timeout_s,
        },
        "interval_s": figures.interval_s if figures else None,
        "latency_s": figures.latency_s if figures else None,
        "pause_s": figures.pause_s if figures else None,
        "slowdown": figures.slowdown if figures else None,
        "wire_bytes_s": figures.wire_bytes_s if figures else None,
        "checkpoints": figures.checkpoints if figures else None,
    }


def protection_row(plan: pb.ProtectionPlan) -> Row:
    """Return the checks and the forecast of a planned protection."""
    forecast = plan.forecast if plan.HasField("forecast") else None
    return {
        "vm": plan.vm,
        "vm_name": plan.vm_name,
        "primary": plan.primary or None,
        "standby": plan.standby or None,
        "checks": [
            {"name": check.name, "passed": check.passed, "reason": check.reason or None}
            for check in plan.checks
        ],
        "settings": {
            "interval_s": plan.settings.interval_s,
            "timeout_s": plan.settings.timeout_s,
        },
        "forecast": {
            "interval_s": forecast.interval_s,
            "pause_s": forecast.pause_s,
            "latency_s": forecast.latency_s,
            "wire_bytes_s": forecast.wire_bytes_s,
            "slowdown": forecast.slowdown,
            "copy_s": forecast.copy_s,
        }
        if forecast
        else None,
    }


def _state(phase: agent.PairPhase.ValueType) -> str:
    if phase == agent.PAIR_PHASE_UNSPECIFIED:
        return UNPROTECTED
    return agent.PairPhase.Name(phase).removeprefix("PAIR_PHASE_").lower()
