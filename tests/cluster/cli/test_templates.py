"""Templates from the command line."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import clones_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.clones_pb2_grpc import TemplatesServicer
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run


def _task(kind: str, name: str) -> vrm.Task:
    return vrm.Task(
        id="t-000007",
        kind=f"template.{kind}",
        entity=name,
        entity_name=name,
        status=vrm.TASK_STATUS_SUCCEEDED,
        started_s=1.0,
        ended_s=3.0,
    )


class FakeTemplates(TemplatesServicer):
    """Has a template ``desk`` with linked clones, and one without."""

    def __init__(self) -> None:
        self.updates: list[pb.TemplateOrder] = []

    @unary
    async def UpdateTemplate(self, request: pb.TemplateOrder) -> vrm.Task:
        self.updates.append(request)
        return _task("update", request.template)

    @unary
    async def DeployTemplate(self, request: pb.DeployTemplateRequest) -> vrm.Task:
        return _task("deploy", request.template)

    @unary
    async def ListTemplates(self, request: pb.ListTemplatesRequest) -> pb.ListTemplatesReply:
        desk = pb.Template(name="desk", vm="master", taken_s=60.0, clones=9, outdated=2)
        return pb.ListTemplatesReply(templates=[desk, pb.Template(name="other", vm="master")])


@pytest.fixture
def fake(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeTemplates]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "120")
    fake = FakeTemplates()
    with ServedVrm(add_others=lambda server: add_services(server, fake)) as vrm:
        a_run("demo", vrm.port, tmp_path / "run-1")
        yield fake


def test_an_update_that_discards_entries_is_confirmed(fusion: Fusion, fake: FakeTemplates) -> None:
    said = fusion("template", "update", "desk", "--from", "master/patched")
    assert (said.code, fake.updates) == (2, [])
    assert "9 linked clones use template desk" in said.err
    assert "rolled back" in " ".join(said.err.split())
    assert fusion("template", "update", "other", "--from", "master").out == "other: updated\n"
    assert fusion("template", "update", "desk", "--from", "master/patched", "--yes").code == 0
    assert [(each.vm, each.snapshot) for each in fake.updates] == [
        ("master", ""),
        ("master", "patched"),
    ]


def test_templates_are_deployed_and_listed(fusion: Fusion, fake: FakeTemplates) -> None:
    said = fusion("template", "deploy", "desk", "user", "--count", "20", "--linked")
    assert said.out == "desk: 20 linked clones named user-* created in 2s\n"
    heading, desk, _ = fusion("template", "list").out.splitlines()
    assert heading.startswith("TEMPLATE")
    assert desk.split() == ["desk", "master", "1m", "no", "9", "2"]
    assert fusion("template", "list", "--json").document["templates"][0] == {
        "name": "desk",
        "vm": "master",
        "taken_s": 60.0,
        "memory": False,
        "clones": 9,
        "outdated": 2,
    }
