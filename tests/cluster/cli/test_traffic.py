"""Requests between VMs on the command line."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import grpc
import pytest

from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import traffic_pb2 as pb
from cluster.rpc.v1 import traffic_pb2_grpc
from fusion.errors import NotFound
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run

GAPS = [
    pb.ReadTrafficResponse.Gap(from_s=5, to_s=9),
    pb.ReadTrafficResponse.Gap(from_s=20, to_s=-1),
]
PAIRS = [
    pb.ReadTrafficResponse.Pair(
        name="sql",
        sender="web-01",
        receiver="db-01",
        port=5432,
        requests=20,
        answered=18,
        lost=2,
        latency_p50_s=0.0004,
        latency_p95_s=0.0005,
        latency_p99_s=0.0021,
        longest_gap_s=4.0,
        gaps=GAPS,
    ),
    pb.ReadTrafficResponse.Pair(name="sql", sender="web-02", receiver="db-01", requests=3, lost=3),
    pb.ReadTrafficResponse.Pair(
        name="sql", sender="web-03", receiver="db-01", requests=3, lost=3, longest_gap_s=9.0
    ),
]


class Traffic(traffic_pb2_grpc.TrafficServicer):
    """VRM with one working pair of VMs."""

    @unary
    async def ReadTraffic(self, request: pb.ReadTrafficRequest) -> pb.ReadTrafficResponse:
        if request.name == "wbe-01":
            raise NotFound("traffic 'wbe-01' not found; did you mean web-01?")
        return pb.ReadTrafficResponse(pairs=[p for p in PAIRS if request.name in ("", p.sender)])


@pytest.fixture(autouse=True)
def vrm(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[None]:
    def add(server: grpc.aio.Server) -> None:
        add_services(server, Traffic())

    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    with ServedVrm(add_others=add) as server:
        a_run("demo", server.port, tmp_path / "run-1")
        yield


def test_pairs_are_a_table(fusion: Fusion) -> None:
    lines = [line.split() for line in fusion("net", "traffic").out.splitlines()]
    assert lines[0][:3] == ["NAME", "FROM", "TO"]
    assert lines[1][-5:] == ["18", "2", "0.4ms", "2.1ms", "4s"]
    assert lines[2][-3:] == ["-", "-", "-"]
    assert lines[3][-3:] == ["-", "-", "9s"], "it never had an answer"


def test_documents_have_the_gaps(fusion: Fusion) -> None:
    (found,) = fusion("net", "traffic", "web-01", "--json").document["traffic"]
    assert (found["from"], found["to"], found["lost"]) == ("web-01", "db-01", 2)
    assert found["gaps"] == [{"from_s": 5, "to_s": 9}, {"from_s": 20, "to_s": None}]
    assert (
        fusion("net", "traffic", "web-02", "--json").document["traffic"][0]["longest_gap_s"] is None
    )


def test_an_unknown_name_is_refused(fusion: Fusion) -> None:
    refused = fusion("net", "traffic", "wbe-01")
    assert refused.code != 0
    assert "did you mean web-01?" in refused.err
