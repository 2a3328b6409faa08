"""The words for what became of VMs, for all answers and forecasts."""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence

from fusion.base.names import some_of
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.waits import Wait
from fusion.health.vm_fates.fates import FateKind, Until, VmFate
from fusion.units import format_count, format_duration

NONE_DOWN = "no VM went down"
PAUSED = "paused for a migration or snapshot"

#: Reasons that a sentence lists; the VMs of further ones are counted.
MOST_REASONS = 4

_UNTIL = {
    Until.REPAIR: "until repaired",
    Until.REBUILD: "until repaired or rebuilt",
    Until.OPERATOR: "until an operator intervenes",
    Until.NEVER: "permanently",
}
_ENDED = {
    FateKind.RESTARTED: "recovered after a restart",
    FateKind.CONTINUED: "recovered without a restart",
    FateKind.PAUSED: f"was only {PAUSED}",
}


def format_fates(fates: Sequence[VmFate], switched_off: Sequence[str] = ()) -> str:
    """Return ``1 VM is still down: wiki (no HA); 2 VMs returned within 37s``."""
    # The downtime of these may have ended by their stop, and not by a return.
    off = set(switched_off)
    stopped = [fate for fate in fates if fate.vm in off and fate.has_returned]
    clauses = [
        format_still_down(fates),
        format_returned([fate for fate in fates if fate.vm not in off]),
        _format_stopped(stopped),
        _format_off(switched_off),
    ]
    if not any(clauses):
        clauses = [NONE_DOWN]
    return "; ".join(filter(None, (*clauses, _format_paused(fates))))


def _format_stopped(fates: Sequence[VmFate]) -> str:
    if not fates:
        return ""
    return f"{format_count(len(fates), 'VM')} had been down for up to {format_longest(fates)}"


def format_returned(fates: Sequence[VmFate]) -> str:
    """Return ``49 VMs returned within 40s, 14 of them by a restart``; empty if none returned."""
    returned = [fate for fate in fates if fate.has_returned]
    if not returned:
        return ""
    text = f"{format_count(len(returned), 'VM')} recovered within {format_longest(returned)}"
    restarts = sum(fate.kind is FateKind.RESTARTED for fate in returned)
    if restarts == len(returned):
        return text
    if not restarts:
        return f"{text} without a restart"
    return f"{text}, {restarts:,} of them by restarting"


def format_still_down(fates: Sequence[VmFate]) -> str:
    """Return ``1 VM is still down: wiki (no HA)``; empty if none is."""
    count = sum(fate.is_down for fate in fates)
    if not count:
        return ""
    verb = "is" if count == 1 else "are"
    return f"{format_count(count, 'VM')} {verb} still down: {format_reasons(fates)}"


def format_reasons(fates: Sequence[VmFate]) -> str:
    """Return the VMs that are still down, with their reasons: ``wiki (no HA)``."""
    return format_by_reason({fate.vm: _with_end(fate) for fate in fates if fate.is_down})


def format_staying_down(reasons: Mapping[str, str]) -> str:
    """Return ``1 VM would stay down: wiki (no HA)`` for a forecast; empty without VMs.

    ``reasons`` has a text of ``reason_for`` for each VM.
    """
    if not reasons:
        return ""
    return f"{format_count(len(reasons), 'VM')} would stay down: {format_by_reason(reasons)}"


def format_by_reason(reasons: Mapping[str, str]) -> str:
    """Return the names of VMs with their reasons, the commonest reason first."""
    groups: dict[str, list[str]] = {}
    for vm, reason in reasons.items():
        groups.setdefault(reason, []).append(vm)
    ordered = sorted(groups.items(), key=lambda group: -len(group[1]))
    texts = [f"{some_of(vms)} ({reason})" for reason, vms in ordered[:MOST_REASONS]]
    if others := sum(len(vms) for _, vms in ordered[MOST_REASONS:]):
        texts.append(f"{others:,} more for other reasons")
    return "; ".join(texts)


def format_state(fate: VmFate) -> str:
    """Return the fate of one VM for a table: ``still down (no HA)``."""
    return f"still down ({_with_end(fate)})" if fate.is_down else _ENDED[fate.kind]


def format_longest(fates: Iterable[VmFate]) -> str:
    longest_s = max(fate.longest_s for fate in fates)
    return format_duration(round(longest_s) if longest_s >= 1.0 else round(longest_s, 3))


def reason_for(cause: WaitCause, subject: str = "", key: str = "") -> str:
    """Return why a VM is down, in words that fit all VMs with that cause.

    ``subject`` and ``key`` are as in a ``Wait``.
    """
    if cause is WaitCause.HA_OFF and key == "clusters.ha":
        return "HA is off in the cluster"
    return cause.spec.brief or cause.spec.words.format(subject)


def reason_of(wait: Wait) -> str:
    return reason_for(wait.cause, wait.subject, wait.key)


def with_end(reason: str, until: Until | None) -> str:
    """Return a reason with the end of the outage, if that is known."""
    return reason if until is None else f"{reason}, {_UNTIL[until]}"


def _with_end(fate: VmFate) -> str:
    return with_end(fate.reason, fate.until)


def _format_off(vms: Sequence[str]) -> str:
    verb = "is" if len(vms) == 1 else "are"
    return f"{format_count(len(vms), 'VM')} {verb} intentionally off: {some_of(vms)}" if vms else ""


def _format_paused(fates: Sequence[VmFate]) -> str:
    paused = [fate for fate in fates if fate.kind is FateKind.PAUSED]
    if not paused:
        return ""
    count = format_count(len(paused), "VM")
    return f"{count} paused for up to {format_longest(paused)}"
