"""The upgrade step for records without waits, which ``steps`` runs.

Their outages are derived from client gaps, failovers and VM counts. Only failovers give causes.
"""

from __future__ import annotations

import math
from bisect import bisect_left, bisect_right
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import replace
from operator import itemgetter

from cluster.telemetry.state_history.accounts.rows import phase_row
from cluster.telemetry.state_history.health.downtimes import downtimes_of
from cluster.telemetry.state_history.health.losses import (
    Loss,
    LossKind,
    host_periods,
    platform_losses,
    together_s,
)
from cluster.telemetry.state_history.sections.section import Patch
from cluster.telemetry.state_history.sections.timeline import StateTimeline
from cluster.telemetry.state_history.source import (
    Document,
    Row,
    Source,
    count_of,
    end_of,
    fault_of,
    fault_row,
)
from cluster.telemetry.state_history.states import DOWN, VmDisplayState
from fusion.availability.services.outages import OutagePeriod
from fusion.base.periods import joined
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind
from fusion.health.faults import likeliest_fault
from fusion.settings.services import format_group
from fusion.units import format_count

_UNKNOWN = "no cause was recorded"

_NOT_BACK = (VmDisplayState.ABANDONED, VmDisplayState.WAITS, VmDisplayState.BOOTS)


def add_accounts(document: Document) -> None:
    """Add the tables ``accounts`` and ``down_vms`` to a record that has no waits."""
    if document["facts"].pop("has_accounts", False):
        return
    source = Source.of(document)
    restarts = list(_restarts(source))
    losses = [*platform_losses(source), *restarts, *_freezes(source)]
    if "failures" not in source.about.get("lacks", ()):  # else it is unknown whether VMs left
        losses += _silent_hosts(source, restarts)
    losses = [loss for loss in losses if loss.to_s > source.first_s]
    rows = [*_of_services(downtimes_of(source)), *_of_vms(source, losses), *_of_unnamed_vms(losses)]
    faults = [fault_of(row) for row in source.table("faults").values()]
    for row in rows:
        names = {row["name"], row["subject"]}
        fault = likeliest_fault(faults, names, row["began"], end_of(row["ended"]))
        row["fault"] = fault_row(fault) if fault else None
    document["tables"]["accounts"] = {str(number): row for number, row in enumerate(rows)}
    document["tables"]["down_vms"] = _down_vms(source, restarts)


def _down_vms(source: Source, restarts: Sequence[Loss]) -> dict[str, Row]:
    """Return how many VMs were down over time. Health needs that where accounts have no waits."""
    state, timeline, patch = VmDisplayState, StateTimeline("down_vms", digits=3), Patch()
    starts_s, ends_s = sorted(it.from_s for it in restarts), sorted(it.to_s for it in restarts)
    for row in source.counts:
        lost = bisect_right(starts_s, row[0]) - bisect_right(ends_s, row[0])
        counts = {
            "silent": count_of(row, state.SILENT),
            "frozen": count_of(row, state.FROZEN),
            "restarting": min(lost, count_of(row, state.WAITS, state.BOOTS)),
            "abandoned": count_of(row, state.ABANDONED),
        }
        timeline.put("", {"counts": counts}, row[0], patch)
    return patch.tables.get("down_vms", {})


def _restarts(source: Source) -> Iterator[Loss]:
    for key, row in source.table("failovers").items():
        from_s = row["detected"] if row["last_seen"] is None else row["last_seen"]
        to_s = end_of(row["ended"] if row["running"] is None else row["running"])
        yield Loss(LossKind.RESTART, row["vm"], from_s, to_s, row["from"], key)


def _freezes(source: Source) -> Iterator[Loss]:
    """Yield the periods with frozen VMs; the key of each is their highest number."""
    from_s, most = 0.0, 0
    for row in source.counts:
        if frozen := count_of(row, VmDisplayState.FROZEN):
            from_s, most = from_s if most else row[0], max(most, frozen)
        elif most:
            yield Loss(LossKind.FREEZE, "", from_s, row[0], key=str(most))
            most = 0
    if most:
        yield Loss(LossKind.FREEZE, "", from_s, key=str(most))


def _silent_hosts(source: Source, restarts: list[Loss]) -> Iterator[Loss]:
    """Yield the hosts that were silent, and whose VMs went on or still wait for that."""
    left_s: dict[str, list[float]] = {}
    for restart in restarts:
        left_s.setdefault(restart.host, []).append(restart.from_s)
    missed_s: dict[str, list[float]] = {}
    for at_s, _, kind, host, *_ in source.logs.get("events", ()):
        if kind == "host.disconnected":
            missed_s.setdefault(host, []).append(at_s)
    early_s = 5.0 * together_s(source)
    for loss in host_periods(source, DOWN):
        from_s, to_s = loss.from_s, loss.to_s
        earliest_s = source.sample_before_s(from_s)
        have_left = any(earliest_s - early_s < at_s <= to_s for at_s in left_s.get(loss.name, ()))
        # One late report is no failure; the VRM decides from when on a host is disconnected.
        was_missed = any(from_s - 1.0 <= at_s <= to_s for at_s in missed_s.get(loss.name, ()))
        if int(loss.key) and not have_left and (was_missed or math.isinf(to_s)):
            yield loss


def _of_services(downtimes: Mapping[str, Sequence[OutagePeriod]]) -> Iterator[Row]:
    for name, steps in downtimes.items():
        for from_s, to_s in joined((step.from_s, step.to_s) for step in steps):
            own = [step for step in steps if from_s <= step.from_s < to_s]
            phases = [_unknown("no response", it.from_s, it.to_s, 1.0 - it.share) for it in own]
            need = f"{name} needs {format_group(own[0].reason)}"
            yield _row(name, "", phases) | {"kind": AccountKind.SERVICE.value, "need": need}


def _of_vms(source: Source, losses: Sequence[Loss]) -> Iterator[Row]:
    """Yield the failovers and the gaps of each VM, joined where they overlap."""
    by_vm: dict[str, list[Loss]] = {}
    for loss in _with_time_off(source, losses):
        if loss.kind in (LossKind.CLIENT, LossKind.RESTART):
            by_vm.setdefault(loss.name, []).append(loss)
    for vm, own in by_vm.items():
        for from_s, to_s in joined((loss.from_s, loss.to_s) for loss in own):
            failovers = [
                source.table("failovers")[loss.key]
                for loss in own
                if loss.kind is LossKind.RESTART and from_s <= loss.from_s < to_s
            ]
            failovers.sort(key=itemgetter("detected"))
            host = failovers[0]["from"] if failovers else ""
            yield _row(vm, host, list(_phases(failovers, from_s, to_s)))


def _with_time_off(source: Source, losses: Sequence[Loss]) -> Iterator[Loss]:
    """Yield ``losses``. A VM that HA gave up is down until it is started or deleted."""
    all_back_s = [row[0] for row in source.counts if not count_of(row, *_NOT_BACK)] + [math.inf]
    orders_s: dict[str, list[float]] = {}
    for task in source.table("tasks").values():
        if task["kind"] in ("vm.start", "vm.delete") and task["status"] == "succeeded":
            orders_s.setdefault(task["about"], []).append(end_of(task["ended"]))
    for loss in losses:
        if loss.kind is LossKind.RESTART and _is_given_up(source.table("failovers")[loss.key]):
            latest_s = all_back_s[bisect_left(all_back_s, loss.to_s)]
            own_s = (at_s for at_s in orders_s.get(loss.name, ()) if at_s >= loss.to_s)
            yield replace(loss, to_s=min([latest_s, *own_s]))
        else:
            yield loss


def _is_given_up(failover: Row) -> bool:
    return failover["running"] is None and failover["ended"] is not None


def _phases(failovers: Sequence[Row], from_s: float, to_s: float) -> Iterator[Row]:
    for failover in failovers:
        for cause, subject, end in (
            (WaitCause.DETECTION, failover["from"], "detected"),
            (WaitCause.FENCING, failover["from"], "fenced"),
            (None, "", "started"),
            (WaitCause.GUEST_BOOT, failover["vm"], "running"),
        ):
            end_s = min(end_of(failover[end]), end_of(failover["ended"]), to_s)
            if end_s <= from_s:
                continue
            if cause is None:
                yield _unknown("waiting for a restart", from_s, end_s)
            else:
                yield phase_row(cause, cause.spec.words.format(subject), from_s, end_s)
            from_s = end_s
    if from_s >= to_s:
        return
    if failovers and _is_given_up(failovers[-1]):
        yield phase_row(
            WaitCause.NO_ANSWER, f"the failover {failovers[-1]['outcome']}", from_s, to_s
        )
    else:
        yield _unknown("no response", from_s, to_s)


def _of_unnamed_vms(losses: Sequence[Loss]) -> Iterator[Row]:
    for loss in losses:
        if loss.kind is LossKind.SITE:
            text = WaitCause.SITE_DOWN.spec.words.format(loss.name)
            phase = phase_row(WaitCause.SITE_DOWN, text, loss.from_s, loss.to_s)
            yield _row(loss.name, loss.name, [phase])
        elif loss.kind in (LossKind.FREEZE, LossKind.HOST):
            state = f"not responding on {loss.name}" if loss.name else "frozen"
            vms = int(loss.key)
            phase = _unknown(state, loss.from_s, loss.to_s)
            yield _row(f"{format_count(vms, 'VM')} {state}", loss.name, [phase]) | {"vms": vms}


def _unknown(state: str, from_s: float, to_s: float, weight: float = 1.0) -> Row:
    return phase_row(WaitCause.NO_ANSWER, f"{state} ({_UNKNOWN})", from_s, to_s, weight)


def _row(name: str, subject: str, phases: list[Row]) -> Row:
    return {
        "kind": AccountKind.VM.value,
        "name": name,
        "began": phases[0]["began"],
        "ended": phases[-1]["ended"],
        "need": "",
        "subject": subject,
        "phases": phases,
        "outlooks": [],
    }
