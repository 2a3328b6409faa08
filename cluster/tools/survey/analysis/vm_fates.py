"""The fates of all VMs in a trial, as they are just before its repair."""

from __future__ import annotations

from collections.abc import Collection, Iterable
from dataclasses import replace

from fusion.chaos.experiment.evidence import Run
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.outage_account import AccountKind
from fusion.health.accounts.waits import Wait
from fusion.health.vm_fates.fates import FateKind, Until, VmFate
from fusion.health.vm_fates.finding import fates_at, wait_at


def fates_before_repair(
    run: Run, before_repair_s: float, *, still_to_start: Collection[str]
) -> tuple[VmFate, ...]:
    """Return the fates at ``before_repair_s``. The rest of the run shows which outlast the repair.

    The run has ended before the hosts of the VMs ``still_to_start`` could start them.
    """
    accounts = {it.name: it for it in run.accounts if it.kind is AccountKind.VM}
    down_at_end = {fate.vm for fate in run.fates if fate.is_down}.difference(still_to_start)

    def with_end(fate: VmFate) -> VmFate:
        if not fate.is_down:
            return fate
        last = wait_at(run.lasted_s, accounts.get(fate.vm)) if fate.vm in down_at_end else None
        awaits_operator = last is not None and _awaits_operator(last)
        return replace(fate, until=Until.OPERATOR if awaits_operator else Until.REPAIR)

    fates = fates_at(min(before_repair_s, run.lasted_s), run.downtimes, run.accounts)
    # Moves by DRS are no effect of the failure, and differ between equal failures.
    return tuple(with_end(fate) for fate in fates if fate.kind is not FateKind.PAUSED)


def _awaits_operator(wait: Wait) -> bool:
    """Return whether a wait that has outlasted the repair is one that no repair ends."""
    lacks_needs_for_good = wait.cause is WaitCause.BOOT_NEEDS and not wait.has_timer
    return wait.cause.spec.needs_operator or lacks_needs_for_good


def down_until(until: Until, vms: Collection[str], fates: Iterable[VmFate]) -> tuple[VmFate, ...]:
    """Return ``fates``, in which those of ``vms`` that wait for the repair have another end."""

    def is_changed(fate: VmFate) -> bool:
        is_possible = fate.until is Until.REPAIR or (fate.is_down and until is Until.NEVER)
        return is_possible and fate.vm in vms

    return tuple(replace(fate, until=until) if is_changed(fate) else fate for fate in fates)
