"""Disk loads while parties fail: boots are finished, and alarms and loads end."""

from __future__ import annotations

from dataclasses import replace

import pytest
from google.protobuf.field_mask_pb2 import FieldMask

from cluster.rpc.convert import disk_to_message
from cluster.rpc.v1 import common_pb2, volumes_pb2, vrm_pb2
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.runtime.parties import VRM
from cluster.simulated.world.world import SimulatedWorld
from fusion.settings.disk_loads import DISK_PROFILES, DiskLoad, DiskRate
from fusion.spec import Datacenter
from tests.support.availability.ha_world import SAN_1, disk_vm, stored
from tests.support.worlds.site import RUNNING, Site

VMS, HOSTS = 12, 3
LOAD = DiskLoad(works=DiskRate(10.0), boots=DiskRate(100.0, read_share=0.65))


def booting() -> Datacenter:
    """Return VMs that together want three times the 400 operations a second of their array."""
    array = replace(SAN_1, iops=400.0, service_s=0.01)
    vms = [replace(disk_vm(f"v-{k}", boot_s=20.0), disk=LOAD) for k in range(VMS)]
    datacenter = stored(vms, hosts=HOSTS, arrays=(array,))
    return replace(datacenter, vms=tuple(replace(vm, created_s=2.0) for vm in datacenter.vms))


def alarms(there: Site) -> list[int]:
    """Return the severities of events about the load of arrays."""
    return [event.severity for event in there.events() if event.kind == "array.load"]


@pytest.mark.parametrize("victim", ["nobody", "vrm", "array", "host"])
def test_a_boot_storm_ends_whoever_fails(victim: str) -> None:
    with SimulatedWorld(booting(), seed=3) as world:
        there = Site(world)
        world.launch()
        there.wait(25.0)
        assert not any(vm.state == RUNNING for vm in there.vms().values())
        assert alarms(there) == [vrm_pb2.SEVERITY_WARNING]
        if victim == "vrm":
            world.kill_vrm()
            there.wait(2.0)
            world.run(world.start_vrm())
        elif victim == "array":
            world.kill_array("san-1")
            there.wait(2.0)
            world.run(world.start_array("san-1"))
        elif victim == "host":
            world.kill_host("cna-01")
        there.settle()
        there.wait(10.0)
        array = world.arrays["san-1"].facts
        assert array is not None
        assert sorted(array.disk_loads().vm_number.tolist()) == list(range(1, VMS + 1))
        assert array.disk_loads().reads.sum() == pytest.approx(VMS * 5.0)
        assert alarms(there) == [vrm_pb2.SEVERITY_WARNING, vrm_pb2.SEVERITY_INFO]
        assert there.finish() == []


def test_a_stopped_vm_can_get_another_load_and_a_running_one_limits() -> None:
    with SimulatedWorld(booting(), seed=3) as world:
        there = Site(world)
        world.launch()
        there.until(there.all_run, "the boots")
        values = common_pb2.VmSpec(disk=disk_to_message(DISK_PROFILES["desktop"].load))
        change = vrm_pb2.ReconfigureVmOrder(
            request_id="change", vm="v-0", spec=values, mask=FieldMask(paths=["disk"])
        )
        stop = vrm_pb2.VmOrder(request_id="stop", vm="v-0", mode=common_pb2.STOP_MODE_FORCE)
        start = vrm_pb2.VmOrder(request_id="start", vm="v-0")
        there.order(lambda: there.vrm.StopVm(stop))
        there.order(lambda: there.vrm.ReconfigureVm(change))
        there.order(lambda: there.vrm.StartVm(start))
        there.until(lambda: there.vms()["v-0"].disk_wanted_iops == 150.0, "its boot")
        there.until(there.all_run, "the end of that")
        limit = volumes_pb2.LimitVolumeOrder(request_id="limit", volume="vol-00000002")
        limit.qos.read_iops = 2.5
        volumes = VolumesStub(world.network("operator").channel(VRM))
        there.order(lambda: volumes.LimitVolume(limit))
        there.until(lambda: there.vms()["v-1"].disk_wanted_iops == 5.0, "half of its load")
        assert there.found == []


def test_totals_of_reads_and_writes_begin_anew_on_each_host() -> None:
    load = DiskLoad(works=DiskRate.of(100.0, read_share=0.25))
    vms = [replace(disk_vm("web", boot_s=1.0), disk=load)]
    with SimulatedWorld(stored(vms, hosts=2), seed=1) as world:
        there = Site(world)
        world.launch()
        there.settle()

        there.wait(20.0)
        agent = world.supply.agents[there.vms()["web"].host]
        before = agent.disk_totals()
        there.wait(7.3)
        after = agent.disk_totals()
        assert (after.reads - before.reads).tolist() == pytest.approx([0.25 * 730.0])
        assert (after.written_bytes - before.written_bytes).tolist() == pytest.approx(
            [0.75 * 730.0 * 4096]
        )
        there.order(lambda: there.vrm.MigrateVm(vrm_pb2.MigrateVmOrder(vm="web")))
        agent = world.supply.agents[there.vms()["web"].host]
        assert agent.disk_totals().writes.sum() < before.writes.sum()
        there.wait(10.0)
        assert agent.disk_totals().writes.sum() > 0
        there.order(lambda: there.vrm.StopVm(vrm_pb2.VmOrder(vm="web")))
        assert not any(len(each.disk_totals().vm_number) for each in world.supply.agents.values())
