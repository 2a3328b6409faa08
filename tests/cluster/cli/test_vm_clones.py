"""Clones of VMs from the command line."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import clones_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.clones_pb2_grpc import ClonesServicer
from fusion.errors import InvalidInput
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run


class FakeClones(ClonesServicer):
    """Accepts all numbers of clones but 0."""

    def __init__(self) -> None:
        self.requests: list[pb.CloneVmRequest] = []

    @unary
    async def CloneVm(self, request: pb.CloneVmRequest) -> vrm.Task:
        self.requests.append(request)
        if not request.clones.count:
            raise InvalidInput("count: must be from 1 to 1000, not 0")
        return vrm.Task(
            id="t-000007",
            kind="vm.clone",
            entity="i-00000001",
            entity_name=request.vm,
            status=vrm.TASK_STATUS_SUCCEEDED,
            started_s=1.0,
            ended_s=3.0,
        )


@pytest.fixture
def fake(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeClones]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "120")
    clones = FakeClones()
    with ServedVrm(add_others=lambda server: add_services(server, clones)) as vrm:
        a_run("demo", vrm.port, tmp_path / "run-1")
        yield clones


def test_clones_are_requested_as_one_task(fusion: Fusion, fake: FakeClones) -> None:
    assert fusion("vm", "clone", "web", "copy").out == "web: clone copy created in 2s\n"
    said = fusion("vm", "clone", "web", "desk", "--linked", "--count", "100", "--start")
    assert said.out == "web: 100 linked clones named desk-* created in 2s\n"
    plain, many = (request.clones for request in fake.requests)
    assert plain == pb.CloneSettings(name="copy", count=1)
    assert many == pb.CloneSettings(name="desk", count=100, linked=True, start=True)


def test_a_refusal_is_an_error(fusion: Fusion, fake: FakeClones) -> None:
    said = fusion("vm", "clone", "web", "copy", "--count", "0")
    assert (said.code, said.out) == (2, "")
    assert "count: must be from 1 to 1000, not 0" in said.err
