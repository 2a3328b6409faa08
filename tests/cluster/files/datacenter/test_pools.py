"""Pools, and data in use, in datacenter files."""

import pytest

from cluster.files.datacenter.loader import NO_FILE, load
from cluster.files.datacenter.schema.mistakes import DatacenterFileError
from cluster.files.datacenter_json import from_json, to_json
from fusion.policy.swap_room import volumes_at_launch
from fusion.units import GIB
from tests.support.storage.pools import pool_file


def loaded(*hosts, **keys):
    return load(NO_FILE, replaced=pool_file(*hosts, **keys))


def test_a_pool_replaces_the_default_array():
    datacenter = loaded(6)
    (role,) = datacenter.arrays
    assert (role.name, role.datastores[0].capacity_bytes) == ("tank", 2048 * GIB)
    assert datacenter.pools["tank"].monitors == ("h1", "h2", "h3")
    assert from_json(to_json(datacenter)) == datacenter


@pytest.mark.parametrize(("thick", "allocated"), [(99, 100), (101, 101)])
def test_thick_volumes_are_part_of_the_data_in_use(thick, allocated):
    vm = {"name": "db", "vcpus": 1, "memory": "1GiB"}
    vm["volumes"] = [{"size": f"{thick}GiB", "thin": False}]
    (use,) = volumes_at_launch(loaded(top={"vms": [vm]}))
    assert use.allocated_bytes == allocated * GIB


@pytest.mark.parametrize(
    ("hosts", "good", "bad", "words"),
    [
        (3, {"copies": 3}, {"copies": 4}, "needs 4 hosts, but this one has 3"),
        (2, {"like": "vsan"}, {}, "needs 3 hosts"),
        (4, {"like": "vsan"}, {"like": "vsan", "copies": 3}, "needs 5 hosts"),
        (3, {"domain": "host"}, {"domain": "rack"}, "needs 3 racks"),
        (3, {"minimum": 3}, {"minimum": 4}, "greater than copies"),
        (3, {"used": "1024GiB"}, {"used": "1025GiB"}, "exceeds the capacity"),
        (3, {"monitors": "h1"}, {"monitors": "x*"}, "doesn't match any host"),
        (
            3,
            {"like": "vsan"},
            {"like": "vsan", "monitors": "h1"},
            "hosts that hold each volume vote",
        ),
        (3, {"used": 0}, {"used": 500}, "did you mean 500GiB"),
        (3, {"monitors": ["h1", "h*"]}, {"monitors": ["h1", "h1", "h2"]}, "more than once"),
        (3, {"monitors": "h*"}, {"monitors": 3}, "list the hosts by name"),
        (3, {"rebuild_rate": "1MiB/s"}, {"rebuild_rate": 100}, "too small for a rebuild"),
        (3, {"name": "h4"}, {"name": "h3"}, "already used by"),
        (3, {"name": "vrms"}, {"name": "vrm"}, "reserved"),
    ],
)
def test_mistakes_are_refused(hosts, good, bad, words):
    assert loaded(hosts, **good).pools
    with pytest.raises(DatacenterFileError, match=words):
        loaded(hosts, **bad)


def test_a_vsan_of_one_host_is_told_that_two_are_enough():
    with pytest.raises(DatacenterFileError, match="or 2, with a witness"):
        loaded(1, like="vsan")


def test_a_pool_that_could_start_no_vm_is_refused():
    host = {"cores": 8, "memory": "16GiB"}

    def hosts(on):
        return {"hosts": [host | {"name": f"h{n}", "start": n <= on} for n in (1, 2, 3)]}

    assert loaded(top=hosts(2)).pools
    with pytest.raises(DatacenterFileError, match="blocked at launch"):
        loaded(top=hosts(1))


def test_small_racks_limit_the_data():
    host = {"cores": 8, "memory": "16GiB"}
    top = {"hosts": [host | {"name": f"h{n}", "rack": it} for n, it in enumerate("aaabc", 1)]}
    assert loaded(top=top, domain="rack", used="1024GiB").pools
    with pytest.raises(DatacenterFileError, match="each copy in a different rack"):
        loaded(top=top, domain="rack", used="1025GiB")
