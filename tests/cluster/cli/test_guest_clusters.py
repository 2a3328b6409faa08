"""Guest clusters from the command line."""

import pytest

from cluster.rpc.errors import unary
from cluster.rpc.services import add_services
from cluster.rpc.v1 import guest_clusters_pb2 as pb
from cluster.rpc.v1.guest_clusters_pb2_grpc import GuestClustersServicer
from fusion.errors import Refused
from tests.support.commands.cli_vrm import ServedVrm, a_run


def orders(active, other):
    members = [{"vm": active, "host": "cna-01", "role": "active"}, {"vm": other, "role": "down"}]
    return pb.GuestCluster(
        name="orders", mode="failover", state="no-standby", takeovers=3, members=members
    )


class FakeClusters(GuestClustersServicer):
    @unary
    async def ListGuestClusters(self, request):
        return pb.ListGuestClustersReply(guest_clusters=[orders("db-1", "db-2")])

    @unary
    async def SwitchGuestCluster(self, request):
        if not request.to:
            raise Refused(f"guest cluster {request.name} currently has no standby")
        return orders(request.to, "db-1")


@pytest.fixture(autouse=True)
def served(tmp_path, monkeypatch):
    monkeypatch.setenv("FUSION_HOME", str(tmp_path))
    monkeypatch.setenv("COLUMNS", "120")
    with ServedVrm(add_others=lambda server: add_services(server, FakeClusters())) as vrm:
        a_run("demo", vrm.port, tmp_path / "run-1")
        yield


def test_members_are_listed_with_their_roles(fusion):
    assert [line.split() for line in fusion("guest-cluster", "list").out.splitlines()[1:]] == [
        ["orders", "failover", "no-standby", "3", "db-1", "cna-01", "active"],
        ["orders", "failover", "no-standby", "3", "db-2", "-", "down"],
    ]
    [row] = fusion("guest-cluster", "list", "--json").document["guest_clusters"]
    assert (row["active"], row["members"][1]["host"]) == (["db-1"], None)


def test_a_switch_names_the_active_member_or_the_reason_against_it(fusion):
    switched = fusion("guest-cluster", "switch", "orders", "--to", "db-2")
    assert (switched.code, switched.out) == (0, "orders: db-2 is active\n")
    refused = fusion("guest-cluster", "switch", "orders")
    assert refused.code and "currently has no standby" in refused.err
