"""Limits hold on every volume, wherever its VM goes, and entries of clients go before the load."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

import grpc
import pytest

from cluster.rpc.convert import disk_to_message
from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.rpc.v1 import volumes_pb2 as pb
from fusion.spec import GIB, ClientSpec, Datacenter, Durability
from fusion.storage.load_spec import VolumeQos
from tests.support.ha_world import PAUSED, SAN_1, SAN_2, disk_vm, stored
from tests.support.limited_volumes import BUSY, Operator
from tests.support.site import Site, site

FIRST, SECOND = "vol-00000001", "vol-00000001-1"


def two_volumes(*clients: ClientSpec, **second: Any) -> Datacenter:
    """Return db with a busy volume on each of two arrays, and another VM."""
    db = disk_vm("db", SAN_1, SAN_2, gib=1)
    volumes = db.volumes[0], replace(db.volumes[1], disk=BUSY, **second)
    vms = [replace(db, disk=BUSY, volumes=volumes), disk_vm("other", gib=1)]
    return replace(stored(vms, arrays=(SAN_1, SAN_2)), clients=clients)


def answers_s(there: Site, lasting_s: float = 10.0) -> float:
    """Return the acknowledged entries per second."""
    assert there.world.gateway is not None and there.world.gateway.facts is not None
    facts = there.world.gateway.facts
    since = facts.position
    there.wait(lasting_s)
    return len(list(facts.acknowledged(since))) / lasting_s


def test_a_limit_on_a_second_volume_holds_wherever_its_vm_goes() -> None:
    with site(two_volumes()) as there:
        operator, vrm = Operator(there), there.vrm
        assert operator.served(SECOND) == 1600.0
        operator.limit(SECOND, read_iops=500, write_iops=500)
        assert (operator.served(FIRST), operator.served(SECOND)) == (1600.0, 1000.0)
        assert there.vms()["db"].disk_served_iops == 2600.0

        operator.order(vrm.MigrateVm, vrm_pb2.MigrateVmOrder(vm="db"))
        assert operator.served(SECOND) == 1000.0
        lost = there.vms()["db"].host
        there.world.kill_host(lost)
        there.until(lambda: there.vms()["db"].host not in (lost, "") and there.all_run(), "HA")
        assert operator.served(SECOND) == 1000.0
        operator.order(vrm.HibernateVm, vrm_pb2.VmOrder(vm="db"))
        assert operator.served(SECOND) == 0.0
        operator.order(vrm.WakeVm, vrm_pb2.VmOrder(vm="db"))
        assert operator.served(SECOND) == 1000.0
        operator.order(operator.volumes.DetachVolume, pb.DetachVolumeOrder(volume=SECOND))
        assert operator.served(SECOND) == 0.0
        attach = pb.AttachVolumeOrder(volume=SECOND, vm="other")
        operator.order(operator.volumes.AttachVolume, attach)
        assert operator.served(SECOND) == 1000.0
        operator.limit(SECOND)
        assert operator.served(SECOND) == 1600.0
        assert operator.corrections() == [] and there.finish() == []


def test_an_array_shares_out_by_volume_and_weight() -> None:
    array = replace(SAN_1, iops=1000.0, service_s=0.01)
    db = disk_vm("db", array, array)
    volumes = db.volumes[0], replace(db.volumes[1], disk=BUSY, qos=VolumeQos(weight=2.0))
    with site(stored([replace(db, disk=BUSY, volumes=volumes)], arrays=(array,))) as there:
        operator = Operator(there)
        operator.limit(SECOND, total_iops=1500)  # keeps the weight
        first, second = operator.served(FIRST), operator.served(SECOND)
        assert second == pytest.approx(2 * first) and 900 < first + second <= 1000


def test_each_vm_has_the_whole_limit_of_a_shared_volume() -> None:
    with site(two_volumes()) as there:
        operator = Operator(there)
        stub = operator.volumes
        create = pb.CreateVolumeOrder(name="s", size_bytes=GIB, shared=True)
        operator.order(stub.CreateVolume, create)
        operator.order(stub.AttachVolume, pb.AttachVolumeOrder(volume="s", vm="db"))
        operator.order(stub.LoadVolume, pb.LoadVolumeOrder(volume="s", disk=disk_to_message(BUSY)))
        operator.limit("s", total_iops=300)
        operator.order(stub.AttachVolume, pb.AttachVolumeOrder(volume="s", vm="other"))
        assert operator.served("s") == 2 * 300.0
        operator.limit("s", total_bytes_s=100 * 4096)
        assert operator.served("s") == 2 * 100.0
        audit = operator.audit()
        assert (audit.volumes, list(audit.differences), list(audit.changing)) == (4, [], [])


@pytest.mark.parametrize("durability", list(Durability))
def test_entries_count_towards_a_limit_and_go_before_the_load(durability: Durability) -> None:
    client = ClientSpec("c", "db", every_s=0.05, durability=durability, volume="1")
    with site(two_volumes(client, qos=VolumeQos(write_iops=50.0))) as there:
        operator = Operator(there)
        assert answers_s(there) == pytest.approx(20.0, abs=0.2)
        if durability is Durability.DISK:  # others are written every few seconds
            assert operator.served(SECOND) == pytest.approx(2 * (50.0 - 20.0), abs=1.5)
        operator.limit(SECOND, write_iops=8)
        there.wait(10.0)
        assert answers_s(there) == pytest.approx(8.0, abs=0.3)
        assert operator.served(SECOND) < 1.0
        operator.order(operator.volumes.DetachVolume, pb.DetachVolumeOrder(volume=SECOND))
        assert there.finish() == []


def test_a_vm_that_is_frozen_for_want_of_space_accepts_limits() -> None:
    with site(two_volumes(ClientSpec("c", "db", every_s=0.5))) as there:
        operator = Operator(there)
        there.world.arrays["san-1"].fill("ds-1", 100.0)
        there.until(lambda: there.vms()["db"].state == PAUSED, "the freeze")
        operator.limit(SECOND, total_iops=100)
        assert there.vms()["db"].state == PAUSED
        there.world.arrays["san-1"].fill("ds-1", 0.0)
        there.settle()
        assert operator.served(SECOND) == 100.0


@pytest.mark.parametrize("wrong", [-1.0, float("nan")])
def test_impossible_limits_and_loads_are_refused(wrong: float) -> None:
    with site(two_volumes()) as there:
        operator = Operator(there)
        with pytest.raises(grpc.aio.AioRpcError, match="is not a limit"):
            operator.limit(SECOND, total_iops=wrong)
        load = common_pb2.DiskLoad(works=common_pb2.DiskRate(iops=wrong))
        with pytest.raises(grpc.aio.AioRpcError, match="are no load"):
            operator.order(
                operator.volumes.LoadVolume, pb.LoadVolumeOrder(volume=SECOND, disk=load)
            )
