"""``chaos inject --forecast``: what a fault would do, simulated from the present state."""

from __future__ import annotations

import asyncio
import math
from dataclasses import replace

from cluster.api.operations.present_state import checked_fault
from cluster.api.worlds.remote import opened
from cluster.api.worlds.silence import find_living
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.text import paragraph
from cluster.tools.fault_forecast.document import document_of
from cluster.tools.fault_forecast.effects import ServiceEffect, VmEffect
from cluster.tools.fault_forecast.forecast import FaultForecast, forecast
from cluster.tools.fault_forecast.present import Present
from cluster.tools.fault_forecast.running import read_running
from fusion.base.names import format_names
from fusion.chaos.faults.schedule import Fault
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from fusion.health.accounts.words import format_causes, format_wait
from fusion.settings.services import format_group
from fusion.units import format_duration

#: Limit of the VMs that a line on a reason names.
NAMED = 5

#: Limit of those lines.
MOST_REASONS = 8

#: Least uncertainty of restarts that is worth a line.
SHOWN_SPREAD_S = 0.5


def show_forecast(datacenter: str | None, wanted: Fault, *, json: bool) -> int:
    """Print what a fault would do now, without starting it."""
    run = find_living(datacenter)

    async def read() -> tuple[Fault, Present]:
        async with opened(run) as connection:
            return await checked_fault(connection, wanted), await read_running(run)

    fault, present = asyncio.run(read())
    found = forecast(present, fault)
    if json:
        output.document(document_of(found))
        return ExitCode.DONE
    for note in found.notes:
        output.note(f"note: {note}")
    show(found)
    return ExitCode.DONE


def show(found: FaultForecast) -> None:
    """Print a line for each VM and service."""
    lasts = format_duration(found.fault.lasts_s) if found.fault.lasts_s else "until healed"
    has_duration = found.fault.has_duration
    label = f"{found.fault.kind} on {', '.join(found.fault.targets)}"
    output.sentence(
        f"{label}{f', {lasts}' if has_duration else ''}, simulated from the current state:"
    )
    if found.unfinished:
        output.sentence(f"all times are lower bounds: {found.unfinished}")
    console = output.console()
    columns = (
        Column("VM", [each.vm for each in found.vms]),
        Column("ON", [each.host for each in found.vms]),
        Column("RESTARTS ON", [each.to_host or "-" for each in found.vms]),
        Column("RUNNING AFTER", [_seconds(each.runs_after_s) for each in found.vms]),
        Column("DOWNTIME", [_downtime(each, found.fault) for each in found.vms]),
    )
    tables.show(console, columns, "no VMs would stop, and all clients would keep getting responses")
    reasons: dict[str, list[VmEffect]] = {}
    for effect in found.vms:
        if why := _why(effect, "these VMs"):
            reasons.setdefault(why, []).append(effect)
    for shared, effects in [*reasons.items()][:MOST_REASONS]:
        vms = [effect.vm for effect in effects]
        why = shared if len(vms) > 1 else _why(effects[0], vms[0])
        for line in paragraph(f"{format_names(vms, NAMED)}: {why}", indent=2):
            print(line)
    if len(reasons) > MOST_REASONS:
        print(f"and {len(reasons) - MOST_REASONS} more reasons; use --json to see them all")
    returning = {each.vm for each in found.vms if not each.why}
    of_vms = [it for it in found.accounts if it.kind is AccountKind.VM and it.name in returning]
    if of_vms:
        last = max(of_vms, key=lambda account: account.lost_s)
        print(*paragraph(f"{last.name} takes the longest: {_causes(last)}", indent=2), sep="\n")
    if found.spread_s >= SHOWN_SPREAD_S:
        output.sentence(f"restart times can vary by ±{_seconds(found.spread_s)}")
    accounts = {it.name: it for it in found.accounts if it.kind is AccountKind.SERVICE}
    for service in found.services:
        output.sentence(f"service {service.service}: {_service(service, found.fault)}")
        if service.service in accounts:
            print(*paragraph(_causes(accounts[service.service]), "  why: "), sep="\n")
    for sentence in filter(None, (*found.causes, found.timers)):
        print(*paragraph(sentence, indent=2), sep="\n")


def _causes(account: OutageAccount) -> str:
    """Return its causes. The seconds of an open one would only show the length of the run."""
    return "; ".join(map(format_wait, account.awaited)) or format_causes(account)


def _why(effect: VmEffect, name: str) -> str:
    """Return its reason with ``name`` for the VM, so that VMs with equal waits can share a line."""
    waits = (replace(it, subject=name) if it.subject == effect.vm else it for it in effect.waits)
    why = "; ".join(map(format_wait, waits))
    return ": ".join(filter(None, ("already down" if effect.already else "", why)))


def _downtime(effect: VmEffect, fault: Fault) -> str:
    if effect.data_lost:
        return "permanent"
    outlasts_fault = bool(fault.lasts_s) and effect.silent_s == math.inf
    return "stays down" if outlasts_fault else _seconds(effect.silent_s)


def _service(effect: ServiceEffect, fault: Fault) -> str:
    already = "; it is already down" if effect.already else ""
    if effect.data_lost:
        return f"down permanently because volumes are lost ({format_group(effect.reason)}){already}"
    down = "in the worst case, down" if effect.is_doubted else "down"
    if math.isinf(effect.lost_s):
        until = "even after the fault is healed" if fault.lasts_s else "until the fault is healed"
        return f"{down} {until} ({format_group(effect.reason)}){already}"
    if effect.lost_s:
        return f"{down} for {_seconds(effect.lost_s)} ({format_group(effect.reason)}){already}"
    return f"degraded for {_seconds(effect.degraded_s)}"


def _seconds(value_s: float | None) -> str:
    if value_s is None:
        return "-"
    return "until healed" if math.isinf(value_s) else f"{value_s:.1f} s"
