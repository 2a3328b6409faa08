"""Snapshots of VMs from the command line."""

from __future__ import annotations

import io
from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import snapshots_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.snapshots_pb2_grpc import VmSnapshotsServicer
from fusion.errors import Refused
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run


class FakeSnapshots(VmSnapshotsServicer):
    """Has some snapshots of any VM, of which one has an unknown size; refuses restores."""

    def _task(self, kind: str, request: pb.SnapshotOrder) -> vrm.Task:
        return vrm.Task(
            id="t-000007",
            kind=f"vm.snapshot-{kind}",
            entity="i-00000001",
            entity_name=request.vm,
            status=vrm.TASK_STATUS_SUCCEEDED,
            started_s=1.0,
            ended_s=3.0,
        )

    @unary
    async def CreateSnapshot(self, request: pb.SnapshotOrder) -> vrm.Task:
        return self._task("create", request)

    @unary
    async def DeleteSnapshot(self, request: pb.SnapshotOrder) -> vrm.Task:
        return self._task("delete", request)

    @unary
    async def RestoreSnapshot(self, request: pb.SnapshotOrder) -> vrm.Task:
        raise Refused(f"VM {request.vm} is running; stop it first")

    @unary
    async def ListVmSnapshots(self, request: pb.ListVmSnapshotsRequest) -> pb.ListVmSnapshotsReply:
        ready, deleting = pb.SNAPSHOT_STATE_READY, pb.SNAPSHOT_STATE_DELETING
        return pb.ListVmSnapshotsReply(
            snapshots=[
                pb.VmSnapshot(number=4, name="old", state=ready, taken_s=60.0, stored_bytes=4096),
                pb.VmSnapshot(number=5, name="new", state=deleting, taken_s=90.0, parent=4),
                pb.VmSnapshot(
                    number=7,
                    name="next",
                    state=ready,
                    taken_s=99.0,
                    stored_bytes=0,
                    parent=5,
                    memory=True,
                    current=True,
                ),
                pb.VmSnapshot(
                    number=8, name="other", state=ready, taken_s=99.0, stored_bytes=0, parent=4
                ),
            ]
        )


@pytest.fixture(autouse=True)
def _served(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "120")
    with ServedVrm(add_others=lambda server: add_services(server, FakeSnapshots())) as server:
        a_run("demo", server.port, tmp_path / "run-1")
        yield


def test_orders_report_their_tasks(fusion: Fusion) -> None:
    assert fusion("vm", "snapshot", "create", "web", "s").out == "web: snapshot s taken in 2s\n"
    assert fusion("vm", "snapshot", "delete", "web", "s").out == "web: snapshot s deleted in 2s\n"
    (task,) = fusion("vm", "snapshot", "create", "web", "s", "--json").document["tasks"]
    assert (task["kind"], task["status"]) == ("vm.snapshot-create", "succeeded")


def test_a_refusal_is_an_error(fusion: Fusion) -> None:
    said = fusion("vm", "snapshot", "restore", "web", "s")
    assert (said.code, said.out) == (2, "")
    assert "VM web is running; stop it first" in said.err


def test_the_list_is_a_tree_with_states_and_sizes(fusion: Fusion) -> None:
    heading, *lines = fusion("vm", "snapshot", "list", "web").out.splitlines()
    assert heading.split() == ["SNAPSHOT", "POSITION", "STATE", "MEMORY", "TAKEN", "AT", "SIZE"]
    assert [line[:10].rstrip() for line in lines] == ["old", "  new", "    next", "  other"]
    assert lines[0].split() == ["old", "ready", "-", "1m", "4", "KiB"]
    assert lines[1].split() == ["new", "deleting", "-", "1m30s", "-"]
    assert lines[2].split()[:4] == ["next", "current", "ready", "yes"]
    rows = fusion("vm", "snapshot", "list", "web", "--json").document["snapshots"]
    assert [row["stored_bytes"] for row in rows] == [4096, None, 0, 0]
    assert [row["parent"] for row in rows] == [None, "old", "new", "old"]
    assert rows[2] == {
        "name": "next",
        "state": "ready",
        "taken_s": 99.0,
        "stored_bytes": 0,
        "parent": "new",
        "memory": True,
        "consistent": False,
        "current": True,
    }


def test_consistent_has_no_effect_with_memory_or_when_off(fusion: Fusion) -> None:
    create = ("vm", "snapshot", "create", "web")
    assert "includes guest memory" in fusion(*create, "s", "--memory", "--consistent").err
    assert "the VM is off" in fusion(*create, "next", "--consistent").err
    assert fusion(*create, "next").err == ""


class _Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


@pytest.mark.parametrize(
    ("answer", "yes", "deleted"), [("y\n", [], True), ("n\n", [], False), ("", ["--yes"], True)]
)
def test_on_a_terminal_snapshots_are_not_deleted_without_a_question(
    fusion: Fusion, monkeypatch: pytest.MonkeyPatch, answer: str, yes: list[str], deleted: bool
) -> None:
    monkeypatch.setattr("sys.stdin", _Terminal(answer))
    said = fusion("vm", "delete", "web-02", "other", *yes)
    asked = "Delete web-02 (4 snapshots), other (4 snapshots), including all snapshots?" in said.err
    assert asked == (not yes)
    assert ("web-02: deleted" in said.out) == deleted


def test_scripts_are_not_asked(fusion: Fusion, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("sys.stdin", io.StringIO())
    assert fusion("vm", "delete", "web-02").code == 0
