"""Health of a datacenter, with one problem a line."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from typing import TYPE_CHECKING

from cluster.api.operations.outage_accounts import Accounts
from cluster.cli.terminal.tables import vm_phrase
from cluster.cli.terminal.text import paragraph
from cluster.rpc.pools import condition_phrase, reason_of
from cluster.rpc.v1 import vrm_pb2
from fusion.health.accounts.causes import WaitCause
from fusion.health.accounts.open_outages import OpenOutage, open_outages
from fusion.health.accounts.words import format_span
from fusion.health.recent_outages import describe_outages
from fusion.health.verdict import Health, Level, Topic
from fusion.vms.states import VmHealth

if TYPE_CHECKING:
    from rich.text import Text


def health_heading(health: Health) -> Text:
    """Return the level in its colour."""
    from rich.text import Text

    summary = "" if health.problems else f" · {health.summary}"
    style = {Level.OUTAGE: "bold red", Level.OK: ""}.get(health.level, "yellow")
    return Text(f"health: {health.level}{summary}", style)


def vm_phrases(accounts: Accounts, status: vrm_pb2.Status) -> list[str]:
    """Return the state of each VM. An outage that the VRM has not noticed also counts."""
    down = accounts.down_vms
    down -= {vm.spec.name for vm in status.vms if vm.health in (VmHealth.AT_REST, VmHealth.WAITING)}
    return ["down" if vm.spec.name in down else vm_phrase(vm) for vm in status.vms]


def problem_lines(health: Health, accounts: Accounts, status: vrm_pb2.Status) -> Iterator[str]:
    """Yield each problem once, and then the recent outages.

    Accounts and ``status`` say more of some problems than ``health`` does.
    """
    outages = open_outages(accounts.open)
    yield from _lines_of(outages, accounts.now_s)
    for problem in health.problems:
        if problem.topic is Topic.MANAGEMENT and status.management_down:
            yield f"{problem.text}; changes are refused: {status.management_down}"
        elif problem.topic in (Topic.OTHER, Topic.MANAGEMENT):
            yield problem.text
    shown = (wait for each in outages for wait in each.last_to_return.awaited)
    blocked = {
        it.subject for it in shown if it.cause is WaitCause.POOL_BLOCKED and not it.has_timer
    }
    for pool in status.troubled_pools:
        if pool.datastore not in blocked or pool.lost_volumes:
            condition = condition_phrase(pool.condition, pool.rebuild, pool.rebuild_progress)
            parts = f"datastore {pool.datastore}: {condition}", reason_of(pool)
            yield "; ".join(filter(None, parts))
    for heading, lost_s, ended_s in describe_outages(health.recent_outages):
        age_s = max(accounts.now_s - ended_s, 0.0)  # the two instants are of different clocks
        yield f"{heading}: {format_span(lost_s)} of downtime, last down {format_span(age_s)} ago"


def outage_lines(accounts: Accounts) -> Iterator[str]:
    """Yield what is down now, each group with its waits indented below it."""
    return _lines_of(open_outages(accounts.open), accounts.now_s)


def _lines_of(outages: Iterable[OpenOutage], now_s: float) -> Iterator[str]:
    for outage in outages:
        heading, *waits = outage.lines(now_s)
        yield heading
        yield from (f"  {line}" for line in waits)


def print_lines(lines: Iterable[str], indent: int = 0) -> None:
    """Print lines that may be indented; one that is too long continues further to the right."""
    for line in lines:
        margin = indent + len(line) - len(line.lstrip())
        print(*paragraph(line.lstrip(), " " * margin, indent=margin + 4), sep="\n")
