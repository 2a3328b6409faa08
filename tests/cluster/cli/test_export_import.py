"""Export and import of VMs from the command line."""

from __future__ import annotations

from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from typing import Any

import pytest

from cluster.rpc.errors import streaming, unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import common_pb2
from cluster.rpc.v1 import transfers_pb2 as pb
from cluster.rpc.v1 import vrm_pb2 as vrm
from cluster.rpc.v1.transfers_pb2_grpc import VmTransfersServicer
from fusion.errors import FusionError, Refused
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run

TASK = vrm.Task(
    id="t-000007",
    entity="i-00000004",
    entity_name="web",
    status=vrm.TASK_STATUS_SUCCEEDED,
    started_s=1.0,
    ended_s=3.0,
)


class FakeTransfers(VmTransfersServicer):
    """Exports a VM without volumes, and fails in the middle for the VM ``broken``."""

    def __init__(self) -> None:
        self.received: list[pb.TransferPiece] = []

    @streaming
    async def ExportVm(
        self, request: pb.ExportVmRequest, _: Any
    ) -> AsyncIterator[pb.TransferPiece]:
        if request.memory:
            raise Refused("VM web is stopped")
        yield pb.TransferPiece(task=TASK)
        yield pb.TransferPiece(vm=pb.ExportedVm(spec=common_pb2.VmSpec(name="web")))
        if request.vm == "broken":
            raise FusionError("array san-1 is not responding")
        yield pb.TransferPiece(end=pb.TransferEnd())

    @unary
    async def ImportVm(self, pieces: AsyncIterator[pb.TransferPiece]) -> vrm.Task:
        self.received = [piece async for piece in pieces]
        return TASK


@pytest.fixture(autouse=True)
def served(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[FakeTransfers]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path / "home"))
    monkeypatch.setenv("COLUMNS", "200")
    monkeypatch.chdir(tmp_path)
    fake = FakeTransfers()
    with ServedVrm(add_others=lambda server: add_services(server, fake)) as server:
        (tmp_path / "home" / "run-1").mkdir(parents=True)
        a_run("demo", server.port, tmp_path / "home" / "run-1")
        yield fake


def test_a_vm_goes_through_a_file(fusion: Fusion, served: FakeTransfers) -> None:
    name = "wéb =\n.vm"
    assert fusion("vm", "export", "web", name).out.startswith("web: exported to 'w\\xe9b =\\n.vm',")
    mappings = ("--datastore", "ds-1=ds-2", "--network", "lan", "--host", "any")
    said = fusion("vm", "import", name, "copy", *mappings)
    assert (said.code, said.out) == (0, "web: imported as i-00000004 in 2s\n")
    order = served.received[0].order
    assert (order.name, order.vm.spec.name, order.pinned_to) == ("copy", "web", "")
    assert [*order.datastores, *order.networks] == [
        pb.NameMapping(exported="ds-1", here="ds-2"),
        pb.NameMapping(here="lan"),
    ]


def test_a_file_is_replaced_only_on_request(fusion: Fusion, tmp_path: Path) -> None:
    file = tmp_path / "web.vm"
    file.write_text("mine")
    said = fusion("vm", "export", "web", "web.vm")
    assert (said.code, file.read_text()) == (2, "mine")
    assert "use --force to replace it" in said.err
    assert fusion("vm", "export", "broken", "web.vm", "--force").code == 1
    assert file.read_text() == "mine"
    document = fusion("vm", "export", "web", "web.vm", "--force", "--json").document
    assert document["size_bytes"] == file.stat().st_size
    assert sorted(each.name for each in tmp_path.iterdir()) == ["home", "web.vm"]


@pytest.mark.parametrize(
    ("arguments", "problem"),
    [
        (("export", "broken", "new.vm"), "error: array san-1 is not responding"),
        (("export", "web", "new.vm", "--memory"), "VM web is stopped"),
        (("export", "web", "."), "is a folder"),
        (("export", "web", "none/new.vm"), "none doesn't exist; create it"),
        (("export", "web", "/dev/full"), "the disk is full; free up space"),
        (("import", "."), "is a folder"),
        (("import", "new.vm"), "No such file"),
        (("import", "text"), "is not an exported VM"),
        (("import", "text", "--datastore", "=x"), "expected NAME or OLD=NAME"),
    ],
)
def test_mistakes_leave_no_file(
    fusion: Fusion, tmp_path: Path, arguments: tuple[str, ...], problem: str
) -> None:
    (tmp_path / "text").write_text("hello")
    said = fusion("vm", *arguments)
    assert said.code in (1, 2)
    assert problem in said.err
    assert sorted(each.name for each in tmp_path.iterdir()) == ["home", "text"]
