"""Accounts as JSON. An instant that never comes is null."""

from __future__ import annotations

import math
from typing import Any

from fusion.health.accounts.outage_account import OutageAccount, Phase
from fusion.health.accounts.waits import Wait
from fusion.health.accounts.words import format_wait


def account_to_json(account: OutageAccount) -> dict[str, Any]:
    return {
        "kind": account.kind.value,
        "name": account.name,
        "lost_s": account.lost_s,
        "unexplained_s": account.unexplained_s,
        "is_open": account.is_open,
        "returns_s": _instant(account.returns_s),
        "phases": [_phase_to_json(phase) for phase in account.phases],
        "awaited": [_awaited_to_json(wait) for wait in account.awaited],
    }


def wait_to_json(wait: Wait) -> dict[str, Any]:
    return {
        "cause": wait.cause.value,
        "subject": wait.subject,
        "vm": wait.vm or None,
        "key": wait.key or None,
        "text": format_wait(wait, with_key=False),
        "from_s": _instant(wait.from_s),
        "to_s": _instant(wait.to_s),
        "due_s": _instant(wait.due_s),
    }


def _awaited_to_json(wait: Wait) -> dict[str, Any]:
    return {**wait_to_json(wait), "then": [wait_to_json(step) for step in wait.expected()[1:]]}


def _phase_to_json(phase: Phase) -> dict[str, Any]:
    fault = phase.fault
    return {
        **wait_to_json(phase.wait),
        "from_s": phase.from_s,
        "to_s": phase.to_s,
        "lost_s": phase.lost_s,
        "need": phase.need or None,
        "via": list(phase.via),
        "silent": list(phase.silent),
        "fault": {"kind": fault.kind, "targets": list(fault.targets)} if fault else None,
    }


def _instant(at_s: float) -> float | None:
    return at_s if math.isfinite(at_s) else None
