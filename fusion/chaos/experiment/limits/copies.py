"""Copies of disks that are quicker here than on real platforms."""

from __future__ import annotations

from collections.abc import Iterator

from fusion.base.names import some_of
from fusion.base.periods import joined
from fusion.chaos.experiment.evidence import OperatorRequest
from fusion.chaos.experiment.limits.question import Question
from fusion.chaos.experiment.line_loads import RPO
from fusion.health.accounts.words import format_span
from fusion.hosts.states import HostState
from fusion.spec import VmSpec
from fusion.storage.data_copies import move_bytes_s
from fusion.units import format_size

#: Waits of Proxmox VE before each further attempt of a failed copy. The last one repeats.
RETRIES_S = (300.0, 600.0, 900.0, 1800.0)

#: Commands whose copies lack the data of ``used``.
_WITHOUT_USED_DATA = (
    *("vm clone", "template create", "template update", "template deploy"),
    *("volume copy", "site protect"),
)
_MOVING = ("volume migrate", "datastore evacuate")

#: States of a host in which no copy reaches it.
_WITHOUT_COPIES = {state.value for state in HostState} - {HostState.NORMAL, HostState.MAINTENANCE}


def copies_without_used_data(question: Question) -> Iterator[str]:
    for order in question.run.orders:
        copies = order.command.name in _WITHOUT_USED_DATA or _copies_a_volume(order)
        is_linked = "--linked" in order.command.arguments
        if (
            copies
            and not (order.refused or is_linked)
            and (data_bytes := _data_behind(order, question))
        ):
            amount = f"the {format_size(data_bytes)}" if order.vm else "the data"
            yield f"'{order.command.name}' takes no time or space for {amount} in 'used'."


def moves_without_used_data(question: Question) -> Iterator[str]:
    """Yield a remark if full volumes would break a limit on orders, or still move at a fault."""
    site, run = question.site, question.run
    for order in (it for it in run.orders if it.command.name in _MOVING and not it.refused):
        volumes = (it for spec in _vms_of(order, question) for it in spec.volumes)
        moved = [it for it in volumes if order.datastore in ("", it.datastore)]
        empty_bytes = sum(volume.size_bytes for volume in moved if not volume.data_bytes)
        full_s = empty_bytes / move_bytes_s(site)
        meets_fault = any(order.at_s <= fault.began_s < order.at_s + full_s for fault in run.faults)
        is_late = question.limits_orders and question.could_fail_after(full_s)
        if empty_bytes and (is_late or meets_fault):
            yield f"Without 'used', volumes move instantly; full ones take {format_span(full_s)}."


def moves_beside_disk_loads(question: Question) -> Iterator[str]:
    """Yield a remark if a move and disk loads would have slowed each other down."""
    orders = [order for order in question.run.orders if order.command.name in _MOVING]
    if not any(_data_behind(order, question) for order in orders):
        return
    if question.limits_latency:
        yield "A volume move doesn't slow guests down; a real one loads both arrays."
    moved = [spec for order in orders for spec in _vms_of(order, question)]
    writers = {spec.name: _written_bytes_s(spec) for spec in moved if _written_bytes_s(spec)}
    busy_share = sum(writers.values()) / move_bytes_s(question.site)
    lasted_s = question.finding.value or 0.0
    is_endless = busy_share >= 1.0
    is_in_doubt = is_endless or question.could_fail_after(lasted_s / (1.0 - busy_share) - lasted_s)
    if question.limits_orders and writers and is_in_doubt:
        yield f"Writes by {some_of([*writers])} don't prolong the move; real ones do."


def instant_snapshot_merges(question: Question) -> Iterator[str]:
    """Yield a remark if a real deletion, which merges what a snapshot has grown, takes too long."""
    orders = question.run.orders if question.limits_orders else ()
    taken = [order for order in orders if order.command.name == "vm snapshot create"]
    for order in (it for it in orders if it.command.name == "vm snapshot delete"):
        kept_s = max((order.at_s - it.at_s for it in taken if it.vm == order.vm), default=0.0)
        for spec in (vm.spec for vm in question.site.vms if vm.spec.name == order.vm):
            size_bytes = sum(volume.size_bytes for volume in spec.volumes)
            grown_bytes = min(_written_bytes_s(spec) * kept_s, size_bytes)
            merge_s = grown_bytes / move_bytes_s(question.site)
            if merge_s > question.condition.bound:
                grown = format_size(grown_bytes)
                yield f"Deleting the snapshot takes no time; a real one has {grown} to merge."


def early_retry_of_copies(question: Question) -> Iterator[str]:
    """Yield a remark if Proxmox VE could still have been waiting to repeat a failed copy."""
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
                    f"Proxmox VE retries a failed copy after 5 to 30 minutes, so up to "
                    f"{format_span(worst_s)} can be lost."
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


def _copies_a_volume(order: OperatorRequest) -> bool:
    has_source = any(word.startswith("--from") for word in order.command.arguments)
    return order.command.name == "volume create" and has_source


def _vms_of(order: OperatorRequest, question: Question) -> list[VmSpec]:
    """Return the VMs that ``order`` is about; all of them if its words name none."""
    specs = [vm.spec for vm in question.site.vms]
    words = {order.vm, *(word.rpartition("=")[2] for word in order.command.arguments)}
    named = [spec for spec in specs if spec.name in words]
    stored = [it for it in specs if any(each.datastore == order.datastore for each in it.volumes)]
    return named or stored or specs


def _data_behind(order: OperatorRequest, question: Question) -> int:
    return sum(volume.data_bytes for spec in _vms_of(order, question) for volume in spec.volumes)


def _written_bytes_s(spec: VmSpec) -> float:
    return sum(load.works.written_bytes_s for _, _, load in spec.disk_loads())
