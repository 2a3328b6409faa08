"""Fault tolerance: standbys of VMs on other hosts."""

from __future__ import annotations

from cluster.api import values
from cluster.api.connection import Connection
from cluster.api.operations.rows import Row
from cluster.api.values import Duration
from cluster.rpc.fault_tolerance import pair_row
from cluster.rpc.v1 import common_pb2 as common
from cluster.rpc.v1 import pairs_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceStub
from fusion.errors import InvalidInput


def pair_settings(interval: Duration, timeout: Duration) -> common.PairSettings:
    """Return the settings of a protection. Raises ``InvalidInput``."""
    return common.PairSettings(
        interval_s=_positive(interval, "--interval"), timeout_s=_positive(timeout, "--timeout")
    )


def _positive(given: Duration, option: str) -> float:
    value_s = values.duration(given, option)
    if not value_s > 0:
        raise InvalidInput(f"{option}: {given} is too short; try 500ms")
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


async def pair_of_vm(connection: Connection, vm: vrm.Vm) -> Row | None:
    """Return the pair of ``vm``; ``None`` if it has no fault tolerance."""
    if not vm.spec.HasField("fault_tolerance"):
        return None
    return next(iter(await list_pairs(connection, vm.id)), None)


async def pairs_of_host(connection: Connection, host: str) -> Row:
    """Return the pairs of the FT VMs that run on ``host``, and of the standbys that it holds."""
    pairs = await list_pairs(connection)
    return {
        "ft_primaries": [pair for pair in pairs if pair["primary"] == host],
        "ft_standbys": [pair for pair in pairs if pair["standby"] == host],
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
