"""Rolls of chosen clusters, and refusals that say each cause once."""

import json

import pytest

from cluster import Datacenter
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from cluster.tools.chaos.file.loader import load
from fusion.errors import InvalidInput, NotFound, Refused

HOST = {"count": 2, "cores": 8, "memory": "32GiB"}
VM = {"vcpus": 1, "boot": "1s", "cluster": "full"}
FILE = {
    "clusters": [{"name": "full"}, {"name": "free"}],
    "hosts": [HOST | {"name": "a{}", "cluster": "full"}, HOST | {"name": "b{}", "cluster": "free"}],
    "vms": [
        VM | {"name": "big{}", "count": 6, "memory": "8GiB"},
        VM | {"name": "pin{}", "count": 2, "memory": "256MiB", "pinned_to": "a1"},
    ],
}


@pytest.fixture
def dc():
    with Datacenter.simulate(FILE) as dc:
        yield dc


def test_a_cluster_that_passes_is_rolled_alone(dc):
    plan = dc.hosts.roll_maintenance(dry_run=True)
    assert {it.name: it.passed for it in plan.clusters} == {"full": False, "free": True}
    dc.hosts.roll_maintenance(cluster="free")
    assert [(it.host, it.cluster) for it in dc.hosts.rolls()[0].hosts] == [
        ("b1", "free"),
        ("b2", "free"),
    ]
    plan = dc.hosts.roll_maintenance("*2", cluster=["free", "full"], dry_run=True)
    assert [it.host for it in plan.hosts] == ["b2", "a2"]


def test_mistaken_choices_roll_nothing(dc):
    for hosts, cluster, error, words in [
        ("free", None, NotFound, "--cluster free"),
        ("a1", "free", NotFound, "no host in cluster free"),
        ("*", "fre", NotFound, "free"),
        ("*", "", InvalidInput, "cluster"),
        ("*", [], InvalidInput, "cluster"),
        ("*", 5, InvalidInput, "cluster"),
        ([], None, InvalidInput, "--cluster"),
    ]:
        with pytest.raises(error, match=words):
            dc.hosts.roll_maintenance(hosts, cluster=cluster)
    assert not dc.hosts.rolls()


def test_maintenance_and_roll_are_refused_in_the_same_words(dc):
    plan = dc.hosts.roll_maintenance("a1", dry_run=True)
    room, pins = plan.refusals
    assert (len(room.vms), pins.vms) == (3, ["pin1", "pin2"])
    assert [it.vm for it in plan.obstacles] == room.vms + pins.vms
    assert sum("memory_overcommit" in it.reason for it in plan.obstacles) == 1
    words = f"{room.reason}; {pins.reason}"
    with pytest.raises(Refused) as refusal:
        dc.hosts.roll_maintenance("a1")
    assert str(refusal.value).endswith(f": {words}")
    with pytest.raises(Refused) as refusal:
        dc.hosts["a1"].enter_maintenance()
    assert str(refusal.value) == f"host a1 can't be evacuated: {words.replace('a1', 'it')}"


def test_an_experiment_takes_a_cluster(tmp_path):
    def order_of(words):
        orders = [{"at": "1s", "do": f"host maintenance roll {words}"}]
        tree = {
            "question": "Patched?",
            "datacenter": "dc.yaml",
            "duration": "20s",
            "orders": orders,
            "expectations": ["orders_s <= 20s"],
        }
        (tmp_path / "dc.yaml").write_text(json.dumps(FILE))
        (tmp_path / "e.yaml").write_text(json.dumps(tree))
        return load(str(tmp_path / "e.yaml")).experiment.orders[0]

    assert order_of("--cluster free").command.rolled_clusters == ("free",)
    for words, mistake in [
        ("free", "--cluster free"),
        ("--cluster x", "cluster 'x' not found"),
        ("", "missing"),
    ]:
        with pytest.raises(DatacenterFileError, match=mistake):
            order_of(words)
