"""Fault tolerance from the command line."""

from __future__ import annotations

import json
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from cluster.rpc.v1 import agent_pb2, common_pb2
from cluster.rpc.v1 import pairs_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.pairs_pb2_grpc import FaultToleranceServicer
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run

PAIR = pb.Pair(
    vm="i-00000001",
    vm_name="db-01",
    primary="cna-01",
    standby="cna-02",
    phase=agent_pb2.PAIR_PHASE_PROTECTED,
    settings=common_pb2.PairSettings(interval_s=0.05, timeout_s=0.5),
    figures=agent_pb2.PairFigures(
        checkpoints=9, interval_s=0.05, pause_s=0.001, latency_s=0.03, slowdown=0.02
    ),
    takeovers=1,
)


FORECAST = pb.ProtectionForecast(interval_s=0.1, pause_s=0.001, latency_s=0.05, copy_s=2.0)


class FakePairs(FaultToleranceServicer):
    """Has one protected VM, and accepts all orders."""

    def __init__(self) -> None:
        self.protected: list[pb.ProtectVmOrder] = []

    async def ProtectVm(self, request: pb.ProtectVmOrder, _: Any) -> vrm.Task:
        self.protected.append(request)
        return self._task("vm.protect", request.vm)

    async def PlanProtection(self, request: pb.ProtectVmOrder, _: Any) -> pb.ProtectionPlan:
        if request.host:
            return pb.ProtectionPlan(vm_name=request.vm, forecast=FORECAST)
        checks = [vrm.MigrationCheck(name="memory", reason="there is too little")]
        return pb.ProtectionPlan(vm_name=request.vm, primary="cna-01", checks=checks)

    async def SwitchVm(self, request: pb.PairOrder, _: Any) -> vrm.Task:
        return self._task("vm.switch", request.vm)

    async def UnprotectVm(self, request: pb.PairOrder, _: Any) -> vrm.Task:
        return self._task("vm.unprotect", request.vm)

    async def ListPairs(self, request: pb.ListPairsQuery, _: Any) -> pb.ListPairsAnswer:
        return pb.ListPairsAnswer(pairs=[PAIR])

    def _task(self, kind: str, name: str) -> vrm.Task:
        status = vrm.TASK_STATUS_SUCCEEDED
        return vrm.Task(
            id="t-000007", kind=kind, entity_name=name, status=status, started_s=1.0, ended_s=3.0
        )


@pytest.fixture
def fake(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[FakePairs]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "120")
    pairs = FakePairs()
    with ServedVrm(pairs=pairs) as served:
        a_run("demo", served.port, tmp_path / "run-1")
        yield pairs


def test_vms_are_protected_and_listed(fusion: Fusion, fake: FakePairs) -> None:
    said = fusion("vm", "protect", "db-01", "--to", "cna-02", "--interval", "100ms")
    assert said.out == "db-01: is protected after 2s, by a standby on cna-02\n"
    assert "then a checkpoint every 100ms with a 1ms pause" in " ".join(said.err.split())
    (order,) = fake.protected
    assert (order.host, order.settings.interval_s, order.settings.timeout_s) == ("cna-02", 0.1, 0.5)
    assert fusion("ft", "switch", "db-01").out == "db-01: switched over to its standby in 2s\n"
    assert fusion("vm", "unprotect", "db-01").out == "db-01: fault tolerance turned off in 2s\n"
    listed = fusion("ft", "list").out
    assert "cna-02" in listed
    assert "protected" in listed
    (row,) = json.loads(fusion("ft", "list", "--json").out)["pairs"]
    assert (row["vm_name"], row["state"], row["takeovers"]) == ("db-01", "protected", 1)


def test_impossible_protection_is_refused(fusion: Fusion, fake: FakePairs) -> None:
    said = fusion("vm", "protect", "db-01", "--dry-run")
    assert said.code != 0
    assert "VM db-01 cannot be protected: there is too little" in said.err
    assert fusion("vm", "protect", "db-01", "--interval", "0").code == 2
    assert fake.protected == []
