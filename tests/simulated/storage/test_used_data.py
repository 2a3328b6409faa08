"""The ``used`` data of a datastore goes with its thin volumes."""

import pytest

from cluster import Datacenter, FusionError
from cluster.rpc.v1.volumes_pb2 import CheckMovesQuery
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.parties import VRM
from fusion.units import GIB
from tests.support.commands.exports import export
from tests.support.storage.local_disks import HOSTS, SSD, VMS, described, keys, stores


def thin(gib, datastore):
    return {"size": f"{gib}GiB", "datastore": datastore}


def used_gib(things):
    return [round(row["allocated_bytes"] / GIB, 2) for row in things.to_dicts()]


def two_hosts(capacity_gib):
    """Return hosts with two volumes of 10 GiB each, which are 80 % full."""
    local = SSD | {"capacity": f"{capacity_gib}GiB", "used": "16GiB"}
    return keys(
        hosts=[HOSTS | {"count": 2}],
        storage={"local": [local]},
        vms=[VMS | {"count": 4, "volumes": [thin(10, "ssd")]}],
        clients=[],
    )


def shared_storage(room_gib=100, *, standby=False):
    """Return three volumes with 8 GiB of data each on ``a``, and three empty datastores."""
    room = f"{room_gib}GiB"
    own = [{"name": "a", "capacity": "50GiB", "used": "24GiB"}, {"name": "b", "capacity": room}]
    arrays = [
        {"name": "san", "datastores": own, "standby": standby},
        {"name": "far", "datastores": [{"name": "c", "capacity": room}]},
    ]
    pool = {"name": "d", "hosts": "h*", "disks": room, "like": "ceph"}
    vms = [VMS | {"volumes": [thin(10, "a")]}]
    return keys(storage={"arrays": arrays, "pools": [pool]}, vms=vms, clients=[])


def can_move(dc, volume, datastore):
    async def ask(connection):
        query = CheckMovesQuery(moves=[{"volume": volume, "datastore": datastore}])
        return await VolumesStub(connection.network.channel(VRM)).CheckMoves(query)

    return dc._driver.do(ask).possible[0]


@pytest.mark.parametrize(
    ("used", "foreign", "shares"),
    [(5, 0, [0, 0, 0]), (25, 0, [5, 15, 0]), (25, 12, [2, 6, 0]), (90, 0, [10, 30, 0])],
)
def test_thin_volumes_share_the_data_by_their_sizes(tmp_path, used, foreign, shares):
    store = {"name": "a", "capacity": "100GiB", "used": f"{used}GiB"}
    volumes = [thin(10, "a"), thin(30, "a"), thin(5, "a") | {"thin": False}]
    group = VMS | {"count": 1, "volumes": volumes}
    first, late = described(
        tmp_path,
        storage={"arrays": [{"name": "san", "datastores": [store]}]},
        vms=[group, group | {"name": "late{}", "created_at": "1h"}],
        unknown={"shared_datastores": {"a": f"{foreign}GiB"}},
        clients=[],
    ).vms
    assert [volume.thin_data_bytes / GIB for volume in first.spec.volumes] == shares
    assert first.spec.volumes[2].data_bytes == 5 * GIB
    assert not any(volume.data_bytes for volume in late.spec.volumes)


@pytest.mark.parametrize(("capacity_gib", "fits"), [(39, False), (41, True)])
def test_a_roll_needs_room_for_the_data_that_has_moved(capacity_gib, fits):
    """The second turn reserves all four volumes on h1, which has none of its data by then."""
    with Datacenter.simulate(two_hosts(capacity_gib)) as dc:
        plan = dc.hosts.roll_maintenance(["h1", "h2"], with_disks=True, dry_run=True)
        assert bool(plan.refusals) is not fits
        if fits:
            dc.hosts.roll_maintenance(["h1", "h2"], with_disks=True)
            assert used_gib(dc.datastores) == [32, 0]


@pytest.mark.parametrize(("capacity_gib", "expected"), [(33, [8, 24]), (35, [0, 32])])
def test_a_migration_finds_the_data_of_the_one_before(capacity_gib, expected):
    with Datacenter.simulate(two_hosts(capacity_gib)) as dc:
        first, second = (vm for vm in dc.vms if stores(dc, vm.name) == ["ssd.h1"])
        first.migrate(with_disks=True)
        if expected[0]:
            with pytest.raises(FusionError, match="disk-space: h2"):
                second.migrate(with_disks=True)
        else:
            second.migrate(with_disks=True)
        assert used_gib(dc.datastores) == expected


@pytest.mark.parametrize("target", ["b", "c", "d"])
@pytest.mark.parametrize(("room_gib", "fits"), [(7, False), (9, True)])
def test_a_move_and_its_check_need_room_for_the_share(target, room_gib, fits):
    with Datacenter.simulate(shared_storage(room_gib)) as dc:
        volume = next(iter(dc.volumes))
        assert can_move(dc, volume.id, target) is fits
        if fits:
            volume.migrate(target)
        else:
            with pytest.raises(FusionError, match="free"):
                volume.migrate(target)
        assert dc.datastores[target].allocated_bytes == (8 * GIB if fits else 0)
        assert sum(used_gib(dc.datastores)) == 24


@pytest.mark.parametrize("standby", [False, True])
def test_shares_outlast_restarts_a_resume_and_an_export(tmp_path, standby):
    with Datacenter.simulate(shared_storage(standby=standby)) as dc:
        assert used_gib(dc.datastores) == [24, 0, 0, 0]
        first, second, _ = dc.volumes
        first.migrate("c")
        second.migrate("d")
        second.migrate("b")
        dc.vms["v3"].stop()
        dc.vms["v3"].delete()
        dc.vms["v2"].clone("copy")
        crashes = [("array_crash", array) for array in ("san", "far", "san")]
        for kind, target in [("vrm_crash", "vrm"), *crashes]:
            with dc.fault(kind, target):
                dc.run(20)
            dc.run(20)
        assert used_gib(dc.datastores) == [0, 16, 8, 0]
        export(dc, tmp_path / "now.json")
        dc.save_state(tmp_path / "saved")
    for source in ("now.json", "saved"):
        with Datacenter.simulate(tmp_path / source) as dc:
            assert used_gib(dc.datastores) == [0, 16, 8, 0]
            dc.datastores["b"].evacuate(to="c")
            assert used_gib(dc.datastores) == [0, 0, 24, 0]


def test_local_data_moves_once_although_the_vrm_restarts(tmp_path):
    with Datacenter.simulate(two_hosts(100)) as dc:
        task = dc.hosts["h1"].enter_maintenance(with_disks=True, wait=False)
        dc.run(2)
        with dc.fault("vrm_crash", "vrm"):
            dc.run(1)
        dc.run(5)
        task.wait()
        export(dc, tmp_path / "now.json")
        dc.save_state(tmp_path / "saved")
    for source in ("now.json", "saved"):
        with Datacenter.simulate(tmp_path / source) as dc:
            assert used_gib(dc.datastores) == [0, 32]
            assert used_gib(dc.volumes) == [8] * 4
