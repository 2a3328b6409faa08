"""A launch that makes no progress reports that, with the reason."""

from __future__ import annotations

import asyncio
from dataclasses import replace
from types import SimpleNamespace
from typing import Any
from unittest.mock import AsyncMock

import grpc
import pytest

from cluster.files.datacenter import load
from cluster.live.launch import watch
from cluster.live.launch.watch import LaunchWatch
from cluster.live.timing.clock import LiveClock
from cluster.rpc.v1 import vrm_pb2
from fusion.errors import FusionError


class Supply:
    """Power control without any failures."""

    failures: tuple[str, ...] = ()
    deaths: tuple[str, ...] = ()


def watched(monkeypatch: pytest.MonkeyPatch, tasks: list[vrm_pb2.Task]) -> LaunchWatch:
    """Return a watch on a VRM whose ``tasks`` never end, with a running VM."""
    supply: Any = Supply()
    network: Any = None
    monkeypatch.setattr(watch, "_STALL_S", 0.2)
    monkeypatch.setattr(watch, "_POLL_S", 0.01)
    datacenter = load("demo", speed=None, datasets=None, policy=None)
    clock = LiveClock(0.0, speed=1e6)  # so that the test need not wait for boots
    launch = LaunchWatch(datacenter, network, supply, lambda _: None, clock)

    async def deployments() -> list[vrm_pb2.Task]:
        return tasks

    async def running() -> int:
        return len(tasks[:1])

    monkeypatch.setattr(launch, "_deployments", deployments)
    monkeypatch.setattr(launch, "_running_vms", running)
    return launch


def test_vms_that_never_run_hold_up_no_launch(monkeypatch: pytest.MonkeyPatch) -> None:
    task = vrm_pb2.Task(id="1", entity="web", status=vrm_pb2.TASK_STATUS_RUNNING)
    shortfall = asyncio.run(watched(monkeypatch, [task]).wait_for_vms())
    assert shortfall.startswith("only 1 of 40 VMs are running, and none has started in the last ")


def test_a_launch_whose_vrm_is_silent_fails(monkeypatch: pytest.MonkeyPatch) -> None:
    with pytest.raises(FusionError, match="the VRM is not responding"):
        asyncio.run(watched(monkeypatch, []).wait_for_vms())


def test_a_vrm_that_gives_no_answer_in_time_is_asked_again() -> None:
    """Its server may notice the end of the time limit first, and cancel the call."""

    async def outcome(code: grpc.StatusCode) -> object:
        async def call() -> None:
            nothing = grpc.aio.Metadata()
            raise grpc.aio.AioRpcError(code, nothing, nothing, code.name)

        return await watch._answered(call())

    for code in (grpc.StatusCode.DEADLINE_EXCEEDED, grpc.StatusCode.CANCELLED):
        assert asyncio.run(outcome(code)) is None
    with pytest.raises(FusionError, match="the VRM failed: INTERNAL"):
        asyncio.run(outcome(grpc.StatusCode.INTERNAL))


def test_a_host_that_begins_in_maintenance_is_up(monkeypatch: pytest.MonkeyPatch) -> None:
    launch = watched(monkeypatch, [])
    first, second, *_ = launch._datacenter.hosts
    launch._datacenter = launch._datacenter.with_hosts([replace(first, maintenance=True), second])
    hosts = [vrm_pb2.Host(state=f"HOST_STATE_{state}") for state in ("MAINTENANCE", "NORMAL")]
    stub = SimpleNamespace(ListHosts=AsyncMock(return_value=SimpleNamespace(hosts=hosts)))
    monkeypatch.setattr(launch, "_stub", lambda: stub)
    asyncio.run(launch.wait_for_hosts())
    hosts[1].state = "HOST_STATE_BOOTING"
    with pytest.raises(FusionError, match="1 of 2 hosts failed to start"):
        asyncio.run(launch.wait_for_hosts())
