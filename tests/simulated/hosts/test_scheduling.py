"""Hosts whose vCPUs take turns, as operators and clients see them."""

from __future__ import annotations

from contextlib import nullcontext
from dataclasses import replace
from itertools import cycle
from pathlib import Path

import numpy as np
import pytest

from cluster.files.datacenter import load
from cluster.rpc.v1 import agent_pb2, common_pb2, vrm_pb2
from cluster.simulated.world.world import SimulatedWorld
from fusion.hosts.compute import processors
from fusion.settings.disk_devices import DiskDevice
from fusion.settings.scheduler import Scheduler
from tests.simulated.bugs.replacing import replaced
from tests.support.worlds.site import Site
from tests.support.worlds.trial import STORED_PLAN, run_trial, stored_datacenter

#: All 14 hyper-threads are busy, but not all the time. "late" becomes "realtime" at ``CHANGE_S``.
BUSY = """
datacenter: exchange
hosts: [{name: cna-1, cores: 8, mhz: 2000, memory: 64GiB, threads_per_core: 2, scheduler: true}]
flavours: {one: {vcpus: 1, mhz: 2000, memory: 1GiB}}
vms:
  - {name: "batch-{:02d}", count: 17, flavour: one, workload: {kind: constant, percent: 50}}
  - {name: prompt, flavour: one, cpu: {scheduling: realtime}}
  - {name: late, flavour: one}
clients:
  - {name: one, vms: prompt, every: 100ms, durability: ram}
  - {name: two, vms: late, every: 100ms, durability: ram}
"""
CHANGE_S = 30.0


def test_clients_of_realtime_vms_wait_for_less_than_a_millisecond(tmp_path: Path) -> None:
    file = tmp_path / "exchange.yaml"
    file.write_text(BUSY)
    with SimulatedWorld(load(file), seed=1) as world:
        there = Site(world)
        world.launch()
        there.wait(CHANGE_S)
        mask = {"paths": ["cpu.realtime"]}
        spec = common_pb2.VmSpec(cpu=common_pb2.CpuQos(realtime=True))
        there.order(
            lambda: there.vrm.ReconfigureVm(
                vrm_pb2.ReconfigureVmOrder(request_id="now", vm="late", spec=spec, mask=mask)
            )
        )
        changed_s = world.loop.now_s
        there.wait(10.0)
        assert world.gateway is not None
        assert world.gateway.facts is not None
        prompt, late = world.gateway.facts.attempts()
        assert there.finish() == []
    took_s, late_s = (each["ended_s"] - each["sent_s"] for each in (prompt, late))
    least_s, before = took_s.min(), late["sent_s"] < changed_s - 1.0
    assert took_s[10:].max() - least_s < 0.001  # the first ones also connect
    assert np.median(late_s[before]) - least_s > 0.002
    assert late_s[~before][20:].max() - least_s < 0.001


#: Twelve vCPUs that compute all the time on eight cores; two of them are reserved.
COMPUTING = """
datacenter: lab
hosts: [{name: cna-1, cores: 8, mhz: 2000, memory: 64GiB, threads_per_core: 2, dom0: none}]
flavours: {one: {vcpus: 1, mhz: 2000, memory: 1GiB}}
vms:
  - {name: "job-{:02d}", count: 10, flavour: one, workload: {kind: constant, percent: 100}}
  - name: "due-{}"
    count: 2
    flavour: one
    workload: {kind: constant, percent: 100}
    cpu: {reservation: 2GHz}
"""


async def host_cpu(there: Site) -> agent_pb2.HostProcessors:
    return await there.vrm.GetHostProcessors(agent_pb2.GetHostProcessorsRequest(host="cna-1"))


@pytest.mark.planted
@pytest.mark.parametrize("bug", [False, True])
def test_hosts_do_no_more_than_their_cores(bug: bool, tmp_path: Path) -> None:
    file = tmp_path / "lab.yaml"
    file.write_text(COMPUTING)
    full_speed = replaced(processors, "core_paces", lambda _: lambda cores, *_: np.ones_like(cores))
    with full_speed if bug else nullcontext(), SimulatedWorld(load(file), seed=1) as world:
        there = Site(world)
        world.launch()
        there.wait(15.0)
        vms = there.vms()
        shown = world.run(host_cpu(there))
        there.finish()
    if bug:
        assert "grants 20.8 GHz and has 18.4 GHz" in str(there.found[0])
        return
    assert there.found == []
    assert {vm.name: round(vm.core_speed, 3) for vm in shown.vms}["job-01"] == 0.767
    assert vms["due-1"].cpu_used_mhz == pytest.approx(2000)
    assert vms["job-01"].cpu_used_mhz == pytest.approx((18_400 - 2 * 2000) / 10)


@pytest.mark.seeds(1)
def test_all_settings_hold_under_faults(seed: int) -> None:
    plain = stored_datacenter()
    hosts = [
        replace(host, threads_per_core=2, scheduler=Scheduler(), nested_paging_cost=0.15)
        for host in plain.hosts
    ]
    vms = [
        replace(
            vm, spec=replace(vm.spec, cpu=replace(vm.spec.cpu, realtime=True), disk_device=each)
        )
        for vm, each in zip(plain.vms, cycle(DiskDevice), strict=False)
    ]
    changed = replace(plain, hosts=tuple(hosts), vms=tuple(vms))
    assert run_trial(seed, changed, plan=STORED_PLAN, busy_until_s=60.0).found == ""
