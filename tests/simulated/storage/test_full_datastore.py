"""A datastore that becomes full under a running VM, and then has space again."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import replace

import pytest

from cluster.files.datacenter import load
from cluster.files.datacenter_json import from_json, to_json
from cluster.rpc.v1 import registry_pb2, vrm_pb2, vrm_pb2_grpc
from cluster.runtime.parties import VRM
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.chaos.report.answer import answer_of
from fusion.spec import (
    ArraySpec,
    ClientSpec,
    ClusterSpec,
    Datacenter,
    DatastoreSpec,
    PlannedVm,
    VolumeSpec,
)
from tests.support.availability import cold_starts
from tests.support.worlds.vrm_world import host, vm

MIB = 1 << 20


def datacenter() -> Datacenter:
    """Return a datastore of 64 MiB: 40 for a stopped VM, and a client that writes 1 MiB/s."""
    writer = replace(vm("web-01"), volumes=(VolumeSpec("ds-1", "san-1", 1024 * MIB),))
    ballast = replace(vm("old"), volumes=(VolumeSpec("ds-1", "san-1", 40 * MIB, thin=False),))
    return Datacenter(
        name="small",
        clusters=(ClusterSpec("production"),),
        hosts=(host("cna-01"), host("cna-02")),
        vms=(PlannedVm(writer, "web-01", start=True), PlannedVm(ballast, "old", start=False)),
        arrays=(ArraySpec("san-1", (DatastoreSpec("ds-1", 64 * MIB),)),),
        clients=(ClientSpec("client", "web-01", size_bytes=MIB),),
    )


def until(world: SimulatedWorld, holds: Callable[[], bool], by_s: float) -> None:
    while not holds():
        assert world.loop.now_s < by_s, "it did not come"
        world.run_until(world.loop.now_s + 0.5)


def test_its_writers_pause_until_there_is_room_and_nothing_is_lost() -> None:
    with SimulatedWorld(datacenter(), seed=1) as world:
        stub = vrm_pb2_grpc.VrmStub(world.network("operator").channel(VRM))

        def writer() -> vrm_pb2.Vm:
            async def ask() -> vrm_pb2.Vm:
                return (await stub.ListVms(vrm_pb2.ListVmsQuery(vms=["web-01"]))).vms[0]

            return world.run(ask())

        def answered() -> int:
            assert world.gateway is not None
            assert world.gateway.facts is not None
            return world.gateway.facts.position

        world.launch()
        world.run_until(20.0)
        until(world, lambda: writer().held == registry_pb2.HOLD_CAUSE_SPACE, by_s=60.0)
        assert world.vrm is not None
        assert world.vrm.facts is not None
        (told,) = [e for e in world.vrm.facts.events(["i-00000001"], 50) if e.kind == "vm.held"]
        assert "datastore ds-1 on storage san-1 is full" in told.message

        async def make_room() -> None:
            await stub.DeleteVm(vrm_pb2.VmOrder(request_id="1", vm="old"))

        world.run(make_room())
        until(world, lambda: not writer().held, by_s=world.loop.now_s + 20.0)
        resumed_at = answered()
        until(world, lambda: answered() > resumed_at + 5, by_s=world.loop.now_s + 20.0)
        assert world.gateway is not None
        assert world.gateway.facts is not None
        facts = world.gateway.facts
        entries = {entry.number for entry in facts.acknowledged_durable(0)}
        assert entries == set(range(1, max(entries) + 1))
        array = world.arrays["san-1"].facts
        assert array is not None
        assert len(array.offsets(1, 0)) >= len(entries)


THIN, THICK = {"size": "10GiB"}, {"size": "10GiB", "thin": False}
ARRAY = {"arrays": [{"datastores": [{"name": "ds", "capacity": "100GiB"}]}]}
POOL = {"pools": [{"name": "ds", "like": "vsan", "hosts": "h*", "disks": "100GiB"}]}
FULL = {"kind": "full_datastore", "at": 10, "lasts": 40, "targets": "ds"}


def downtimes(folder, storage, faults, **keys):
    volumes = {"thin": THIN, "thick": THICK, "snapped": THICK}
    vms = [cold_starts.vm(name, 2, volumes=[volume]) for name, volume in volumes.items()]
    file = cold_starts.estate("none", *vms, storage=storage, services=[], **keys)
    orders = [{"at": 1, "do": "vm snapshot create snapped before"}]
    run = cold_starts.simulate(folder, file, faults, 60, orders=orders, expectations=[]).run
    assert not run.violations
    assert not any(order.problem for order in run.orders)
    return {each.vm: each.total_s(run.lasted_s) for each in run.downtimes if each.outages}


@pytest.mark.parametrize("storage", [ARRAY, POOL])
@pytest.mark.parametrize("clients", [[], [{"vms": "all", "every": "1s"}]])
def test_growing_volumes_freeze_their_vms_with_or_without_clients(tmp_path, storage, clients):
    found = downtimes(tmp_path, storage, [FULL], clients=clients)
    assert found == pytest.approx({"thin": 40, "snapped": 40}, abs=4)


def test_a_datastore_that_keeps_some_space_freezes_nobody(tmp_path):
    assert downtimes(tmp_path, ARRAY, [FULL | {"percent": 99}]) == {}


@pytest.mark.parametrize(("faults", "frozen"), [([], set()), ([FULL], {"thin", "snapped"})])
def test_a_datastore_that_starts_full_waits_for_a_fault(tmp_path, faults, frozen):
    store = {"name": "ds", "capacity": "100GiB", "used": "100GiB"}
    found = downtimes(tmp_path, {"arrays": [{"datastores": [store]}]}, faults)
    assert found == pytest.approx(dict.fromkeys(frozen, 40), abs=4)


def test_an_older_record_of_a_full_datastore_is_marked_like_a_new_one(tmp_path):
    store = {"name": "ds", "capacity": "100GiB", "used": "100GiB"}
    vms = cold_starts.vm("thin", volumes=[THIN]), cold_starts.vm("thick", volumes=[THICK])
    file = cold_starts.estate(
        "none", *vms, storage={"arrays": [{"datastores": [store]}]}, services=[]
    )
    (tmp_path / "dc.yaml").write_text(json.dumps(file))
    loaded = load(str(tmp_path / "dc.yaml"))
    older = to_json(loaded)
    assert older["arrays"][0]["datastores"][0].pop("is_full_at_launch")
    assert from_json(older).arrays == loaded.arrays


def test_the_cause_is_that_of_the_vm_which_the_verdict_names(tmp_path):
    vms = [cold_starts.vm(name, 2) for name in ("web", "db", "idle")]
    file = cold_starts.estate("none", *vms, storage=ARRAY, services=[])
    evidence = cold_starts.simulate(tmp_path, file, [FULL], 60, expectations=["downtime_s <= 1s"])
    answer = answer_of(evidence)
    assert f"for VM {answer.account.name} " in answer.headline
