"""Copies of disks that are quicker here than on real platforms."""

from __future__ import annotations

import math
from collections.abc import Iterator

from fusion.base.names import some_of
from fusion.base.periods import joined
from fusion.chaos.experiment.evidence import OperatorRequest
from fusion.chaos.experiment.limits.latencies import beside_busy_disks
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.experiment.line_loads import RPO
from fusion.hosts.states import HostState
from fusion.spec import VmSpec
from fusion.storage.data_copies import ANY_COPYING, move_bytes_s
from fusion.units import format_duration

#: Waits of Proxmox VE before each further attempt of a failed copy. The last one repeats.
RETRIES_S = (300.0, 600.0, 900.0, 1800.0)

_MOVING = ("volume migrate", "datastore evacuate")

#: States of a host in which no copy reaches it.
_WITHOUT_COPIES = {state.value for state in HostState} - {HostState.NORMAL, HostState.MAINTENANCE}


def moves_beside_disk_loads(question: Question) -> Iterator[str]:
    """Yield a clause if a copy and disk loads would have slowed each other down."""
    if not any(event.kind in ANY_COPYING for event in question.run.events):
        return
    yield from beside_busy_disks(question, "copying volumes")
    orders = [order for order in question.run.orders if order.command.name in _MOVING]
    moved = [spec for order in orders for spec in _vms_of(order, question)]
    writers = {spec.name: _written_bytes_s(spec) for spec in moved if _written_bytes_s(spec)}
    left_share = 1.0 - sum(writers.values()) / move_bytes_s(question.site)
    real_s = (question.finding.value or 0.0) / left_share if left_share > 0.0 else math.inf
    if question.limits_orders and writers and not question.condition.holds(real_s):
        advice = "they exceed storage.move_rate"
        if math.isfinite(real_s):
            advice = f"only a limit of {format_duration(math.ceil(real_s))} or more is safe"
        yield f"writes by {some_of([*writers])} would prolong a real move; {advice}"


def early_retry_of_copies(question: Question) -> Iterator[str]:
    """Yield a clause if Proxmox VE could still have been waiting to repeat a failed copy."""
    if question.site.platform != "proxmox" or question.condition.figure != RPO:
        return
    away = (it for it in question.run.states if it.state in _WITHOUT_COPIES)
    absences = joined((span.from_s, span.to_s) for span in away)
    for restart in (it for it in question.run.from_local_copies if it.vm in question.vms):
        for left_s, back_s in absences:
            is_waiting = back_s <= restart.ended_s < left_s + _retried_after_s(back_s - left_s)
            worst_s = restart.every_s + restart.ended_s - left_s
            if is_waiting and worst_s > question.condition.bound:
                yield (
                    "Proxmox VE retries a failed copy after 5 to 30 minutes; only a limit of at "
                    f"least {format_duration(math.ceil(worst_s))} is safe"
                )
                return


def _retried_after_s(absent_s: float) -> float:
    """Return the latest time after a host has left at which a copy to it succeeds again."""
    waited_s = 0.0
    for wait_s in RETRIES_S:
        waited_s += wait_s
        if waited_s > absent_s:
            return absent_s + wait_s
    return absent_s + RETRIES_S[-1]


def _vms_of(order: OperatorRequest, question: Question) -> list[VmSpec]:
    """Return the VMs that ``order`` is about; all of them if its words name none."""
    specs = [vm.spec for vm in question.site.vms]
    words = {order.vm, *(word.rpartition("=")[2] for word in order.command.arguments)}
    named = [spec for spec in specs if spec.name in words]
    stored = [it for it in specs if any(each.datastore == order.datastore for each in it.volumes)]
    return named or stored or specs


def _written_bytes_s(spec: VmSpec) -> float:
    return sum(load.works.written_bytes_s for _, _, load in spec.disk_loads())
