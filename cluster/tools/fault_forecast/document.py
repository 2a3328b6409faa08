"""A forecast as JSON, for the command and the library."""

from __future__ import annotations

import math
from typing import Any

from cluster.tools.fault_forecast.effects import VmEffect
from cluster.tools.fault_forecast.forecast import FaultForecast
from fusion.health.accounts.documents import account_to_json


def document_of(found: FaultForecast) -> dict[str, Any]:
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
                "data_lost": each.data_lost,
            }
            for each in found.services
        ],
        "spread_s": round(found.spread_s, 3),
        "unfinished": found.unfinished or None,
        "notes": list(found.notes),
        "causes": list(found.causes),
        "timers": found.timers,
        "accounts": [account_to_json(account) for account in found.accounts],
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
        "data_lost": effect.data_lost,
    }


def _finite(value_s: float | None) -> float | None:
    """Return a number that JSON has; null stands for no end."""
    return None if value_s is None or math.isinf(value_s) else round(value_s, 3)
