"""Limits hold on every volume, wherever its VM goes, and entries of clients go before the load."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import grpc
import pytest

from cluster import Datacenter
from cluster.roles.vrm.volumes.corrections import CORRECTED
from cluster.rpc.v1 import common_pb2
from cluster.rpc.v1 import volumes_pb2 as pb
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from fusion import spec
from fusion.settings.disk_loads import DiskLoad, DiskRate, VolumeQos
from fusion.spec import GIB, ClientSpec, Durability
from tests.support.availability.ha_world import RENEWAL_S, SAN_1, SAN_2, disk_vm, stored
from tests.support.worlds.simulations import send, settle, simulate, violations, world_of

FIRST, SECOND = "vol-00000001", "vol-00000001-1"

#: 800 reads and 800 writes a second.
BUSY = DiskLoad(DiskRate.of(1600.0, 0.5))


def two_volumes(*clients: ClientSpec, **second: Any) -> spec.Datacenter:
    """Return db with a busy volume on each of two arrays, and another VM."""
    db = disk_vm("db", SAN_1, SAN_2, gib=1)
    volumes = db.volumes[0], replace(db.volumes[1], disk=BUSY, **second)
    vms = [replace(db, disk=BUSY, volumes=volumes), disk_vm("other", gib=1)]
    return replace(stored(vms, arrays=(SAN_1, SAN_2)), clients=clients)


def answers_s(dc: Datacenter, lasting_s: float = 10.0) -> float:
    """Return the acknowledged entries per second."""
    before = dc.clients["c"].answered
    dc.run(lasting_s)
    return (dc.clients["c"].answered - before) / lasting_s


def served(dc: Datacenter, volume: str) -> float:
    """Return the operations per second of a volume, after two renewals."""
    dc.run(2 * RENEWAL_S + 1.0)
    return dc.volumes[volume].load.served_iops


def corrections(dc: Datacenter) -> list[str]:
    return [event.message for event in dc.events.matching(CORRECTED)]


def test_a_limit_on_a_second_volume_holds_wherever_its_vm_goes() -> None:
    with simulate(two_volumes()) as dc:
        assert served(dc, SECOND) == 1600.0
        dc.volumes[SECOND].limit(read_iops=500, write_iops=500)
        assert (served(dc, FIRST), served(dc, SECOND)) == (1600.0, 1000.0)
        assert dc.vms["db"].disk_served_iops == 2600.0

        dc.vms["db"].migrate()
        assert served(dc, SECOND) == 1000.0
        lost = dc.vms["db"].host
        dc.hosts[lost].crash()
        dc.wait_until(lambda: dc.vms["db"].host not in (lost, None))
        settle(dc)
        assert served(dc, SECOND) == 1000.0
        dc.vms["db"].hibernate()
        assert served(dc, SECOND) == 0.0
        dc.vms["db"].wake()
        assert served(dc, SECOND) == 1000.0
        dc.volumes[SECOND].detach()
        assert served(dc, SECOND) == 0.0
        dc.volumes[SECOND].attach("other")
        assert served(dc, SECOND) == 1000.0
        dc.volumes[SECOND].limit()
        assert served(dc, SECOND) == 1600.0
        assert corrections(dc) == [] and violations(dc) == []


def test_an_array_shares_out_by_volume_and_weight() -> None:
    array = replace(SAN_1, iops=1000.0, service_s=0.01)
    db = disk_vm("db", array, array)
    volumes = db.volumes[0], replace(db.volumes[1], disk=BUSY, qos=VolumeQos(weight=2.0))
    with simulate(stored([replace(db, disk=BUSY, volumes=volumes)], arrays=(array,))) as dc:
        dc.volumes[SECOND].limit(total_iops=1500)  # keeps the weight
        first, second = served(dc, FIRST), served(dc, SECOND)
        assert second == pytest.approx(2 * first) and 900 < first + second <= 1000


def test_each_vm_has_the_whole_limit_of_a_shared_volume() -> None:
    with simulate(two_volumes()) as dc:
        shared = dc.volumes.create("s", GIB, shared=True)
        shared.attach("db")
        shared.set_load(iops=1600)
        shared.limit(total_iops=300)
        shared.attach("other")
        assert served(dc, "s") == 2 * 300.0
        shared.limit(total_rate=100 * 4096)
        assert served(dc, "s") == 2 * 100.0
        audit = dc.volumes.audit()
        assert (audit.volumes, list(audit.differences), list(audit.changing)) == (4, [], [])


@pytest.mark.parametrize("durability", list(Durability))
def test_entries_count_towards_a_limit_and_go_before_the_load(durability: Durability) -> None:
    client = ClientSpec("c", "db", every_s=0.05, durability=durability, volume="1")
    with simulate(two_volumes(client, qos=VolumeQos(write_iops=50.0))) as dc:
        assert answers_s(dc) == pytest.approx(20.0, abs=0.2)
        if durability is Durability.DISK:  # others are written every few seconds
            assert served(dc, SECOND) == pytest.approx(2 * (50.0 - 20.0), abs=1.5)
        dc.volumes[SECOND].limit(write_iops=8)
        dc.run(10.0)
        assert answers_s(dc) == pytest.approx(8.0, abs=0.3)
        assert served(dc, SECOND) < 1.0
        dc.volumes[SECOND].detach()
        assert violations(dc) == []


def test_a_vm_that_is_frozen_for_want_of_space_accepts_limits() -> None:
    with simulate(two_volumes(ClientSpec("c", "db", every_s=0.5))) as dc:
        world_of(dc).arrays["san-1"].fill("ds-1", 100.0)
        dc.wait_until(lambda: dc.vms["db"].state == "paused")
        dc.volumes[SECOND].limit(total_iops=100)
        assert dc.vms["db"].state == "paused"
        world_of(dc).arrays["san-1"].fill("ds-1", 0.0)
        settle(dc)
        assert served(dc, SECOND) == 100.0


@pytest.mark.parametrize("wrong", [-1.0, float("nan")])
def test_impossible_limits_and_loads_are_refused(wrong: float) -> None:
    with simulate(two_volumes()) as dc:
        limit = pb.LimitVolumeOrder(volume=SECOND, qos=common_pb2.VolumeQos(total_iops=wrong))
        with pytest.raises(grpc.aio.AioRpcError, match="is not a valid limit"):
            send(dc, VolumesStub, "LimitVolume", limit)
        load = common_pb2.DiskLoad(works=common_pb2.DiskRate(iops=wrong))
        with pytest.raises(grpc.aio.AioRpcError, match="is not a valid load"):
            send(dc, VolumesStub, "LoadVolume", pb.LoadVolumeOrder(volume=SECOND, disk=load))
