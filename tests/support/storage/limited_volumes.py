"""Volumes with loads and limits, and VMs with swap files, under random faults."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from contextlib import AbstractContextManager, nullcontext
from dataclasses import replace
from typing import Any

from cluster.roles.vrm.volumes.audit import VolumeAudit
from cluster.roles.vrm.volumes.corrections import VolumeCorrections
from cluster.simulated.operators.disk_load_orders import LIMITING
from fusion.chaos.faults.distributions import Exponential
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.plan import Recurrence
from fusion.settings.disk_loads import DiskLoad, DiskRate, VolumeQos
from fusion.spec import GIB, Datacenter, DatastoreSpec
from tests.simulated.bugs.replacing import replaced
from tests.support.worlds.trial import STORED_PLAN, Trial, run_trial, stored_datacenter

#: Actions that change volumes and swap files, and those that take them elsewhere.
KINDS = {
    **LIMITING,
    **{"start": 30, "stop": 4, "force-stop": 6, "create": 2, "delete": 2, "migrate": 10},
    **{"hibernate": 5, "wake": 10, "set-memory": 10, "set-reservation": 6},
    **{"attach": 6, "detach": 5, "create-volume": 3, "resize-volume": 4, "move-volume": 5},
}

#: Options of ``limit_trial``.
SCENARIOS: dict[str, dict[str, bool]] = {
    "lost-limits": {"loses_limits": True},
    "packed": {"packed": True},
    "standbys": {"standbys": True},
    "lost-limits-packed-standbys": {"loses_limits": True, "packed": True, "standbys": True},
}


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
    loses_limits: bool = False,
    packed: bool = False,
    standbys: bool = False,
    kinds: Mapping[str, int] = KINDS,
    busy_until_s: float = 60.0,
    bug: Callable[[], AbstractContextManager[None]] = nullcontext,
) -> Trial:
    """Run a seed with random faults and orders.

    Unless hosts lose their limits, nothing may be corrected or reported by audits. ``packed`` hosts
    share processes, and ``standbys`` are those of the VRM and of arrays.
    """
    datacenter = limited_datacenter(hosts_per_actor=3 if packed else 1)
    if standbys:
        arrays = tuple(replace(each, standby=True) for each in datacenter.arrays)
        datacenter = replace(datacenter, arrays=arrays, standby_vrm=True)
    losing = Recurrence(after=Exponential(30.0)) if loses_limits else None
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
