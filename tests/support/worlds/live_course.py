"""Courses of live datacenters, played in a simulated world with a VRM that logs its requests."""

from __future__ import annotations

import sqlite3
from collections.abc import Mapping, Sequence
from contextlib import closing
from dataclasses import dataclass, replace
from pathlib import Path

import numpy as np

from cluster.live.run.ending import save_end
from cluster.live.run.healed_faults import HealedFaults
from cluster.live.run.saved_datacenter import save_datacenter
from cluster.roles.vrm.tasks.store import NAME
from cluster.rpc.v1 import common_pb2, vrm_pb2
from cluster.runtime.parties import VRM
from cluster.simulated.network.wires import Quality
from cluster.simulated.runs.changes import AddedFault, RunChange, SentRequest, in_order
from cluster.simulated.runs.disturbances import Disturbances
from cluster.simulated.runs.run import RunRequest, run
from cluster.simulated.world.world import SimulatedWorld
from cluster.tools.live_replay.comparison import FinalPlaces, LiveComparison, compare
from cluster.tools.live_replay.record import LiveRecord, read_vrm, repetition
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.schedule import Fault
from fusion.spec import GIB, Datacenter
from tests.support.worlds.logged_requests import requests_in

#: Calls over TCP on one machine take some milliseconds.
LIVE = Quality(latency_s=0.004, jitter_s=0.004)

#: Time until the VRM serves, so that heartbeats have other instants than in a repetition.
STARTED_S = 17.3


def asked(at_s: float, method: str, message: object) -> SentRequest:
    return SentRequest(at_s, f"/fusion.v1.{method}", message)  # type: ignore[arg-type]


@dataclass(frozen=True, slots=True)
class PlayedCourse:
    """Remains of a live datacenter: the stores of its VRM, and the faults."""

    datacenter: Datacenter
    stores: Mapping[str, bytes]
    faults: Sequence[Fault]
    until_s: float

    @property
    def record(self) -> LiveRecord:
        log = requests_in(self.stores)
        with closing(sqlite3.connect(":memory:")) as store:
            store.deserialize(self.stores[NAME])
            return repetition(self.datacenter, read_vrm(store, log), self.faults, self.until_s)

    def save(self, folder: Path) -> None:
        """Write the files that a datacenter leaves after ``fusion down``."""
        folder.mkdir(parents=True)
        save_datacenter(self.datacenter, folder)
        save_end(folder, self.until_s)
        for name, image in self.stores.items():
            (folder / f"{name}.sqlite").write_bytes(image)
        for number, fault in enumerate(self.faults, start=1):
            HealedFaults(folder).keep(f"fault-{number}", fault, fault.ends_s, fault.targets)


def played(
    datacenter: Datacenter,
    course: Sequence[RunChange],
    until_s: float,
    *,
    faults_kept: bool = True,
) -> PlayedCourse:
    """Play ``course`` with messages that take as long as live ones. Without ``faults_kept``, nobody
    records the faults.
    """
    with SimulatedWorld(datacenter, 99, LIVE, log_requests=True) as world:
        world.run_until(STARTED_S)
        world.launch()
        disturbances = Disturbances(world, RunRequest(datacenter, until_s))
        for change in in_order(course):
            world.run_until(change.at_s)
            disturbances.apply(change)
        world.run_until(until_s)
        faults = [
            replace(span.fault, at_s=span.began_s, lasts_s=(span.ended_s or until_s) - span.began_s)
            for span in world.faults
            if faults_kept
        ]
        node = world.vrm_process.name if world.vrm_process is not None else VRM
        world.kill_vrm()  # only then its stores can be read
        return PlayedCourse(datacenter, dict(world.disk(node).images), faults, until_s)


def repeated(record: LiveRecord) -> LiveComparison:
    """Repeat ``record``, and return how the hosts of its VMs differ."""
    final = FinalPlaces(record.request.for_s)
    outcome = run(record.request, observers=[final])
    assert outcome.sound, (outcome.violations, outcome.failure)
    return compare(record, outcome, final.places)


def random_course(datacenter: Datacenter, seed: int, until_s: float) -> list[RunChange]:
    """Return ten requests and three crashes at random instants, far from each other."""
    rng = np.random.default_rng(seed)
    kinds = rng.permutation(["request"] * 10 + ["crash"] * 3)
    gap_s = (until_s - 150.0) / len(kinds)
    vms, hosts = [each.spec.name for each in datacenter.vms], [h.name for h in datacenter.hosts]
    stopped: list[str] = []
    course: list[RunChange] = []
    for number, kind in enumerate(kinds):
        at_s = 30.0 + gap_s * (number + float(rng.uniform(0.0, 0.2)))
        host = str(rng.choice(hosts))
        if kind == "crash":
            lasts_s = float(rng.uniform(20.0, 100.0))
            course.append(AddedFault(Fault(FaultKind.HOST_CRASH, at_s, lasts_s, (host,))))
            continue
        vm = vms.pop(int(rng.integers(len(vms))))
        match int(rng.integers(6)):
            case 0 | 1 if stopped:
                course.append(asked(at_s, "Vrm/StartVm", vrm_pb2.VmOrder(vm=stopped.pop())))
            case 0 | 1 | 2:
                course.append(asked(at_s, "Vrm/StopVm", vrm_pb2.VmOrder(vm=vm)))
                stopped.append(vm)
                continue
            case 3 if stopped:
                course.append(asked(at_s, "Vrm/DeleteVm", vrm_pb2.VmOrder(vm=stopped.pop())))
            case 4:
                request = _new_vm(f"new-{number}", datacenter.clusters[0].name)
                course.append(asked(at_s, "Vrm/CreateVm", request))
            case choice:
                order = vrm_pb2.MigrateVmOrder(vm=vm, host=host if choice == 3 else "")
                course.append(asked(at_s, "Vrm/MigrateVm", order))
        vms.append(vm)
    return course


def _new_vm(name: str, cluster: str) -> vrm_pb2.CreateVmRequest:
    load = common_pb2.Workload(constant=common_pb2.Workload.Constant(percent=50.0))
    spec = common_pb2.VmSpec(
        name=name, cluster=cluster, vcpus=1, vcpu_mhz=1000.0, memory_bytes=GIB, workload=load
    )
    return vrm_pb2.CreateVmRequest(spec=spec, start=True)
