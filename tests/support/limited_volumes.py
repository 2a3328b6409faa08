"""Volumes with loads and limits, and VMs with swap files: an operator, and random trials."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from itertools import count
from typing import Any

from cluster.roles.vrm.volumes.audit import VolumeAudit
from cluster.roles.vrm.volumes.corrections import CORRECTED, VolumeCorrections
from cluster.rpc.v1 import common_pb2, volume_audit_pb2, volumes_pb2, vrm_pb2
from cluster.rpc.v1.volume_audit_pb2_grpc import VolumeAuditStub
from cluster.rpc.v1.volumes_pb2_grpc import VolumesStub
from cluster.simulated.operators.disk_load_orders import LIMITING
from fusion.chaos.faults.distributions import Exponential
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.plan import Recurrence
from fusion.spec import GIB, Datacenter, DatastoreSpec
from fusion.storage.load_spec import DiskLoad, DiskRate, VolumeQos
from tests.simulated.bugs.replacing import replaced
from tests.support.site import Site
from tests.support.trial import STORED_PLAN, Trial, run_trial, stored_datacenter

#: 800 reads and 800 writes a second.
BUSY = DiskLoad(DiskRate.of(1600.0, 0.5))

#: Actions that change volumes and swap files, and those that take them elsewhere.
KINDS = {
    **LIMITING,
    **{"start": 30, "stop": 4, "force-stop": 6, "create": 2, "delete": 2, "migrate": 10},
    **{"hibernate": 5, "wake": 10, "set-memory": 10, "set-reservation": 6},
    **{"attach": 6, "detach": 5, "create-volume": 3, "resize-volume": 4, "move-volume": 5},
}


class Operator:
    """Requests about volumes in a ``site``, each with a new identity."""

    def __init__(self, site: Site) -> None:
        self.site = site
        self.volumes = VolumesStub(site.channel)
        self._numbers = count()

    def begin(self, method: Any, order: Any) -> vrm_pb2.Task:
        order.request_id = f"order-{next(self._numbers)}"
        return self.site.ask(lambda: method(order))

    def order(self, method: Any, order: Any) -> None:
        """Send an order that has to succeed, and wait for its end."""
        ended = self.site.end(self.begin(method, order))
        assert ended.status == vrm_pb2.TASK_STATUS_SUCCEEDED, ended.reason

    def failure(self, method: Any, order: Any) -> str:
        """Send an order that has to fail; return the reason."""
        ended = self.site.end(self.begin(method, order))
        assert ended.status == vrm_pb2.TASK_STATUS_FAILED
        return ended.reason

    def limit(self, volume: str, **limits: float) -> None:
        qos = common_pb2.VolumeQos(**limits)
        self.order(self.volumes.LimitVolume, volumes_pb2.LimitVolumeOrder(volume=volume, qos=qos))

    def served(self, volume: str) -> float:
        """Return the operations per second of a volume, after two renewals."""
        self.site.wait(2 * self.site.world.datacenter.renewal_s + 1.0)
        query = volumes_pb2.ListVolumesQuery(volumes=[volume])
        answer: Any = self.site.ask(lambda: self.volumes.ListVolumes(query))
        return float(answer.volumes[0].served_iops)

    def audit(self) -> Any:
        stub = VolumeAuditStub(self.site.channel)
        return self.site.ask(lambda: stub.AuditVolumes(volume_audit_pb2.AuditVolumesQuery()))

    def corrections(self) -> list[str]:
        return [event.message for event in self.site.events() if event.kind == CORRECTED]


def limited_datacenter(hosts_per_actor: int = 1) -> Datacenter:
    """Return a datacenter with loads, limits, and too little room for all swap files."""
    plain = stored_datacenter(hosts_per_actor)
    load, qos = DiskLoad(DiskRate.of(60.0, 0.5)), VolumeQos(write_iops=16.0)
    vms = []
    for planned in plain.vms:
        volumes = tuple(replace(each, disk=load, qos=qos) for each in planned.spec.volumes)
        vms.append(replace(planned, spec=replace(planned.spec, volumes=volumes)))
    return replace(
        plain,
        vms=tuple(vms),
        clusters=tuple(replace(each, memory_overcommit=True) for each in plain.clusters),
        hosts=tuple(replace(each, memory_ratio=1.5) for each in plain.hosts),
        arrays=tuple(
            replace(each, datastores=(DatastoreSpec(each.datastores[0].name, 14 * GIB + 2**28),))
            for each in plain.arrays
        ),
    )


def limit_trial(
    seed: int,
    *,
    kinds: Mapping[str, int] = KINDS,
    busy_until_s: float = 60.0,
    bug: Callable[[], AbstractContextManager[None]] = nullcontext,
) -> Trial:
    """Run a seed with random faults and orders.

    Hosts lose their limits in odd seeds; in the others, nothing may be corrected or reported
    by audits. Some seeds have several hosts in a process, or standbys of the VRM and of arrays.
    """
    datacenter = limited_datacenter(hosts_per_actor=3 if seed % 3 == 2 else 1)
    if seed % 5 == 4:
        arrays = tuple(replace(each, standby=True) for each in datacenter.arrays)
        datacenter = replace(datacenter, arrays=arrays, standby_vrm=True)
    losing = Recurrence(after=Exponential(30.0)) if seed % 2 else None
    plan, corrected = STORED_PLAN.changed({FaultKind.LOST_LIMITS: losing}), list[object]()

    def noting(report: Any) -> Any:
        return lambda *facts: (corrected.append(facts[-1]), report(*facts))

    def auditing(sum_up: Any) -> Any:
        def note(audit: VolumeAudit, answer: Any, compared: Any) -> None:
            corrected.extend(each for each in answer.differences if not _is_possible(each))
            sum_up(audit, answer, compared)

        return note

    with replaced(VolumeCorrections, "_report", noting), replaced(VolumeAudit, "_sum_up", auditing):
        trial = run_trial(
            seed, datacenter, plan=plan, kinds=kinds, gap_s=0.4, busy_until_s=busy_until_s, bug=bug
        )
    if corrected and not losing:
        trial.failure = (
            trial.failure or f"a change under way counts as a difference: {corrected[0]}"
        )
    return trial


def _is_possible(difference: Any) -> bool:
    """Return whether a difference needs no bug: an array may grow a volume without an answer."""
    return bool(difference.party.startswith("san-") and difference.aspect == "size")
