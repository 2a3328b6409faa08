"""Invariants of the accounts that status and experiments make during a run."""

from __future__ import annotations

import math
import sys
from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from itertools import pairwise
from unittest import mock

from cluster.api.connection import Connection
from cluster.api.operations import outage_explanations
from cluster.api.operations.outage_explanations import explain
from cluster.roles.vrm.waits import watch
from cluster.tools.chaos.results import accounts as of_runs
from fusion.availability.services.outages import Outage
from fusion.health.accounts.accounting import all_accounts, open_accounts
from fusion.health.accounts.causes import Ending, WaitCause
from fusion.health.accounts.facts import Facts
from fusion.health.accounts.history import History
from fusion.health.accounts.outage_account import AccountKind, OutageAccount, Phase
from fusion.policy.availability.failover_times import timeout_s
from fusion.spec import Datacenter
from tests.support.generated.findings import Findings


@contextmanager
def checking_accounts(findings: Findings) -> Iterator[None]:
    def checked(facts: Facts) -> tuple[OutageAccount, ...]:
        accounts = all_accounts(facts)
        check_accounts(findings, facts, accounts)
        return accounts

    def checked_open(facts: Facts) -> tuple[OutageAccount, ...]:
        accounts = open_accounts(facts)
        expected = tuple(account for account in checked(facts) if account.is_open)
        findings.expect("accounts.open", accounts == expected, f"other ones at {facts.now_s} s")
        if findings.on_accounts:
            findings.on_accounts(accounts, facts.now_s)
        return accounts

    may_be_down = History.may_be_down.fget

    def has_any_account(history: History) -> bool:
        """Have each status explain past outages too, so that they are checked."""
        return may_be_down(history) or history.has_downtime

    async def checked_explain(
        connection: Connection, datacenter: Datacenter, history: History, *, only_open: bool
    ) -> tuple[OutageAccount, ...]:
        accounts = await explain(connection, datacenter, history, only_open=only_open)
        if any(account.is_open for account in accounts):
            text = f"a status would miss them at {history.now_s} s"
            findings.expect("accounts.open", may_be_down(history), text)
        return accounts

    def report_error(message: str) -> None:
        findings.expect("run", False, f"{message}: {sys.exception()!r}")

    with (
        mock.patch.object(watch, "log", mock.Mock(exception=report_error)),
        mock.patch.object(History, "may_be_down", property(has_any_account)),
        mock.patch.object(outage_explanations, "explain", checked_explain),
        mock.patch.object(outage_explanations, "all_accounts", checked),
        mock.patch.object(outage_explanations, "open_accounts", checked_open),
        mock.patch.object(of_runs, "all_accounts", checked),
    ):
        yield


def check_accounts(findings: Findings, facts: Facts, accounts: Sequence[OutageAccount]) -> None:
    of_services = {it.name: it for it in accounts if it.kind is AccountKind.SERVICE}
    for name, states in facts.states.items():
        lost_s = Outage.of(states, facts.from_s, facts.now_s - facts.from_s).lost_s
        told_s = of_services[name].lost_s if name in of_services else 0.0
        if lost_s or told_s:
            holds = math.isclose(lost_s, told_s, abs_tol=1e-6)
            findings.expect("accounts.sum", holds, f"{name}: {told_s} of {lost_s} s")
    for account in accounts:
        where = f"at {facts.now_s} s, {account.name}"
        in_order = all(a.to_s <= b.from_s for a, b in pairwise(account.phases))
        findings.expect("accounts.sum", in_order, f"{where} has phases that overlap")
        for phase in account.phases:
            if (timer_s := _timer_s(phase, facts)) is not None:
                lasted_s = phase.to_s - phase.from_s
                holds = lasted_s <= timer_s + _polling_s(facts)
                text = f"{where}: {phase.cause} of {phase.vm} took {lasted_s} s, not {timer_s}"
                findings.expect("accounts.timers", holds, text)
        _check_open(findings, facts, account, where)
    # Beside an experiment, a status cannot read the faults.
    if of_services and (facts.faults or not findings.has_faults):
        findings.has_faults = bool(facts.faults)
        findings.lost_s = sum(it.lost_s for it in of_services.values())
        findings.unexplained_s = sum(it.unexplained_s for it in of_services.values())


def _check_open(findings: Findings, facts: Facts, account: OutageAccount, where: str) -> None:
    is_down = account.phases[-1].to_s >= facts.now_s
    if is_down or account.is_open:
        findings.expect("accounts.open", is_down == account.is_open, f"{where}: down is {is_down}")
    for wait in account.awaited[:1]:
        if wait.has_timer:
            holds = wait.due_s >= facts.now_s - _polling_s(facts)
        else:  # management also waits for the repair of its only VM
            holds = wait.cause.spec.ending is not Ending.TIMER or bool(wait.detail)
        text = f"{where}: {wait.cause} of {wait.vm} is due at {wait.due_s} s"
        findings.expect("accounts.open", holds, text)


def _polling_s(facts: Facts) -> float:
    """Return the time by which both ends of a wait can be seen late."""
    return 2 * facts.slack_s + facts.datacenter.renewal_s


def _timer_s(phase: Phase, facts: Facts) -> float | None:
    """Return the longest value that the file has for the key of a phase, if a key times it."""
    site = facts.datacenter
    needs = (need for service in site.services for need in service.needs)
    stalls_s = [it.stall_s for it in site.pools.values()]
    is_fenced_after_stall = phase.wait.key == "storage.pools.stall"
    values_s = {
        WaitCause.TAKEOVER: [need.takeover_s for need in needs if str(need) == phase.need],
        WaitCause.MEMBER_TAKEOVER: [it.silence_s for it in site.guest_clusters],
        WaitCause.DETECTION: [_detection_s(phase, site)],
        WaitCause.FENCING: stalls_s if is_fenced_after_stall else [site.lease_s],
        WaitCause.ISOLATION_DELAY: [it.isolation_delay_s or 0.0 for it in site.clusters],
        WaitCause.STORAGE_DELAY: [it.storage_fault_delay_s for it in site.clusters],
        WaitCause.MANAGEMENT: [] if phase.wait.detail else [site.manager.takeover_s],
        WaitCause.HOST_BOOT: [it.boot_s for it in site.hosts if it.name == phase.wait.subject],
        WaitCause.GUEST_BOOT: [it.spec.boot_s for it in site.vms if it.spec.name == phase.vm],
        WaitCause.POOL_STALL: stalls_s,
    }
    return max(values_s.get(phase.cause, ()), default=None)


def _detection_s(phase: Phase, site: Datacenter) -> float:
    interval_s = site.heartbeat_interval_s
    if phase.wait.key == "storage.lease":  # for the host with the newest data
        return site.lease_s
    if phase.wait.key == "heartbeat.phi":
        return timeout_s(site.detector, interval_s=interval_s, misses=site.heartbeat_misses)
    return site.heartbeat_misses * interval_s
