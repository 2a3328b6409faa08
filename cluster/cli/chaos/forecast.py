"""``chaos inject --forecast``: what a fault would do, simulated from the present state."""

from __future__ import annotations

import asyncio
import math
from collections.abc import Sequence
from typing import Any

from cluster.api.worlds.silence import find_living
from cluster.cli.chaos.by_hand import faults_of
from cluster.cli.terminal import output, tables
from cluster.cli.terminal.columns import Column
from cluster.cli.terminal.exits import ExitCode
from cluster.cli.terminal.text import paragraph
from cluster.tools.fault_forecast.effects import ServiceEffect, VmEffect
from cluster.tools.fault_forecast.forecast import Forecast, forecast
from cluster.tools.fault_forecast.present import Present
from cluster.tools.fault_forecast.running import read_running
from fusion.base.names import format_names
from fusion.chaos.faults.kinds import FaultKind
from fusion.chaos.faults.parameters import Parameters
from fusion.chaos.faults.schedule import Fault
from fusion.units import format_duration

#: Limit of the VMs that a line on a reason names.
NAMED = 5

#: Least uncertainty of restarts that is worth a line.
SHOWN_SPREAD_S = 0.5


def show_forecast(
    datacenter: str | None,
    kind: FaultKind,
    targets: Sequence[str],
    lasts_s: float,
    parameters: Parameters,
    *,
    json: bool,
) -> int:
    """Print what a fault of ``kind`` would do now, without starting it."""
    run = find_living(datacenter)

    async def read() -> tuple[Present, Fault]:
        async with faults_of(run) as faults:
            fault = await faults.plan(kind, targets, lasts_s, parameters)
            await faults.check_guests(fault)
            return await read_running(run), fault

    present, fault = asyncio.run(read())
    found = forecast(present, fault)
    if json:
        output.document(document_of(found))
        return ExitCode.DONE
    for note in found.notes:
        output.note(f"note: {note}")
    show(found)
    return ExitCode.DONE


def show(found: Forecast) -> None:
    """Print a line for each VM and service."""
    lasts = format_duration(found.fault.lasts_s) if found.fault.lasts_s else "until it is healed"
    has_duration = found.fault.kind.spec.has_duration
    label = f"{found.fault.kind} of {', '.join(found.fault.targets)}"
    print(f"{label}{f', {lasts}' if has_duration else ''}, simulated from the present state:")
    console = output.console()
    columns = (
        Column("VM", [each.vm for each in found.vms]),
        Column("ON", [each.host for each in found.vms]),
        Column("RESTARTS ON", [each.to_host or "-" for each in found.vms]),
        Column("RUNS AFTER", [_seconds(each.runs_after_s) for each in found.vms]),
        Column("NO ANSWERS", [_seconds(each.silent_s) for each in found.vms]),
    )
    tables.show(console, columns, "no VM stops, and all clients get answers")
    reasons: dict[str, list[str]] = {}
    for effect in found.vms:
        if why := _why(effect):
            reasons.setdefault(why, []).append(effect.vm)
    for why, vms in reasons.items():
        for line in paragraph(f"{format_names(vms, NAMED)}: {why}", indent=2):
            print(line)
    if found.spread_s >= SHOWN_SPREAD_S:
        print(f"restarts can take {_seconds(found.spread_s)} less or more")
    for service in found.services:
        print(f"service {service.service}: {_service(service)}")


def _why(effect: VmEffect) -> str:
    return ": ".join(filter(None, ("down already" if effect.already else "", effect.why)))


def _service(effect: ServiceEffect) -> str:
    already = ", and is down already" if effect.already else ""
    if math.isinf(effect.lost_s):
        return f"loses its users until the fault is healed ({effect.reason}){already}"
    if effect.lost_s:
        return f"loses {_seconds(effect.lost_s)} ({effect.reason}){already}"
    return f"degraded for {_seconds(effect.degraded_s)}"


def _seconds(value_s: float | None) -> str:
    if value_s is None:
        return "-"
    return "until healed" if math.isinf(value_s) else f"{value_s:.1f} s"


def document_of(found: Forecast) -> dict[str, Any]:
    """Return the JSON document of a forecast. Times without an end are null."""
    fault = found.fault
    return {
        "forecast": True,
        "kind": fault.kind.value,
        "targets": list(fault.targets),
        "lasts_s": fault.lasts_s or None,
        "vms": [_vm_row(each) for each in found.vms],
        "services": [
            {
                "service": each.service,
                "down_until_healed": math.isinf(each.lost_s),
                "lost_s": _finite(each.lost_s),
                "degraded_s": each.degraded_s,
                "reason": each.reason,
                "down_already": each.already,
            }
            for each in found.services
        ],
        "spread_s": round(found.spread_s, 3),
        "notes": list(found.notes),
    }


def _vm_row(effect: VmEffect) -> dict[str, Any]:
    return {
        "vm": effect.vm,
        "host": effect.host,
        "restarts_on": effect.to_host or None,
        "runs_after_s": effect.runs_after_s,
        "silent_until_healed": effect.silent_s == math.inf,
        "silent_s": _finite(effect.silent_s),
        "why_down": effect.why or None,
        "down_already": effect.already,
    }


def _finite(value_s: float | None) -> float | None:
    """Return a number that JSON has; null stands for no end."""
    return None if value_s is None or math.isinf(value_s) else round(value_s, 3)
