"""Reading one object takes the same work in any estate."""

from __future__ import annotations

from functools import partial
from operator import attrgetter

import pytest

from cluster import Datacenter, NotFound
from tests.support.steps import steps_of

HOST = {"cores": 8, "mhz": 2000, "memory": "64GiB"}
VM = {"count": 2, "vcpus": 1, "mhz": 500, "memory": "1GiB", "boot": "0s", "shutdown": "0s"}
#: Collections whose length needs no list.
COUNTED = [
    *("clusters", "hosts", "vms", "volumes", "tasks", "alarms", "services", "templates"),
    *("guest_clusters", "drs.rules", "net.subnets", "net.port_groups", "net.security_groups"),
    *("net.ports", "net.mirrors"),
]
COLLECTIONS = [*COUNTED, "arrays", "datastores", "clients"]


def file_with(size):
    """Return a file that has ``size`` objects, or a multiple, of each kind."""

    def each(make):
        return [make(number) for number in range(size)]

    def vms(prefix, n):
        volumes, nics = [{"size": "1GiB", "datastore": f"d{n}"}], [{"port_group": f"g{n}"}]
        return VM | {
            "name": f"{prefix}{n}-{{}}",
            "cluster": f"c{n}",
            "volumes": volumes,
            "nics": nics,
        }

    def cluster(n):
        rule = {"name": f"r{n}", "kind": "keep-apart", "strength": "should", "vms": f"v{n}-*"}
        return {"name": f"c{n}", "rules": [rule]}

    def guest_cluster(n):
        volume = {"size": "1GiB", "datastore": f"d{n}"}
        return {"name": f"pair{n}", "vms": f"w{n}-{{}}", "volume": volume}

    datastores = each(lambda n: {"name": f"d{n}", "capacity": "1TiB"})
    return {
        "datacenter": f"size-{size}",
        "clusters": each(cluster),
        "hosts": each(
            lambda n: HOST | {"name": f"h{n}-{{}}.example.org", "count": 2, "cluster": f"c{n}"}
        ),
        "storage": {"arrays": [{"name": "san", "datastores": datastores}]},
        "networks": {
            "port_groups": each(lambda n: {"name": f"g{n}", "subnet": f"n{n}"}),
            "subnets": each(
                lambda n: {"name": f"n{n}", "vlan": 10 + n, "network": f"10.0.{n}.0/24"}
            ),
        },
        "security_groups": each(lambda n: {"name": f"s{n}"}),
        "vms": each(partial(vms, "v")) + each(partial(vms, "w")),
        "guest_clusters": each(guest_cluster),
        "services": each(lambda n: {"name": f"shop{n}", "needs": [{"any": f"v{n}-*"}]}),
        "clients": each(lambda n: {"vms": f"v{n}-1", "every": "1h"}),
        "platform": "none",
    }


def filled(size):
    dc = Datacenter.simulate(file_with(size))
    for n in range(size):
        dc.volumes.create(f"free{n}", size="1GiB", datastore=f"d{n}").snapshot("first")
        dc.volumes.create(f"data{n}", size="1GiB", datastore=f"d{n}").attach(f"v{n}-1")
        dc.vms[f"v{n}-1"].snapshot("first")
        dc.templates.create(f"t{n}", dc.vms[f"v{n}-1"].snapshots["first"])
        dc.net.mirrors.add(dc.net.ports[f"v{n}-1"], to=f"192.0.2.{n + 1}")
    for n in range(size):
        dc.fault("full_datastore", f"d{n}")
    dc.wait_until(lambda: len(dc.alarms) >= size, timeout="5m")
    return dc


@pytest.fixture(scope="module")
def estates():
    with filled(2) as small, filled(8) as large:
        yield small, large


def assert_same_work(estates, prepare):
    """``prepare`` gets a datacenter and its last number, and returns the work to compare."""
    steps = []
    for dc in estates:
        work = prepare(dc, len(dc.clusters) - 1)
        work()  # fills caches
        steps.append(steps_of(work))
    assert steps[1] <= 1.05 * steps[0]


@pytest.mark.parametrize("path", COLLECTIONS)
def test_one_object_of_a_collection(estates, path):
    def prepare(dc, _):
        collection = attrgetter(path)(dc)
        last = list(collection)[-1]

        def work():
            assert collection[last.name] == last.name
            assert last in collection
            assert last.name in collection
            assert "unknown" not in collection
            assert last.to_dict()

        return work

    assert_same_work(estates, prepare)


@pytest.mark.parametrize("path", COUNTED)
def test_length(estates, path):
    for collection in map(attrgetter(path), estates):
        assert len(collection) == len(collection.to_dicts())
    assert_same_work(estates, lambda dc, _: attrgetter(path)(dc).__len__)


@pytest.mark.parametrize(
    "read",
    [
        lambda dc, n: dc.hosts[f"h{n}-1"],
        lambda dc, n: dc.vms[dc.vms[f"w{n}-2"].id],
        lambda dc, n: dc.vms[f"v{n}-1"].snapshots["first"].stored_bytes,
        lambda dc, n: dc.volumes[dc.volumes[f"data{n}"].id].allocated_bytes,
        lambda dc, n: dc.volumes[f"free{n}"].snapshots["first"].stored_bytes,
        lambda dc, n: dc.volumes.where(vm=f"w{n}-1")[-1].reservation.to_dict(),
        lambda dc, n: dc.clusters[f"c{n}"].details(),
        lambda dc, n: dc.events[-1],
    ],
    ids=["short name", "ID", "snapshot", "volume", "volume snapshot", "shared", "cluster", "event"],
)
def test_other_ways_to_one_object(estates, read):
    assert_same_work(estates, lambda dc, last: partial(read, dc, last))


def test_membership_takes_what_indexing_takes(estates):
    small, large = estates
    vm = small.vms["v0-1"]
    assert vm.id in small.vms
    assert "h0-1" in small.hosts
    assert "c0/r0" in small.drs.rules
    assert not any(each in small.vms for each in ("", "v0-*", 1, None, large.vms["v0-1"]))
    assert vm not in small.hosts
    assert vm.snapshots["first"] not in small.vms["v1-1"].snapshots


def test_lookups_follow_changes():
    with Datacenter.simulate(file_with(1)) as dc:
        before = len(dc.volumes)
        volume = dc.volumes.create("data", size="1GiB")
        volume.attach("v0-1")
        volume.detach()
        assert (dc.volumes["data"].vm, len(dc.volumes)) == (None, before + 1)
        volume.attach("v0-2")
        assert (dc.volumes["data"].vm, len(dc.volumes)) == ("v0-2", before + 1)
        dc.vms["v0-2"].stop()
        dc.vms["v0-2"].delete()
        assert (volume in dc.volumes, len(dc.volumes)) == (False, before - 1)
        assert (dc.clusters["c0"].vms, dc.net.port_groups["g0"].ports) == (3, 3)
        with pytest.raises(NotFound):
            dc.volumes["data"]
