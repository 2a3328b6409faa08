"""Services in ``fusion status``."""

from __future__ import annotations

from collections.abc import Iterator
from pathlib import Path

import pytest

from cluster.cli.chaos import by_hand
from cluster.rpc.services import add_services
from cluster.rpc.v1 import services_pb2 as pb
from cluster.rpc.v1.services_pb2_grpc import ServicesServicer
from tests.support.commands.cli_output import Fusion
from tests.support.commands.cli_vrm import ServedVrm, a_run

SILENT = [pb.Service.SilentVm(vm=f"db-{k}", host="cna-01" if k < 3 else "") for k in range(1, 6)]


@pytest.fixture
def served(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> Iterator[ServedVrm]:
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "100")

    class Services(ServicesServicer):
        async def ListServiceChanges(self, request, context):
            return pb.ServiceChanges()

        async def ListServices(self, request, context):
            return pb.ListServicesResponse(services=server.vrm.services)

    with ServedVrm(add_others=lambda it: add_services(it, Services())) as server:
        a_run("demo", server.port, tmp_path / "run-1")
        yield server


def test_those_that_are_not_up_are_listed_with_their_cause(
    served: ServedVrm, fusion: Fusion
) -> None:
    served.vrm.services = [
        pb.Service(name="web", state=pb.SERVICE_STATE_UP, answered_share=1.0, objective=0.9995),
        pb.Service(
            name="data", state=pb.SERVICE_STATE_DOWN, since_s=30.0, reason="all db-*", silent=SILENT
        ),
        pb.Service(name="idle", answered_share=1.0),
    ]
    said = fusion("status")
    assert "services: 1 down, 1 unknown, 1 up" in said.out
    assert "health: outage\n  data is down\n" in said.out
    assert fusion("status", "--json").document["health"]["summary"] == "data is down"
    lines = [line.split() for line in said.out.splitlines()[-3:]]
    assert lines[0] == ["SERVICE", "STATE", "FOR", "MISSING", "NOT", "RESPONDING"]
    assert " ".join(lines[1]) == (
        "data down 12s all db-* db-1 (cna-01), db-2 (cna-01), db-3 (no host) and 2 more"
    )
    assert lines[2] == ["idle", "unknown", "42s", "-", "-"]
    rows = {row["name"]: row for row in fusion("status", "--json").document["services"]}
    assert (rows["data"]["state"], rows["data"]["answered_share"]) == ("down", 0.0)
    assert rows["data"]["silent_vms"][2] == {"vm": "db-3", "host": None}
    assert (rows["idle"]["state"], rows["idle"]["answered_share"]) == ("unknown", None)


def test_a_datacenter_without_services_says_nothing_about_them(
    served: ServedVrm, fusion: Fusion
) -> None:
    assert "service" not in fusion("status").out
    assert fusion("status", "--json").document["services"] == []


def test_leaders_and_totals_are_named(served: ServedVrm, fusion: Fusion, monkeypatch) -> None:
    monkeypatch.delenv("COLUMNS")
    leaders = [pb.Service.Leader(group="primary db-*", vm="db-2", host="cna-01")]
    served.vrm.services = [
        pb.Service(
            name="data", state=pb.SERVICE_STATE_UP, lost_s=15, objective=0.9995, leaders=leaders
        ),
        pb.Service(
            name="web", state=pb.SERVICE_STATE_UP, lost_s=20, objective=0.9999, unmeasured_s=4
        ),
    ]
    assert fusion("status").out.splitlines()[-3:] == [
        "leaders: db-2 (cna-01) for data",
        # Only web has another objective than the usual one.
        "downtime since launch: web 20s (at least 7.72 % of its 30-day error budget), data 15s",
        "not measured since launch: web 4s",
    ]
    rows = fusion("status", "--json").document["services"]
    assert [(row["leader"], row["unmeasured_s"]) for row in rows] == [("db-2", 0), (None, 4)]


@pytest.mark.parametrize(("kind", "target"), [("guest_hang", "db-2"), ("partition", "cna-01")])
def test_a_fault_targets_the_leader_or_its_host(kind, target, served, fusion, monkeypatch) -> None:
    leaders = [pb.Service.Leader(group="primary db-*", vm="db-2", host="cna-01")]
    served.vrm.services = [
        pb.Service(name="data", state=pb.SERVICE_STATE_UP, leaders=leaders),
        pb.Service(name="web", state=pb.SERVICE_STATE_UP),
        pb.Service(name="idle"),
    ]
    injected = []
    monkeypatch.setattr(by_hand, "inject", lambda _, fault, json: injected.append(fault.targets))
    for service in ("web", "idle", "other"):
        assert fusion("chaos", "inject", kind, "--leader-of", service).code == 2
    fusion("chaos", "inject", kind, "--leader-of", "data")
    assert injected == [(target,)]
