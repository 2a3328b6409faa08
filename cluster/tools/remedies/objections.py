"""Objections to a pass: signs that an edit has not removed the downtime, or has only moved it.

Each function compares the run ``before`` an edit with one ``after`` it, and yields clauses.
"""

from __future__ import annotations

import math
from collections.abc import Iterable, Iterator

from fusion.chaos.experiment.evidence import Run
from fusion.health.accounts.outage_account import AccountKind, OutageAccount
from fusion.health.accounts.words import format_span

#: Downtime that others may have in addition, since any edit shifts the phases of heartbeats.
MORE_SHARE = 0.1
SLACK_S = 2.5

_LOST_DATA = "lost_durable_entries"

_Accounts = dict[tuple[AccountKind, str], OutageAccount]


def lasting_downtime(before: Run, after: Run, decisive: Iterable[OutageAccount]) -> Iterator[str]:
    """Object if only the figure has improved, and a ``decisive`` account is not shorter."""
    old_accounts = _indexed(before)
    new_accounts = _indexed(after)
    for account in decisive:
        old_s = _counterpart(account, old_accounts).lost_s
        new_s = _counterpart(account, new_accounts).lost_s
        if new_s > old_s - min(SLACK_S, old_s / 2):
            yield f"{account.name} is still down for {format_span(new_s)}"


def harm_to_others(before: Run, after: Run, *, is_redirected: bool) -> Iterator[str]:
    """Object if a service or a VM pays for the edit.

    A VM that only now is on a target needs its restart, like the VM whose place it took. Faults
    that were redirected affect other services anyway, so only the remaining VMs can be compared.
    """
    newly_affected = _affected_vms(after) - _affected_vms(before)
    old_accounts = _indexed(before)
    for new in after.accounts:
        if new.kind is AccountKind.SERVICE:
            is_excused = is_redirected
        else:
            is_excused = new.name in newly_affected and (is_redirected or not stays_down(new))
        if is_excused:
            continue
        old = _counterpart(new, old_accounts)
        if stays_down(new) and not stays_down(old):
            yield f"{new.name} stays down instead"
        elif new.lost_s > (1.0 + MORE_SHARE) * old.lost_s + SLACK_S:
            times = f"{format_span(new.lost_s)} instead of {format_span(old.lost_s)}"
            yield f"{new.name} is down for {times}"
    if after.outcomes.get(_LOST_DATA, 0.0) > before.outcomes.get(_LOST_DATA, 0.0):
        yield "more data is lost"


def weaker_faults(before: Run, after: Run) -> Iterator[str]:
    """Object if a fault is missing or smaller, as when random ones are drawn for other hosts."""
    faults = {fault.name: fault for fault in after.faults}
    for old in before.faults:
        new = faults.get(old.name)
        if (
            new is None
            or new.kind != old.kind
            or len(new.targets) < len(old.targets)
            or abs(new.began_s - old.began_s) > SLACK_S
        ):
            yield f"it changes the fault {old.name}"


def _indexed(run: Run) -> _Accounts:
    return {(account.kind, account.name): account for account in run.accounts}


def _counterpart(account: OutageAccount, accounts: _Accounts) -> OutageAccount:
    key = (account.kind, account.name)
    return accounts.get(key, OutageAccount(*key))


def stays_down(account: OutageAccount) -> bool:
    return account.is_open and account.returns_s == math.inf


def _affected_vms(run: Run) -> set[str]:
    return {vm for fault in run.faults for vm in fault.vms}
