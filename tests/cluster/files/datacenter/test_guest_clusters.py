"""Guest clusters and their clients in a datacenter file."""

import pytest

from cluster.cli.chaos.launch import client_entries
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from cluster.files.datacenter_json import from_json, to_json
from cluster.roles.gateway.clients import client_from_message, client_to_message
from tests.support.availability.guest_clusters import VM, clustered, datacenter_of

DB = {"name": "db-{}", "count": 2, **VM}
ORDERS = {"name": "orders", "vms": "db-{}"}


def test_members_get_a_rule_and_reserve_their_memory():
    datacenter = datacenter_of(vms=[DB, {"name": "web", **VM}])
    [cluster], [rule] = datacenter.guest_clusters, datacenter.clusters[0].rules
    assert (cluster.vms, cluster.mode, cluster.takeover_s) == (("db-1", "db-2"), "failover", 5.0)
    assert (rule.kind, rule.strength, rule.vms) == ("keep-apart", "should", cluster.vms)
    assert [vm.spec.reserved_bytes >> 20 for vm in datacenter.vms] == [256, 256, 0]


@pytest.mark.parametrize("written", ["db-{}", "db-{:02d}", "db-0*", ["db-01", "db-02"]])
def test_ways_to_name_members(written):
    vms = [DB | {"name": "db-{:02d}"}, {"name": "db-backup", **VM}]
    datacenter = datacenter_of(vms=vms, guest_clusters=[ORDERS | {"vms": written}])
    assert datacenter.guest_clusters[0].vms == ("db-01", "db-02")


def test_guest_clusters_and_clients_survive_records_messages_and_files():
    datacenter = clustered("together")
    [client] = datacenter.clients
    assert from_json(to_json(datacenter)) == datacenter
    assert client_from_message(client_to_message(client)) == client
    assert clustered("together", clients=client_entries([client])).clients == (client,)


def test_an_equal_second_site_has_none():
    second = datacenter_of(second_site={"name": "lyon"}).second_site.datacenter
    assert (second.guest_clusters, second.clusters[0].rules) == ((), ())


def orders(**keys):
    return {"guest_clusters": [ORDERS | keys], "clients": []}


def client(**keys):
    return {"clients": [{"guest_cluster": "orders"} | keys]}


@pytest.mark.parametrize(
    ("keys", "mistake"),
    [
        (orders(vms="web-{}"), "guest_clusters[0].vms: 'web-{}' doesn't match any VM"),
        (orders(vms="db-1"), "guest_clusters[0].vms: a guest cluster needs 2 to 16 members"),
        ({"vms": [DB | {"count": 17}]}, "guest_clusters[0].vms: a guest cluster needs 2 to 16"),
        (orders(name="db-1"), "guest_clusters[0].name: 'db-1' is already used in vms[0]"),
        (orders(name="vol-1"), "guest_clusters[0].name: 'vol-1' looks like an ID"),
        (orders(name="o" * 60), "guest_clusters[0].name: 'oooo"),
        (orders(mode="both"), "guest_clusters[0].mode: "),
        (orders(takeover="200ms"), "guest_clusters[0].takeover: 200"),
        (orders(volume={"size": "1GiB", "datastore": "x"}), "guest_clusters[0].volume.datastore"),
        (
            {
                "storage": {
                    "arrays": [{"name": "s", "datastores": [{"name": "d", "capacity": "1TiB"}]}]
                },
                **orders(volume={"size": "2TiB", "thin": False}),
            },
            "guest_clusters[0].volume.size: 2 TiB doesn't fit on d",
        ),
        (
            {"guest_clusters": [ORDERS, ORDERS | {"name": "again"}]},
            "guest_clusters[1].vms: db-1 is already a member of orders",
        ),
        ({"vms": [DB | {"fault_tolerance": {}}]}, "vms[0].fault_tolerance: members of guest"),
        ({"vms": [DB | {"hibernation": {"idle": "5m"}}]}, "vms[0].hibernation.idle: members"),
        ({"vms": [DB | {"memory_reservation": "80%"}]}, "vms[0].memory_reservation: members"),
        (
            {"second_site": {"name": "b"}, "site_groups": [{"name": "g", "vms": "db-*"}]},
            "site_groups[0].vms: db-1 is a member of guest cluster orders",
        ),
        (
            client(guest_cluster="order"),
            "clients[0].guest_cluster: guest cluster 'order' not found",
        ),
        ({"guest_clusters": []}, "clients[0].guest_cluster: guest cluster 'orders' not found"),
        (client(vms="db-1"), "clients[0]: vms and guest_cluster can't be used together"),
        (client(durability="ram"), "clients[0].durability: a guest cluster always appends"),
        (
            {"clients": [{"guest_cluster": "orders"}] * 2},
            "clients[1].name: 'client' is already used",
        ),
        (
            {"clients": [{"vms": "db-1", "volume": "orders"}]},
            "clients[0].volume: orders is a guest cluster's volume",
        ),
    ],
)
def test_mistakes(keys, mistake):
    with pytest.raises(DatacenterFileError) as caught:
        datacenter_of(**keys)
    [found] = caught.value.mistakes
    assert found.startswith(mistake)
